import { loanOf, type MessagePool } from 'kontiki/internal';

/** A multiple of a page, of an encrypted segment's plaintext, and of what a checksum covers. */
export const SLAB_BYTES = 1024 * 1024;

export type Lender = Pick<MessagePool, 'lend'>;

/** Copies bytes that come in parts of any size into lent buffers of one size. */
export class Slabs {
  readonly #pool: Lender;
  readonly #slabBytes: number;
  readonly #ended: Uint8Array[] = [];
  #current: Uint8Array | undefined;
  #filled = 0;

  constructor(pool: Lender, slabBytes = SLAB_BYTES) {
    this.#pool = pool;
    this.#slabBytes = slabBytes;
  }

  add(bytes: Uint8Array): void {
    const size = this.#slabBytes;
    for (let offset = 0; offset < bytes.length; ) {
      const count = Math.min(bytes.length - offset, size - this.#filled);
      const part = count === bytes.length ? bytes : bytes.subarray(offset, offset + count);
      this.#current ??= this.#pool.lend(size) ?? new Uint8Array(size);
      this.#current.set(part, this.#filled);
      this.#filled += count;
      offset += count;
      if (this.#filled === size) this.endSlab();
    }
  }

  /** Ends the current slab, if there is one, although it is not full. */
  endSlab(): void {
    if (this.#current !== undefined) this.#ended.push(this.#current.subarray(0, this.#filled));
    this.#current = undefined;
    this.#filled = 0;
  }

  /** What `take` would return. */
  peek(): Uint8Array | undefined {
    return this.#ended[0];
  }

  /** The oldest slab that has ended. The caller releases its loan. */
  take(): Uint8Array | undefined {
    return this.#ended.shift();
  }

  /** Yields the slabs that have ended. Each is lent until the next is asked for. */
  *lendEach(): Generator<Uint8Array, void> {
    for (let slab = this.take(); slab !== undefined; slab = this.take()) {
      try {
        yield slab;
      } finally {
        loanOf(slab)?.release();
      }
    }
  }

  [Symbol.dispose](): void {
    this.endSlab();
    for (const slab of this.#ended.splice(0)) loanOf(slab)?.release();
  }
}
