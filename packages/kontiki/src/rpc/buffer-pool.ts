import type { Timer, Timers } from '../common/runtime.js';

/** An idle buffer is dropped after one to two such periods without use. */
const IDLE_MS = 15_000;

export interface BufferPoolOptions {
  /** The size of the buffer that serves `length` bytes. It must not shrink as `length` grows. */
  readonly capacityFor: (length: number) => number;
  readonly allocate: (capacity: number) => Uint8Array;
  /** The most memory that is kept for reuse. */
  readonly idleBytesMax: number;
  /** Without timers, an idle buffer stays until buffers of another size need its place. */
  readonly timers?: Timers;
}

/** The idle buffers of one size, most recently used last. */
interface SizeClass {
  readonly buffers: Uint8Array[];
  /** How many of them were not needed since the last sweep. */
  unused: number;
}

/** Rounds up by at most an eighth, so that messages of similar size share buffers. */
export function roundedCapacity(length: number): number {
  const step = 2 ** Math.max(0, 28 - Math.clz32(length));
  return Math.ceil(length / step) * step;
}

/**
 * Keeps buffers for reuse, by size. A new buffer costs page faults, and V8 marks its whole heap for
 * every few megabytes of them.
 */
export class BufferPool {
  readonly #options: BufferPoolOptions;
  readonly #idle = new Map<number, SizeClass>();
  #idleBytes = 0;
  #sweep: Timer | undefined;

  constructor(options: BufferPoolOptions) {
    this.#options = options;
  }

  get idleBytes(): number {
    return this.#idleBytes;
  }

  /** The size of the smallest idle buffer that `length` fills about half of, or more. */
  idleCapacityFor(length: number): number | undefined {
    const { capacityFor } = this.#options;
    const least = capacityFor(length);
    for (let capacity = least; capacity <= 2 * least; capacity = capacityFor(capacity + 1)) {
      if ((this.#idle.get(capacity)?.buffers.length ?? 0) > 0) return capacity;
    }
    return undefined;
  }

  /** A buffer of `capacityFor(length)` bytes, with arbitrary content. */
  take(length: number): Uint8Array {
    const capacity = this.#options.capacityFor(length);
    const sizeClass = this.#idle.get(capacity);
    const buffer = sizeClass?.buffers.pop();
    if (sizeClass === undefined || buffer === undefined) return this.#options.allocate(capacity);
    sizeClass.unused = Math.min(sizeClass.unused, sizeClass.buffers.length);
    this.#idleBytes -= capacity;
    return buffer;
  }

  /** Takes back a whole buffer that nobody uses any more. */
  give(buffer: Uint8Array): void {
    const capacity = buffer.length;
    const { idleBytesMax } = this.#options;
    // Sizes that were used earlier must not crowd out the size that is used now.
    for (const [other, { buffers }] of this.#idle) {
      if (this.#idleBytes + capacity <= idleBytesMax || capacity > idleBytesMax) break;
      if (other === capacity) continue;
      this.#idleBytes -= other * buffers.length;
      this.#idle.delete(other);
    }
    if (this.#idleBytes + capacity > idleBytesMax) return;
    const sizeClass = this.#idle.get(capacity) ?? { buffers: [], unused: 0 };
    this.#idle.set(capacity, sizeClass);
    sizeClass.buffers.push(buffer);
    this.#idleBytes += capacity;
    this.#sweepLater();
  }

  #sweepLater(): void {
    this.#sweep ??= this.#options.timers?.schedule(IDLE_MS, () => this.#dropUnused(), true);
  }

  #dropUnused(): void {
    for (const [capacity, sizeClass] of this.#idle) {
      this.#idleBytes -= capacity * sizeClass.buffers.splice(0, sizeClass.unused).length;
      sizeClass.unused = sizeClass.buffers.length;
      if (sizeClass.unused === 0) this.#idle.delete(capacity);
    }
    this.#sweep = undefined;
    if (this.#idleBytes > 0) this.#sweepLater();
  }
}
