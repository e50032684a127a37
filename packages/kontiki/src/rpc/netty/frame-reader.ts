import { MalformedMessageError } from '../../proto/wire/errors.js';

const PREFIX_MAX_BYTES = 5;
/** The buffer of an incomplete frame grows with what has arrived, not with what was announced. */
const BUFFER_MIN_BYTES = 64 * 1024;
const BUFFER_GROWTH = 4;
const EMPTY = new Uint8Array(0);

/** A frame above the limit. Nothing more can be read from its connection. */
export interface OversizedFrame {
  readonly sizeBytes: number;
  /** Its first bytes, as far as they arrived with the length. */
  readonly start: Uint8Array;
}

/** Splits a byte stream into frames, each a varint length and a message (spec: wire-netty A1). */
export class FrameReader {
  readonly #maxBytes: number;
  readonly #chunks: Uint8Array[] = [];
  /** The position in the first chunk. */
  #offset = 0;
  #prefixBytes = 0;
  #length = 0;
  /** Defined once the length is complete. */
  #body: Uint8Array | undefined;
  #filled = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** The memory that the incomplete frame takes. */
  get heldBytes(): number {
    return this.#body?.length ?? 0;
  }

  /** The reader keeps `chunk`, and frames may be views on it. */
  push(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    // Not a Buffer, whose `slice` would not copy.
    this.#chunks.push(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length));
  }

  /** The next frame; undefined if it is incomplete. Throws MalformedMessageError. */
  next(): Uint8Array | OversizedFrame | undefined {
    for (let chunk = this.#chunks[0]; chunk !== undefined; chunk = this.#chunks[0]) {
      if (this.#body === undefined && this.#readLength(chunk)) {
        if (this.#length > this.#maxBytes) {
          return { sizeBytes: this.#length, start: chunk.subarray(this.#offset) };
        }
        this.#body = EMPTY;
      }
      const frame = this.#body === undefined ? undefined : this.#readBody(chunk, this.#body);
      if (this.#offset === chunk.length) {
        this.#chunks.shift();
        this.#offset = 0;
      }
      if (frame === undefined) continue;
      this.#body = undefined;
      this.#prefixBytes = this.#length = this.#filled = 0;
      return frame;
    }
    return undefined;
  }

  /** Returns true when the length is complete. */
  #readLength(chunk: Uint8Array): boolean {
    while (this.#offset < chunk.length) {
      const byte = chunk[this.#offset++] as number;
      this.#length += (byte & 0x7f) * 128 ** this.#prefixBytes++;
      if (byte < 0x80) return true;
      if (this.#prefixBytes === PREFIX_MAX_BYTES) {
        throw new MalformedMessageError(`a frame length of more than ${PREFIX_MAX_BYTES} bytes`);
      }
    }
    return false;
  }

  #readBody(chunk: Uint8Array, body: Uint8Array): Uint8Array | undefined {
    const part = chunk.subarray(this.#offset, this.#offset + this.#length - this.#filled);
    this.#offset += part.length;
    if (part.length === this.#length) return part;
    const filled = this.#filled + part.length;
    let target = body;
    if (filled > body.length) {
      const wanted = Math.max(BUFFER_MIN_BYTES, filled * BUFFER_GROWTH);
      target = new Uint8Array(Math.min(this.#length, wanted));
      target.set(body.subarray(0, this.#filled));
      this.#body = target;
    }
    target.set(part, this.#filled);
    this.#filled = filled;
    return filled === this.#length ? target : undefined;
  }
}
