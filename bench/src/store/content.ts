import { randomBytes } from 'node:crypto';

/** A prime, so that a block in the wrong place has the wrong bytes. */
const PERIOD = 16_777_259;
/** Each key starts this much further into the pattern than the one before. */
const STRIDE = 4099;
const CHUNK_BYTES = 1 << 20;

/** The bytes of numbered keys of any size, which cost nothing to generate and little to verify. */
export class Content {
  /** Twice the pattern, so that a slice need not wrap around. */
  readonly #bytes: Buffer;

  constructor() {
    const pattern = randomBytes(PERIOD);
    this.#bytes = Buffer.concat([pattern, pattern]);
  }

  /** Up to 16 MiB. */
  slice(index: number, offset: number, length: number): Buffer {
    const start = (index * STRIDE + offset) % PERIOD;
    return this.#bytes.subarray(start, start + length);
  }

  *chunks(index: number, size: number): Generator<Buffer> {
    for (let offset = 0; offset < size; offset += CHUNK_BYTES) {
      yield this.slice(index, offset, Math.min(CHUNK_BYTES, size - offset));
    }
  }

  /** Takes the bytes from `start` to `end` of a key in order, and throws on a difference. */
  verifier(index: number, start: number, end: number): Verifier {
    let offset = start;
    return {
      take: (chunk) => {
        if (!this.slice(index, offset, chunk.length).equals(chunk)) {
          throw new Error(`key ${index} has wrong bytes after offset ${offset}`);
        }
        offset += chunk.length;
      },
      finish: () => {
        if (offset !== end) throw new Error(`key ${index} ended at ${offset}, not at ${end}`);
      },
    };
  }
}

export interface Verifier {
  take(chunk: Uint8Array): void;
  finish(): void;
}
