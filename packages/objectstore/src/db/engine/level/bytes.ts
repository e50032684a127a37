/** The encodings that all of LevelDB's files share. */
import { crc32c } from '../../../model/crc.js';

/** A file does not follow its format. The message continues a sentence that names the file. */
export class MalformedFile extends Error {}

/** Undefined if the bytes that `parse` reads do not follow their format. */
export function unlessMalformed<Result>(parse: () => Result): Result | undefined {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof MalformedFile)) throw error;
    return undefined;
  }
}

/** LevelDB stores a CRC-32C rotated and with a constant added. */
export function masked(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}

export const checksumOf = (bytes: Buffer): number => masked(crc32c(bytes));

export class ByteReader {
  readonly #bytes: Buffer;
  #position = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#position >= this.#bytes.length;
  }

  /** A little-endian integer of up to six bytes. */
  integer(sizeBytes: number): number {
    return this.#bytes.readUIntLE(this.#advance(sizeBytes), sizeBytes);
  }

  varint(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 128) {
      const byte = this.integer(1);
      value += (byte & 127) * factor;
      if (byte < 128) return value;
    }
  }

  /** By default, as many as a varint before them says. */
  bytes(count = this.varint()): Buffer {
    return this.#bytes.subarray(this.#advance(count), this.#position);
  }

  #advance(count: number): number {
    const start = this.#position;
    if (!(start + count <= this.#bytes.length)) throw new MalformedFile('has a truncated field');
    this.#position += count;
    return start;
  }
}
