import { copyInto } from '../copy-into.js';
import { ALIGNMENT_BYTES, allocatePageAligned } from '../page-aligned.js';

const SLAB_BYTES = 1024 * 1024;
/** Smaller writes are faster through the page cache. */
const COPY_BYTES_MIN = 512 * 1024;
/** The most slabs in use. Beyond that the disk is behind, and the page cache takes the data. */
const SLABS_MAX = 32;

/**
 * Copies data into reused page-aligned memory, for direct I/O. That costs a fraction of the new
 * pages that the page cache would need for it.
 */
export class AlignedCopies {
  /** Weak, so that an idle process keeps none. */
  #idle = new WeakRef<Buffer[]>([]);
  #used = 0;

  /** Calls `write` with a copy of `parts`. False, without a call, if they do not suit. */
  async write(
    parts: readonly Uint8Array[],
    position: number,
    write: (copy: readonly Uint8Array[]) => Promise<boolean>,
  ): Promise<boolean> {
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    const count = Math.ceil(length / SLAB_BYTES);
    const isWholePages = length % ALIGNMENT_BYTES === 0 && position % ALIGNMENT_BYTES === 0;
    if (!isWholePages || length < COPY_BYTES_MIN || this.#used + count > SLABS_MAX) {
      return false;
    }
    const idle = this.#idle.deref() ?? [];
    this.#idle = new WeakRef(idle);
    const slabs = Array.from(
      { length: count },
      () => idle.pop() ?? allocatePageAligned(SLAB_BYTES),
    );
    const copy = gather(parts, slabs, length);
    this.#used += count;
    try {
      return await write(copy);
    } finally {
      this.#used -= count;
      idle.push(...slabs);
    }
  }
}

/** Copies the parts into the slabs without gaps, and returns what is filled of each slab. */
function gather(parts: readonly Uint8Array[], slabs: readonly Buffer[], length: number): Buffer[] {
  let at = 0;
  for (const part of parts) {
    for (let start = 0; start < part.length; ) {
      const piece = part.subarray(start, start + SLAB_BYTES - (at % SLAB_BYTES));
      copyInto(slabs[Math.floor(at / SLAB_BYTES)] as Buffer, at % SLAB_BYTES, piece);
      start += piece.length;
      at += piece.length;
    }
  }
  return slabs.map((slab, n) => slab.subarray(0, length - n * SLAB_BYTES));
}
