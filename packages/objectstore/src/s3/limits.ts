import type { Timers } from 'kontiki';
import { Semaphore } from 'kontiki/internal';
import { S3Error } from './errors.js';

const busy = (): S3Error =>
  new S3Error('SlowDown', 'The gateway is busy. Reduce the request rate.');

/** The limits for which requests wait. The gateways on a node's threads divide each of them. */
export class Limits {
  readonly #timeoutMs: number;
  readonly #timers: Timers;
  readonly #wholes = new Map<Semaphore, number>();

  constructor(timeoutMs: number, timers: Timers) {
    this.#timeoutMs = timeoutMs;
    this.#timers = timers;
  }

  /** Its waiters get SlowDown after the timeout. */
  queue(permits: number): Semaphore {
    const semaphore = this.undividedQueue(permits);
    this.#wholes.set(semaphore, permits);
    return semaphore;
  }

  /** Like `queue`, but the gateway of each thread keeps all these permits. */
  undividedQueue(permits: number): Semaphore {
    const waitLimit = { timers: this.#timers, timeoutMs: this.#timeoutMs, error: busy };
    return new Semaphore(permits, waitLimit);
  }

  divide(gateways: number): void {
    for (const [semaphore, whole] of this.#wholes) semaphore.resize(Math.ceil(whole / gateways));
  }
}
