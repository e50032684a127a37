import { Loan } from '../common/loans.js';
import type { Timer, Timers } from '../common/runtime.js';

/** The most memory that a pool keeps for reuse, and for how long an unused buffer stays. */
const IDLE_BYTES_MAX = 256 * 1_024 * 1_024;
const IDLE_MS = 15_000;
/** V8 ignores shared memory when it schedules garbage collection, so it needs its own limit. */
const SHARED_BYTES_MAX = 256 * 1_024 * 1_024;

/** Rounds up by at most an eighth, so that messages of similar size share buffers. */
function capacityFor(length: number): number {
  const step = 2 ** (28 - Math.clz32(length));
  return Math.ceil(length / step) * step;
}

/** The idle buffers of one size, most recently used last. */
interface SizeClass {
  readonly buffers: ArrayBufferLike[];
  /** How many of them were not needed since the last sweep. */
  unused: number;
}

/**
 * Lends buffers for large messages. A new buffer costs page faults, and V8 marks its whole
 * heap for every 64 MB of them.
 */
export class MessagePool {
  readonly #timers: Timers;
  readonly #isShared: boolean;
  readonly #idle = new Map<number, SizeClass>();
  #idleBytes = 0;
  #lentBytes = 0;
  #sweep: Timer | undefined;

  /** `isShared`: other threads can see the buffers. */
  constructor(timers: Timers, isShared = false) {
    this.#timers = timers;
    this.#isShared = isShared;
  }

  /** @internal */
  get idleBytes(): number {
    return this.#idleBytes;
  }

  /** Whether `lend` would need no new memory. @internal */
  hasIdle(length: number): boolean {
    return this.#idleCapacityFor(length) !== undefined;
  }

  /** Bytes with arbitrary content and a new `Loan`; undefined if too much is lent. */
  lend(length: number): Uint8Array | undefined {
    const capacity = this.#idleCapacityFor(length) ?? capacityFor(length);
    if (this.#isShared && this.#lentBytes + capacity > SHARED_BYTES_MAX) return undefined;
    this.#lentBytes += capacity;
    const buffer = this.#takeIdle(capacity) ?? this.#allocate(capacity);
    Loan.start(buffer, () => this.giveBack(buffer));
    return new Uint8Array(buffer, 0, length);
  }

  /** Takes back a buffer that nobody uses any more. @internal */
  giveBack(buffer: ArrayBufferLike): void {
    const capacity = buffer.byteLength;
    this.writeOff(capacity);
    if (this.#idleBytes + capacity > IDLE_BYTES_MAX) return;
    const sizeClass = this.#idle.get(capacity) ?? { buffers: [], unused: 0 };
    this.#idle.set(capacity, sizeClass);
    sizeClass.buffers.push(buffer);
    this.#idleBytes += capacity;
    this.#sweepLater();
  }

  /** Accounts for a lent buffer that will not come back. @internal */
  writeOff(capacity: number): void {
    this.#lentBytes -= capacity;
  }

  #allocate(capacity: number): ArrayBufferLike {
    return this.#isShared
      ? new SharedArrayBuffer(capacity)
      : Buffer.allocUnsafeSlow(capacity).buffer;
  }

  /** The size of the smallest idle buffer that `length` fills about half of, or more. */
  #idleCapacityFor(length: number): number | undefined {
    const least = capacityFor(length);
    for (let capacity = least; capacity <= 2 * least; capacity = capacityFor(capacity + 1)) {
      if ((this.#idle.get(capacity)?.buffers.length ?? 0) > 0) return capacity;
    }
    return undefined;
  }

  #takeIdle(capacity: number): ArrayBufferLike | undefined {
    const sizeClass = this.#idle.get(capacity);
    const buffer = sizeClass?.buffers.pop();
    if (sizeClass === undefined || buffer === undefined) return undefined;
    sizeClass.unused = Math.min(sizeClass.unused, sizeClass.buffers.length);
    this.#idleBytes -= capacity;
    return buffer;
  }

  #sweepLater(): void {
    this.#sweep ??= this.#timers.schedule(IDLE_MS, () => this.#dropUnused(), true);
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
