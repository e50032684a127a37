import { Deque } from '../../common/deque.js';
import { fileThreadCount } from './file-threads.js';

/** Reading, writing or syncing this much occupies a thread for long enough to delay others. */
export const BULK_BYTES = 256 * 1_024;

/** Adjacent writes are joined up to this size, so that one file does not keep a slot for long. */
export const JOINED_BYTES_MAX = 8 * 1_024 * 1_024;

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

/** The lane that the files of this thread share, except those whose disk may hang. */
export function bulkLane(): BulkLane {
  lane ??= new BulkLane(fileThreadCount());
  return lane;
}
