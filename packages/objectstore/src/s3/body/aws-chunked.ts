import { createHash, type Hash, hash } from 'node:crypto';
import type { ChunkVerifier } from '../auth/credentials.js';
import { S3Error } from '../errors.js';

const MAX_LINE_BYTES = 1024;
const MAX_TRAILER_LINES = 16;
const LINE_FEED = 0x0a;
const TRAILER_SIGNATURE = 'x-amz-trailer-signature';

function badFraming(problem: string): S3Error {
  return new S3Error('IncompleteBody', `The aws-chunked body is not valid: ${problem}.`);
}

export function badTrailer(problem: string): S3Error {
  return new S3Error('MalformedTrailerError', `The trailer of the body is not valid: ${problem}.`);
}

/**
 * Removes the aws-chunked framing. It holds one line at most, so it hands out the data of a chunk
 * before that chunk's signature is checked: nothing may be committed before `end` has returned.
 */
export class AwsChunkedDecoder {
  readonly #verifier: ChunkVerifier | undefined;
  readonly #trailers = new Map<string, string>();
  #state: 'size' | 'data' | 'after-data' | 'trailer' = 'size';
  #line = '';
  #remaining = 0;
  #signature = '';
  #hash: Hash | undefined;
  #trailerLines = 0;

  /** With a verifier, every chunk and the trailer must be signed. */
  constructor(verifier: ChunkVerifier | undefined) {
    this.#verifier = verifier;
  }

  /** Returns the data in these bytes, as views of them. */
  push(bytes: Buffer): Buffer[] {
    const data: Buffer[] = [];
    let offset = 0;
    while (offset < bytes.length) {
      if (this.#state === 'data') {
        const slice = bytes.subarray(offset, offset + this.#remaining);
        data.push(slice);
        this.#hash?.update(slice);
        offset += slice.length;
        this.#remaining -= slice.length;
        if (this.#remaining === 0) this.#endChunk('after-data');
        continue;
      }
      const lineFeed = bytes.indexOf(LINE_FEED, offset);
      const end = lineFeed < 0 ? bytes.length : lineFeed;
      if (this.#line.length + end - offset > MAX_LINE_BYTES) throw badFraming('a line is too long');
      this.#line += bytes.toString('latin1', offset, end);
      offset = end + 1;
      if (lineFeed >= 0) this.#endLine();
    }
    return data;
  }

  /** Checks that the body is complete, and returns its trailers. */
  end(): ReadonlyMap<string, string> {
    if (this.#state !== 'trailer') throw badFraming('it ends before its last chunk');
    if (this.#line !== '') throw badTrailer('it ends inside a line');
    const signature = this.#trailers.get(TRAILER_SIGNATURE);
    this.#trailers.delete(TRAILER_SIGNATURE);
    if (this.#verifier !== undefined && this.#trailers.size > 0) {
      if (signature === undefined) throw badTrailer(`it has no ${TRAILER_SIGNATURE}`);
      const text = [...this.#trailers].map(([name, value]) => `${name}:${value}\n`).join('');
      this.#verifier.verifyTrailer(hash('sha256', text), signature);
    }
    return this.#trailers;
  }

  #endLine(): void {
    const line = this.#line;
    this.#line = '';
    if (this.#state === 'trailer') {
      this.#addTrailer(line.trim());
    } else if (this.#state === 'size') {
      this.#beginChunk(line);
    } else {
      if (line !== '\r') throw badFraming('a chunk is longer than its size');
      this.#state = 'size';
    }
  }

  #beginChunk(line: string): void {
    const [, size, signature = ''] =
      /^([0-9a-fA-F]{1,12})(?:;chunk-signature=(\w*))?\r$/.exec(line) ?? [];
    if (size === undefined) throw badFraming('a chunk does not begin with its size');
    this.#remaining = Number.parseInt(size, 16);
    this.#signature = signature;
    if (this.#verifier !== undefined) this.#hash = createHash('sha256');
    if (this.#remaining === 0) this.#endChunk('trailer');
    else this.#state = 'data';
  }

  #endChunk(next: 'after-data' | 'trailer'): void {
    if (this.#hash !== undefined) {
      this.#verifier?.verifyChunk(this.#hash.digest('hex'), this.#signature);
    }
    this.#state = next;
  }

  /** Empty lines are skipped: clients differ on where they put them. */
  #addTrailer(line: string): void {
    if (++this.#trailerLines > MAX_TRAILER_LINES) throw badTrailer('it has too many lines');
    if (line === '') return;
    const colon = line.indexOf(':');
    const name = line.slice(0, colon).trim().toLowerCase();
    if (colon < 1 || this.#trailers.has(name)) throw badTrailer('a line is no new NAME:VALUE');
    this.#trailers.set(name, line.slice(colon + 1).trim());
  }
}
