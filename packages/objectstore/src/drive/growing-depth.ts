import type { Clock } from 'kontiki';
import { MAX_DEPTH } from '../common/file-threads.js';

/** An operation that takes this long shows that the drive has enough to do. */
export const QUICK_MS = 100;
/**
 * The earned depth of a queue lapses after this time without a waiting operation. A queue also
 * earns no depth for this time after a slow operation.
 */
export const LAPSE_MS = 1000;

export interface DepthRange {
  readonly least: number;
  /** The limit of the growth. A queue whose limit is below `least` stays at `least`. */
  readonly most: number;
}

/**
 * The number of operations at a time in one queue (spec: O-80g). The depth grows by one with each
 * quick operation that others have waited for. One slow operation takes it back to the least.
 *
 * A thread that takes many results in one tick spends less CPU time on each, which speeds up reads
 * from the page cache or an SSD. On a hard drive, a deep queue would only delay the drive's writes.
 */
export class GrowingDepth {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #range: () => DepthRange;
  #earned = 0;
  #earnedAtMs = 0;
  /** A busy hard drive also has quick reads, from the page cache, between its slow ones. */
  #earnsFromMs = 0;

  constructor(clock: Pick<Clock, 'nowMs'>, range: () => DepthRange) {
    this.#clock = clock;
    this.#range = range;
  }

  readonly maxRunning = (): number => {
    const { least, most } = this.#range();
    return Math.max(least, Math.min(least + this.#earned, most));
  };

  /** See `DriveOptions.onStart`. */
  readonly onStart = (): ((hasWaiting: boolean) => void) => {
    const startMs = this.#clock.nowMs();
    if (startMs - this.#earnedAtMs >= LAPSE_MS) this.#earned = 0;
    return (hasWaiting) => {
      const endMs = this.#clock.nowMs();
      if (endMs - startMs >= QUICK_MS) {
        this.#earned = 0;
        this.#earnsFromMs = endMs + LAPSE_MS;
      } else if (hasWaiting && endMs >= this.#earnsFromMs) {
        this.#earned = Math.min(this.#earned + 1, MAX_DEPTH);
        this.#earnedAtMs = endMs;
      }
    };
  };
}
