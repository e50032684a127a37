import { getHeapStatistics } from 'node:v8';
import type { Timer, Timers } from '../common/runtime.js';
import { nodeRuntime } from './node-runtime.js';
import { allocatePageAligned } from './page-aligned.js';

const MEBIBYTE = 1_024 * 1_024;
/** The ballast is freed in pieces of this size, which is too little growth for a collection. */
const PIECE_BYTES = 4 * MEBIBYTE;
/** V8 allows at least this much between two collections by itself. */
const BATCH_BYTES_MIN = 16 * MEBIBYTE;
/** As much garbage can wait for its collection. */
const BATCH_BYTES_MAX = 96 * MEBIBYTE;
const PERIOD_MS = 1_000;
/** A batch is meant to last for this many periods, at the rate of the previous one. */
const BATCH_PERIODS = 4;

/**
 * Spaces out the full collections that a flow of large buffers causes.
 *
 * With a small heap, V8 begins one whenever its buffers have grown by a few dozen megabytes. So the
 * pacer allocates a batch of ballast, which costs one collection, and then frees as much of it as
 * real buffers arrive. V8 sees no growth until the batch is used up. The ballast is never touched,
 * and therefore takes only address space.
 */
export class CollectionPacer {
  readonly #timers: Timers;
  readonly #batchBytesMax: number;
  #ballast: ArrayBuffer[] = [];
  #batchBytes = 0;
  /** The bytes that have arrived, and for which no ballast was freed yet. */
  #owedBytes = 0;
  #periodBytes = 0;
  #period: Timer | undefined;

  constructor(timers: Timers, heapLimitBytes = getHeapStatistics().heap_size_limit) {
    this.#timers = timers;
    // The limit follows the memory of the machine or container.
    this.#batchBytesMax = Math.min(BATCH_BYTES_MAX, heapLimitBytes / 8);
  }

  get ballastBytes(): number {
    return this.#ballast.length * PIECE_BYTES;
  }

  /** Call it for each large buffer that this thread allocates or receives, and will not reuse. */
  count(sizeBytes: number): void {
    this.#periodBytes += sizeBytes;
    this.#period ??= this.#timers.schedule(PERIOD_MS, () => this.#endPeriod(), true);
    if (this.#batchBytes < BATCH_BYTES_MIN) return;
    for (this.#owedBytes += sizeBytes; this.#owedBytes > 0; this.#owedBytes -= PIECE_BYTES) {
      if (this.#ballast.length === 0) this.#refill();
      this.#freePiece();
    }
  }

  #refill(): void {
    const length = Math.floor(this.#batchBytes / PIECE_BYTES);
    const piece = () => allocatePageAligned(PIECE_BYTES).buffer as ArrayBuffer;
    try {
      this.#ballast = Array.from({ length }, piece);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      // The system refuses the address space. V8 keeps its own pace until the next period.
      this.#batchBytes = 0;
      this.#owedBytes = 0;
    }
  }

  /** A transfer frees the memory at once, and tells V8 so. */
  #freePiece(): void {
    this.#ballast.pop()?.transferToFixedLength(0);
  }

  #endPeriod(): void {
    this.#batchBytes = Math.min(BATCH_PERIODS * this.#periodBytes, this.#batchBytesMax);
    this.#periodBytes = 0;
    this.#period = undefined;
    if (this.#batchBytes < BATCH_BYTES_MIN) while (this.#ballast.length > 0) this.#freePiece();
    else this.#period = this.#timers.schedule(PERIOD_MS, () => this.#endPeriod(), true);
  }
}

let shared: CollectionPacer | undefined;

/** The pacer of the calling thread, since V8 counts the buffers of all its servers together. */
export function collectionPacer(): CollectionPacer {
  shared ??= new CollectionPacer(nodeRuntime().timers);
  return shared;
}
