import { Loan } from '../common/loans.js';
import type { Timers } from '../common/runtime.js';
import { type CollectionPacer, collectionPacer } from '../runtime/collection-pacer.js';
import {
  ALIGNED_BYTES_MIN,
  allocateMapped,
  allocatePageAligned,
  allocateShared,
} from '../runtime/page-aligned.js';
import { BufferPool, roundedCapacity } from './buffer-pool.js';

const IDLE_BYTES_MAX = 256 * 1_024 * 1_024;
/** V8 ignores shared memory when it schedules garbage collection, so it needs its own limit. */
const SHARED_BYTES_MAX = 256 * 1_024 * 1_024;
/** With more than this lent at once, the load is a burst. */
const BURST_BYTES = 8 * 1_024 * 1_024;

/**
 * Lends buffers for large messages. A new buffer costs page faults, and V8 marks its whole
 * heap for every 64 MB of them.
 */
export class MessagePool {
  readonly #buffers: BufferPool;
  readonly #isShared: boolean;
  #lentBytes = 0;
  #allocate: (capacity: number) => Uint8Array;
  /** Notices loans that were never released, which would use up the limit. */
  #unreturned: FinalizationRegistry<number> | undefined;

  /** `isShared`: other threads can see the buffers. */
  constructor(timers: Timers, isShared = false) {
    this.#isShared = isShared;
    this.#allocate = isShared ? allocateShared : Buffer.allocUnsafeSlow;
    this.#buffers = new BufferPool({
      capacityFor: roundedCapacity,
      allocate: (capacity) => this.#allocate(capacity),
      idleBytesMax: IDLE_BYTES_MAX,
      timers,
    });
  }

  /**
   * A pool whose buffers for a burst return to the system afterwards. Those buffers are resizable,
   * which `fetch` refuses on Node 20, so a light load gets ordinary ones.
   *
   * @internal
   */
  static forBursts(timers: Timers): MessagePool {
    const pool = new MessagePool(timers);
    pool.#allocate = (capacity) =>
      pool.#lentBytes > BURST_BYTES ? allocateMapped(capacity) : Buffer.allocUnsafeSlow(capacity);
    return pool;
  }

  /** A pool whose large buffers suit direct I/O. @internal */
  static pageAligned(timers: Timers): MessagePool {
    const pool = new MessagePool(timers);
    pool.#allocate = (capacity) =>
      capacity >= ALIGNED_BYTES_MIN
        ? allocatePageAligned(capacity)
        : Buffer.allocUnsafeSlow(capacity);
    return pool;
  }

  /** The same in shared memory, for buffers that the calling thread lends out. @internal */
  static sharedPages(timers: Timers): MessagePool {
    const pool = new MessagePool(timers, true);
    pool.#unreturned = new FinalizationRegistry((capacity) => pool.writeOff(capacity));
    return pool;
  }

  /** @internal */
  get idleBytes(): number {
    return this.#buffers.idleBytes;
  }

  /**
   * For the large messages that are not lent. An I/O thread has none, because it transfers them.
   *
   * @internal
   */
  get pacer(): CollectionPacer | undefined {
    return this.#isShared ? undefined : collectionPacer();
  }

  /** Whether `lend` would need no new memory. @internal */
  hasIdle(length: number): boolean {
    return this.#buffers.idleCapacityFor(length) !== undefined;
  }

  /** Bytes with arbitrary content and a new `Loan`; undefined if too much is lent. */
  lend(length: number): Uint8Array | undefined {
    const capacity = this.#buffers.idleCapacityFor(length) ?? roundedCapacity(length);
    if (this.#isShared && this.#lentBytes + capacity > SHARED_BYTES_MAX) return undefined;
    this.#lentBytes += capacity;
    const { buffer } = this.#buffers.take(capacity);
    this.#unreturned?.register(buffer, capacity, buffer);
    Loan.start(buffer, () => this.giveBack(buffer));
    return new Uint8Array(buffer, 0, length);
  }

  /** Takes back a buffer that nobody uses any more. @internal */
  giveBack(buffer: ArrayBufferLike): void {
    this.#unreturned?.unregister(buffer);
    this.writeOff(buffer.byteLength);
    this.#buffers.give(new Uint8Array(buffer));
  }

  /** Accounts for a lent buffer that will not come back. @internal */
  writeOff(capacity: number): void {
    this.#lentBytes -= capacity;
  }
}
