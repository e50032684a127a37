import type { Timer, Timers } from '../common/runtime.js';
import { roundedCapacity } from './buffer-pool.js';

const MEBIBYTE = 1_024 * 1_024;
/** V8 allows about this much between two collections anyway, so the first batch waits for it. */
const BATCH_BYTES_MIN = 8 * MEBIBYTE;
const BATCH_BYTES_MAX = 48 * MEBIBYTE;
/** The stock is dropped after a period in which less than the smallest batch was taken. */
const PERIOD_MS = 2_000;

/**
 * Allocates buffers that never come back, such as messages that a state machine may keep.
 *
 * V8 starts a full collection whenever about 8 MB of buffers were allocated since the last one,
 * however many of them there are. Under a steady flow of large messages the stock therefore
 * allocates the next 48 MB at once, in the sizes that were just needed, which costs one collection
 * and not six. Each buffer is separate, so one that is kept does not keep the others alive.
 */
export class BufferStock {
  readonly #timers: Timers;
  #stock = new Map<number, ArrayBufferLike[]>();
  /** The capacities that were taken since the last batch, and their sum. */
  #demand: number[] = [];
  #demandBytes = 0;
  #batchBytes = BATCH_BYTES_MIN;
  #periodBytes = 0;
  #period: Timer | undefined;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** The memory that is allocated and not yet taken. */
  get sizeBytes(): number {
    return [...this.#stock].reduce((sum, [capacity, { length }]) => sum + capacity * length, 0);
  }

  /** Bytes with arbitrary content, in a buffer of their own that may be an eighth larger. */
  take(length: number): Uint8Array {
    if (length > BATCH_BYTES_MIN) return new Uint8Array(allocate(length));
    const capacity = roundedCapacity(length);
    if (this.#demandBytes >= this.#batchBytes) this.#refill();
    this.#demand.push(capacity);
    this.#demandBytes += capacity;
    this.#periodBytes += capacity;
    this.#period ??= this.#timers.schedule(PERIOD_MS, () => this.#endPeriod(), true);
    return new Uint8Array(this.#stock.get(capacity)?.pop() ?? allocate(capacity), 0, length);
  }

  /** Repeats the recent demand, up to twice its size. Buffers of other sizes are dropped. */
  #refill(): void {
    this.#batchBytes = Math.min(2 * this.#batchBytes, BATCH_BYTES_MAX);
    const stock = new Map<number, ArrayBufferLike[]>();
    for (let at = 0, bytes = 0; bytes < this.#batchBytes; at++) {
      const capacity = this.#demand[at % this.#demand.length] as number;
      const buffers = stock.get(capacity) ?? [];
      stock.set(capacity, buffers);
      buffers.push(this.#stock.get(capacity)?.pop() ?? allocate(capacity));
      bytes += capacity;
    }
    this.#stock = stock;
    this.#demand = [];
    this.#demandBytes = 0;
  }

  #endPeriod(): void {
    const isBusy = this.#periodBytes >= BATCH_BYTES_MIN;
    this.#periodBytes = 0;
    this.#period = undefined;
    if (isBusy) {
      this.#period = this.#timers.schedule(PERIOD_MS, () => this.#endPeriod(), true);
      return;
    }
    this.#stock.clear();
    this.#demand = [];
    this.#demandBytes = 0;
    this.#batchBytes = BATCH_BYTES_MIN;
  }
}

function allocate(sizeBytes: number): ArrayBufferLike {
  return Buffer.allocUnsafeSlow(sizeBytes).buffer;
}
