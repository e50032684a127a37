import type { Timers } from 'kontiki';
import { Semaphore } from 'kontiki/internal';
import { S3Error } from './errors.js';
import { type Column, type SharedCount, Tally } from './tally.js';

const busy = (): S3Error =>
  new S3Error('SlowDown', 'The gateway is busy. Reduce the request rate.');

interface Queue {
  readonly semaphore: Semaphore;
  /** The permits of the whole node. */
  readonly whole: number;
  readonly used: SharedCount;
}

/** The limits for which requests wait. The gateways on a node's threads divide each of them. */
export class Limits {
  readonly #timeoutMs: number;
  readonly #timers: Timers;
  readonly #tally: Tally;
  readonly #queues: Queue[] = [];

  constructor(timeoutMs: number, timers: Timers, tally = new Tally()) {
    this.#timeoutMs = timeoutMs;
    this.#timers = timers;
    this.#tally = tally;
  }

  /** Its waiters get SlowDown after the timeout. */
  queue(column: Column, permits: number): Semaphore {
    const semaphore = this.undividedQueue(permits);
    this.#queues.push({ semaphore, whole: permits, used: this.#tally.count(column, permits) });
    return semaphore;
  }

  /** Like `queue`, but the gateway of each thread keeps all these permits. */
  undividedQueue(permits: number): Semaphore {
    const waitLimit = { timers: this.#timers, timeoutMs: this.#timeoutMs, error: busy };
    return new Semaphore(permits, waitLimit);
  }

  /**
   * Gives this gateway an equal share of each limit. Connections are not spread evenly, so the
   * requests that wait now also get the permits that the other gateways leave unused. Such a permit
   * ends with its release. The node calls this at each check of its threads.
   */
  divide(gateways: number): void {
    for (const { semaphore, whole, used } of this.#queues) {
      const share = Math.ceil(whole / gateways);
      semaphore.resize(share);
      used.set(semaphore.used);
      while (used.tryAcquire()) {
        const before = semaphore.used;
        semaphore.resize(before + 1);
        if (semaphore.used === before) break;
      }
      semaphore.resize(share);
      used.set(semaphore.used);
    }
  }
}
