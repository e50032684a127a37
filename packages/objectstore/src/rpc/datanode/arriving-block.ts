import { loanOf } from 'kontiki/internal';
import { RunningChecksums } from '../../model/checksums.js';

/** The source has ended with fewer bytes than were announced. */
export class ShortSource extends Error {}

/** The bytes of a block of known length, and their checksums, as far as they have arrived. */
export class ArrivingBlock {
  readonly length: number;
  readonly checksums = new RunningChecksums();
  readonly #parts: Uint8Array[] = [];
  #hasEnded = false;
  #failure: { readonly error: unknown } | undefined;
  #wake: (() => void) | undefined;

  constructor(data: readonly Uint8Array[] | AsyncIterable<Uint8Array>, length: number) {
    this.length = length;
    if (Symbol.asyncIterator in data) void this.#collect(data);
    else {
      for (const part of data) this.#add(part);
      this.#hasEnded = true;
    }
  }

  /** The last byte counts only once the source has ended, since it can fail until then. */
  has(count: number): boolean {
    return this.#hasEnded || (count < this.length && this.checksums.length >= count);
  }

  /** Waits for the first `count` bytes, or for all. Only one call may wait at a time. */
  async until(count: number): Promise<void> {
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure.error;
      if (this.has(count)) return;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  /**
   * These bytes without a copy, if one lent part has them all. The caller releases their loan.
   * Other parts belong to the writer again when its write fails, while a connection may still hold
   * them.
   */
  borrow(start: number, length: number): Uint8Array | undefined {
    let skip = start;
    for (const part of this.#parts) {
      if (skip < part.length) {
        const loan = skip + length <= part.length ? loanOf(part)?.retain() : undefined;
        return loan && part.subarray(skip, skip + length);
      }
      skip -= part.length;
    }
    return undefined;
  }

  /** Fills `target` with the bytes from `start` on, which have arrived. */
  copy(start: number, target: Uint8Array): Uint8Array {
    const buffer = Buffer.from(target.buffer, target.byteOffset, target.length);
    let skip = start;
    let filled = 0;
    for (const part of this.#parts) {
      if (filled === target.length) break;
      const taken = part.subarray(Math.min(skip, part.length), skip + target.length - filled);
      skip = Math.max(0, skip - part.length);
      // From shared memory, `copy` and `set` go byte by byte unless both sides are aligned.
      if (taken.length > 0) buffer.fill(taken, filled, filled + taken.length);
      filled += taken.length;
    }
    return target;
  }

  async #collect(data: AsyncIterable<Uint8Array>): Promise<void> {
    try {
      for await (const part of data) {
        this.#add(part);
        this.#wake?.();
      }
      if (this.checksums.length !== this.length) throw new ShortSource();
      this.#hasEnded = true;
    } catch (error) {
      this.#failure = { error };
    }
    this.#wake?.();
  }

  #add(part: Uint8Array): void {
    this.#parts.push(part);
    this.checksums.add(part);
  }
}
