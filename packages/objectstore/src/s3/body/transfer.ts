/** Moves payloads into the store and into memory, verifying them on the way. */
import { loanOf } from 'kontiki';
import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import type { ChecksumAlgorithm, ObjectChecksum } from '../../model/namespace.js';
import type { WrittenData } from '../../rpc/om-api.js';
import { type Call, hold, type Services, TINY_BODY_BYTES } from '../call.js';
import { S3Error } from '../errors.js';
import { countOf } from '../http/request.js';
import { type DocumentType, parseXml } from '../xml/parse.js';
import { announcedAlgorithm, checksumOf, SDK_ALGORITHM } from './checksums.js';
import { type DigestName, type Digests, digestsOf } from './digests.js';
import { type Payload, RequestPayload } from './payload.js';

/** Verified bytes on the datanodes, which no key refers to yet. */
export interface Stored {
  readonly data: WrittenData;
  readonly etag: string;
  readonly checksum?: ObjectChecksum;
}

/** The body of PutObject or UploadPart. */
export function uploadPayload({ exchange, request, verifier, services }: Call): Payload {
  const { headers } = request;
  if (!headers.has('content-length') && !headers.has('transfer-encoding')) {
    throw new S3Error('MissingContentLength', 'An upload needs a Content-Length header.');
  }
  const maxBytes = services.settings.maxUploadBytes;
  const options = { verifier, maxBytes, tooLarge: 'EntityTooLarge' } as const;
  const payload = new RequestPayload(exchange, headers, options);
  if (payload.algorithm !== undefined || announcedAlgorithm(headers) === undefined) return payload;
  throw new S3Error('InvalidRequest', `${SDK_ALGORITHM} needs a checksum in a header or trailer.`);
}

/**
 * Stores and verifies the payload, and only then calls `commit`. After any failure its blocks are
 * freed. `algorithm` is that of the checksum to keep.
 */
export async function store<Result>(
  call: Call,
  payload: Payload,
  algorithm: ChecksumAlgorithm | undefined,
  commit: (stored: Stored) => Promise<Result>,
): Promise<Result> {
  const { services, exchange } = call;
  const names: DigestName[] = ['MD5'];
  for (const name of payload.digestNames) if (!names.includes(name)) names.push(name);
  if (algorithm !== undefined && !names.includes(algorithm)) names.push(algorithm);
  let digests: Digests = {};
  let data: WrittenData;
  if (payload.length !== undefined && payload.length <= SMALL_BLOCK_BYTES) {
    if (payload.length > TINY_BODY_BYTES) await hold(call, services.buffers);
    const bytes = await readAll(payload);
    digests = await digestsOf(names, bytes);
    payload.verify(digests);
    data = await services.data.write(bytes);
  } else {
    const source = hashed(services, payload, names, (result) => {
      payload.verify(result);
      digests = result;
    });
    const { signal } = exchange;
    data = await services.transfers.run(() => services.data.write(source, { signal }));
  }
  const etag = digests.MD5?.toString('hex') ?? '';
  const checksum = checksumOf(digests, algorithm);
  try {
    return await commit(checksum === undefined ? { data, etag } : { data, etag, checksum });
  } catch (error) {
    services.data.discard(data);
    throw error;
  }
}

/**
 * Yields the payload while a thread hashes it, in buffers that are lent until the next is asked
 * for, so that the small chunks it arrives in die young. It ends only after `onEnd` has returned.
 */
export async function* hashed(
  { hashes }: Pick<Services, 'hashes'>,
  payload: Pick<Payload, 'read'>,
  names: readonly DigestName[],
  onEnd: (digests: Digests) => void,
): AsyncGenerator<Uint8Array> {
  const job = hashes.start(names);
  try {
    for (let bytes = await payload.read(); bytes !== undefined; bytes = await payload.read()) {
      for (let offset = 0; offset < bytes.length; ) {
        offset += job.add(offset === 0 ? bytes : bytes.subarray(offset));
        if (!job.isFull) continue;
        yield job.hashSlab();
        await job.nextSlab();
      }
      loanOf(bytes)?.release();
    }
    onEnd(await job.digest());
    if (job.slab.length > 0) yield job.slab;
  } finally {
    job.release();
  }
}

/** A payload that arrives in many pieces is gathered in one buffer, which doubles as it fills. */
async function readAll(payload: Payload): Promise<Buffer> {
  const first = (await payload.read()) ?? new Uint8Array();
  let all = Buffer.from(first.buffer, first.byteOffset, first.length);
  let length = first.length;
  for (let bytes = await payload.read(); bytes !== undefined; bytes = await payload.read()) {
    const needed = length + bytes.length;
    if (needed > all.length) {
      all = Buffer.concat([all], Math.min(2 * needed, payload.length ?? 2 * needed));
    }
    all.set(bytes, length);
    length = needed;
  }
  return all.subarray(0, length);
}

/** The verified body of a request that carries a document, or none. */
export async function readBody(
  call: Call,
  { ignoresChecksum = false, maxBytes = Number.POSITIVE_INFINITY } = {},
): Promise<Buffer> {
  const { settings, buffers, largeDocuments } = call.services;
  const { headers } = call.request;
  const payload = new RequestPayload(call.exchange, headers, {
    verifier: call.verifier,
    maxBytes: Math.min(maxBytes, settings.maxXmlBytes),
    tooLarge: 'MaxMessageLengthExceeded',
    ignoresChecksum,
  });
  const hasBody = headers.has('content-length') || headers.has('transfer-encoding');
  const length = payload.length ?? (hasBody ? Number.POSITIVE_INFINITY : 0);
  if (length > SMALL_BLOCK_BYTES) await hold(call, largeDocuments);
  else if (length > TINY_BODY_BYTES) await hold(call, buffers);
  const bytes = await readAll(payload);
  payload.verify(await digestsOf(payload.digestNames, bytes));
  return bytes;
}

export async function readXml<Value>(call: Call, type: DocumentType<Value>): Promise<Value> {
  return parseXml(await readBody(call), type);
}

/** A deletion that comes with a list of what to delete must not delete everything. */
export async function refuseBody(call: Call, operation: string): Promise<void> {
  const { headers } = call.request;
  if (!headers.has('transfer-encoding') && !countOf(headers, 'content-length')) return;
  // Only reading tells whether a chunked body is empty.
  if ((await readBody(call)).length === 0) return;
  throw new S3Error('InvalidRequest', `${operation} takes no body. Send the request without one.`);
}
