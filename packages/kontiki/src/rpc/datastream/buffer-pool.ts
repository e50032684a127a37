import { allocatePageAligned } from '../../runtime/page-aligned.js';

const SMALLEST_CLASS = 10;
/** Buffers of this size and more suit direct I/O. Smaller writes are faster through the cache. */
const ALIGNED_BYTES_MIN = 512 * 1024;
/** Memory that a pool keeps for reuse while nobody needs it. */
const IDLE_BYTES_MAX = 64 * 1024 * 1024;

function sizeClassOf(sizeBytes: number): number {
  return sizeBytes <= 1 ? SMALLEST_CLASS : Math.max(SMALLEST_CLASS, 32 - Math.clz32(sizeBytes - 1));
}

/** The size of the buffer that a pool hands out for `sizeBytes`. */
export function capacityFor(sizeBytes: number): number {
  return 2 ** sizeClassOf(sizeBytes);
}

/** Buffers whose sizes are powers of two, reused so that packets cause no garbage collection. */
export class BufferPool {
  readonly #isShared: boolean;
  readonly #idle = new Map<number, Uint8Array[]>();
  #idleBytes = 0;

  /** `isShared`: other threads can see the buffers. */
  constructor(isShared = false) {
    this.#isShared = isShared;
  }

  /** A buffer of at least `sizeBytes`, with arbitrary content. */
  take(sizeBytes: number): Uint8Array {
    const capacity = capacityFor(sizeBytes);
    const buffer = this.#idle.get(capacity)?.pop();
    if (buffer !== undefined) {
      this.#idleBytes -= capacity;
      return buffer;
    }
    if (capacity >= ALIGNED_BYTES_MIN) return allocatePageAligned(capacity, this.#isShared);
    return Buffer.from(
      this.#isShared ? new SharedArrayBuffer(capacity) : new ArrayBuffer(capacity),
    );
  }

  /** Returns a buffer that `take` handed out. */
  give(buffer: Uint8Array): void {
    const capacity = buffer.length;
    const idle = this.#idle.get(capacity) ?? [];
    if (this.#idleBytes + capacity > IDLE_BYTES_MAX) {
      // Sizes that were used earlier must not crowd out the size that is used now.
      this.#idle.clear();
      this.#idleBytes = idle.length * capacity;
    }
    this.#idle.set(capacity, idle);
    if (this.#idleBytes + capacity > IDLE_BYTES_MAX) return;
    idle.push(buffer);
    this.#idleBytes += capacity;
  }
}
