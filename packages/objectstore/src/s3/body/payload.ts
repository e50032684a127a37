import type { ChecksumAlgorithm } from '../../model/namespace.js';
import type { ChunkVerifier } from '../auth/credentials.js';
import { notImplemented, S3Error } from '../errors.js';
import { countOf, type Headers } from '../http/request.js';
import { AwsChunkedDecoder, badTrailer } from './aws-chunked.js';
import {
  algorithmOfHeader,
  announcedAlgorithm,
  checksumHeaderName,
  claimedChecksum,
  requestedAlgorithm,
  severalChecksums,
} from './checksums.js';
import type { DigestName, Digests } from './digests.js';
import { flowOf, type Source } from './flow.js';

/** Bytes on their way into the store, and what their sender has promised about them. */
export interface Payload extends Source {
  /** The number of bytes, if it is known in advance. */
  readonly length: number | undefined;
  /** The algorithm of the sender's checksum. */
  readonly algorithm: ChecksumAlgorithm | undefined;
  /** The digests that `verify` needs. */
  readonly digestNames: readonly DigestName[];
  /** It comes from the store itself, and so never waits for a client. */
  readonly isStored?: boolean;
  /** Called after the end. Throws unless the bytes are what the sender promised. */
  verify(digests: Digests): void;
}

export type BodySource = Source<Buffer>;

export interface PayloadOptions {
  readonly verifier?: ChunkVerifier | undefined;
  /** The size limit, and the error for a body beyond it. */
  readonly maxBytes: number;
  readonly tooLarge: 'EntityTooLarge' | 'MaxMessageLengthExceeded';
  /** In CompleteMultipartUpload, the checksum headers describe the object and not the body. */
  readonly ignoresChecksum?: boolean;
}

/** The header that announces the length of the payload. */
export function lengthHeaderOf(headers: Headers): string {
  const isChunked = headers.get('x-amz-content-sha256')?.startsWith('STREAMING-');
  return isChunked ? 'x-amz-decoded-content-length' : 'content-length';
}

/** The body of a request. The constructor checks the headers that describe it. */
export class RequestPayload implements Payload {
  readonly length: number | undefined;
  readonly algorithm: ChecksumAlgorithm | undefined;
  readonly digestNames: DigestName[] = [];
  readonly #source: BodySource;
  readonly #options: PayloadOptions;
  readonly #decoder: AwsChunkedDecoder | undefined;
  readonly #sha256: string | undefined;
  readonly #md5: string | undefined;
  readonly #trailerName: string | undefined;
  #checksum: string | undefined;
  #received = 0;

  constructor(source: BodySource, headers: Headers, options: PayloadOptions) {
    this.#source = source;
    this.#options = options;
    const mode = headers.get('x-amz-content-sha256') ?? 'UNSIGNED-PAYLOAD';
    if (mode.startsWith('STREAMING-')) this.#decoder = decoderFor(mode, options.verifier);
    else if (mode !== 'UNSIGNED-PAYLOAD') this.#sha256 = mode.toLowerCase();
    this.length = countOf(headers, lengthHeaderOf(headers));
    if (this.#decoder !== undefined && this.length === undefined) {
      const message = 'An aws-chunked body needs the header x-amz-decoded-content-length.';
      throw new S3Error('MissingContentLength', message);
    }
    this.#checkSize(this.length ?? 0);

    this.#md5 = headers.get('content-md5');
    if (this.#md5 !== undefined && !/^[A-Za-z0-9+/]{22}==$/.test(this.#md5)) {
      throw new S3Error('InvalidDigest', 'Content-MD5 must be 16 bytes in base64.');
    }
    const claimed = options.ignoresChecksum ? undefined : claimedChecksum(headers);
    this.algorithm = claimed?.algorithm;
    this.#checksum = claimed?.value;
    const trailer = headers.get('x-amz-trailer');
    if (trailer !== undefined) {
      if (claimed !== undefined || trailer.includes(',')) throw severalChecksums();
      this.algorithm = algorithmOfHeader(trailer.toLowerCase());
      if (this.algorithm === undefined || this.#decoder === undefined) {
        const message = 'x-amz-trailer must name a checksum, and needs an aws-chunked body.';
        throw new S3Error('InvalidRequest', message);
      }
      this.#trailerName = checksumHeaderName(this.algorithm);
    }
    if (this.algorithm !== undefined) checkAlgorithm(headers, this.algorithm);
    if (this.#sha256 !== undefined) this.digestNames.push('SHA256');
    if (this.#md5 !== undefined) this.digestNames.push('MD5');
    if (this.algorithm !== undefined) this.digestNames.push(this.algorithm);
  }

  async read(): Promise<Uint8Array | undefined> {
    let bytes = await this.#source.read();
    if (bytes === undefined) {
      this.#end();
      return undefined;
    }
    if (this.#decoder !== undefined) {
      const slices = this.#decoder.push(bytes);
      bytes = (slices.length === 1 ? slices[0] : undefined) ?? Buffer.concat(slices);
    }
    this.#count(bytes);
    return bytes;
  }

  async flow(take: (bytes: Uint8Array) => boolean): Promise<boolean> {
    const hasMore = await flowOf(this.#source, (framed) => {
      let wantsMore = true;
      for (const bytes of this.#decoder?.push(framed) ?? [framed]) {
        this.#count(bytes);
        if (!take(bytes)) wantsMore = false;
      }
      return wantsMore;
    });
    if (!hasMore) this.#end();
    return hasMore;
  }

  verify(digests: Digests): void {
    const sha256 = digests.SHA256?.toString('hex') ?? '';
    if (this.#sha256 !== undefined && this.#sha256 !== sha256) {
      const message = 'The body does not have the SHA-256 that x-amz-content-sha256 names.';
      throw new S3Error('XAmzContentSHA256Mismatch', message, {
        fields: { ClientComputedContentSHA256: this.#sha256, S3ComputedContentSHA256: sha256 },
      });
    }
    if (this.#md5 !== undefined) compareDigest('Content-MD5', this.#md5, digests.MD5);
    if (this.algorithm !== undefined) {
      compareDigest(this.algorithm, this.#checksum, digests[this.algorithm]);
    }
  }

  #count({ length }: Uint8Array): void {
    this.#received += length;
    if (this.#received > (this.length ?? this.#received)) throw this.#wrongLength();
    this.#checkSize(this.#received);
  }

  #end(): void {
    const trailers = this.#decoder?.end();
    if (this.#received !== (this.length ?? this.#received)) throw this.#wrongLength();
    for (const name of trailers?.keys() ?? []) {
      if (name !== this.#trailerName) throw badTrailer(`x-amz-trailer did not announce ${name}`);
    }
    if (this.#trailerName === undefined) return;
    this.#checksum = trailers?.get(this.#trailerName);
    if (this.#checksum === undefined) throw badTrailer(`it has no ${this.#trailerName}`);
  }

  #wrongLength(): S3Error {
    return new S3Error(
      'IncompleteBody',
      `The body does not have the announced ${this.length} bytes.`,
    );
  }

  #checkSize(size: number): void {
    const { maxBytes, tooLarge } = this.#options;
    if (size <= maxBytes) return;
    throw new S3Error(tooLarge, `The body of this request may have at most ${maxBytes} bytes.`, {
      fields: { ProposedSize: size, MaxSizeAllowed: maxBytes },
    });
  }
}

function checkAlgorithm(headers: Headers, sent: ChecksumAlgorithm): void {
  for (const named of [announcedAlgorithm(headers), requestedAlgorithm(headers)]) {
    if (named === undefined || named === sent) continue;
    throw new S3Error('BadDigest', `The request announces ${named}, and has a ${sent} checksum.`);
  }
}

function decoderFor(mode: string, verifier: ChunkVerifier | undefined): AwsChunkedDecoder {
  if (mode === 'STREAMING-UNSIGNED-PAYLOAD-TRAILER') return new AwsChunkedDecoder(undefined);
  if (!/^STREAMING-AWS4-HMAC-SHA256-PAYLOAD(-TRAILER)?$/.test(mode)) throw notImplemented(mode);
  if (verifier === undefined) {
    throw new S3Error('InvalidRequest', 'Signed chunks need Signature Version 4.');
  }
  return new AwsChunkedDecoder(verifier);
}

function compareDigest(name: string, claimed: string | undefined, digest: Buffer | undefined) {
  const calculated = digest?.toString('base64') ?? '';
  if (claimed === calculated) return;
  throw new S3Error('BadDigest', `The body does not have the ${name} that the request names.`, {
    fields: { ExpectedDigest: claimed ?? '', CalculatedDigest: calculated },
  });
}
