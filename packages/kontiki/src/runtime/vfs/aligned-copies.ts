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

  /** Calls `write` with a copy of `data`. False, without a call, if `data` does not suit. */
  async write(
    data: Uint8Array,
    position: number,
    write: (copy: readonly Uint8Array[]) => Promise<boolean>,
  ): Promise<boolean> {
    const count = Math.ceil(data.length / SLAB_BYTES);
    const isWholePages = data.length % ALIGNMENT_BYTES === 0 && position % ALIGNMENT_BYTES === 0;
    if (!isWholePages || data.length < COPY_BYTES_MIN || this.#used + count > SLABS_MAX) {
      return false;
    }
    const idle = this.#idle.deref() ?? [];
    this.#idle = new WeakRef(idle);
    const slabs = Array.from(
      { length: count },
      () => idle.pop() ?? allocatePageAligned(SLAB_BYTES),
    );
    const copy = slabs.map((slab, n) => {
      const part = data.subarray(n * SLAB_BYTES, (n + 1) * SLAB_BYTES);
      copyInto(slab, 0, part);
      return slab.subarray(0, part.length);
    });
    this.#used += count;
    try {
      return await write(copy);
    } finally {
      this.#used -= count;
      idle.push(...slabs);
    }
  }
}
