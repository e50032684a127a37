import { Deque } from '../../common/deque.js';

/** Reading, writing or syncing this much occupies a thread for long enough to delay others. */
export const BULK_BYTES = 256 * 1_024;

const DEFAULT_POOL_THREADS = 4;

/** The commands size the pool, and then hide `UV_THREADPOOL_SIZE` from the programs they start. */
const STARTED_THREADS = Symbol.for('kontiki.fileThreads');

/** A share of Node's thread pool, which runs its tasks in order. */
export class BulkLane {
  readonly #waiting = new Deque<() => void>();
  #freeSlots: number;

  /** One of the `poolThreads` stays free, so that a small log write never queues behind bulk. */
  constructor(poolThreads: number) {
    this.#freeSlots = Math.max(1, poolThreads - 1);
  }

  /** Calls `start` once there is a slot. Call `leave` when its task is done. */
  enter(start: () => void): void {
    if (this.#freeSlots === 0) this.#waiting.push(start);
    else {
      this.#freeSlots--;
      start();
    }
  }

  leave(): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#freeSlots++;
    else next();
  }
}

let lane: BulkLane | undefined;

/** The lane that all files of this thread share. */
export function bulkLane(): BulkLane {
  if (lane !== undefined) return lane;
  const started = (globalThis as Record<symbol, string | undefined>)[STARTED_THREADS];
  const threads = Number.parseInt(started ?? process.env['UV_THREADPOOL_SIZE'] ?? '', 10);
  lane = new BulkLane(Number.isNaN(threads) ? DEFAULT_POOL_THREADS : threads);
  return lane;
}
