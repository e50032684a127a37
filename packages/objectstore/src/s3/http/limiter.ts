import type { Timers } from 'kontiki';
import { S3Error } from '../errors.js';

/** A semaphore whose waiters are served in order, and get SlowDown if they wait too long. */
export class Limiter {
  readonly #capacity: number;
  readonly #timeoutMs: number;
  readonly #timers: Pick<Timers, 'schedule'>;
  readonly #waiters = new Set<() => void>();
  #used = 0;

  constructor(capacity: number, timeoutMs: number, timers: Pick<Timers, 'schedule'>) {
    this.#capacity = capacity;
    this.#timeoutMs = timeoutMs;
    this.#timers = timers;
  }

  get used(): number {
    return this.#used;
  }

  /**
   * Runs `work` as soon as there is capacity. A transfer that has begun is patient: it waits on.
   */
  async run<Result>(work: () => Promise<Result>, isPatient = false): Promise<Result> {
    const turn = this.acquire(isPatient);
    if (turn !== undefined) await turn;
    try {
      return await work();
    } finally {
      this.release();
    }
  }

  /** Undefined if there is capacity at once. Unless it rejects, `release` must follow. */
  acquire(isPatient = false): Promise<void> | undefined {
    if (this.tryAcquire()) return undefined;
    return isPatient ? this.#enqueue().catch(() => this.acquire(true)) : this.#enqueue();
  }

  /** Fails if `most` are in use. */
  tryAcquire(most = this.#capacity): boolean {
    if (this.#used >= most) return false;
    this.#used++;
    return true;
  }

  release(): void {
    const [next] = this.#waiters;
    if (next === undefined) this.#used--;
    else next();
  }

  #enqueue(): Promise<void> {
    return new Promise((resolve, reject) => {
      const admit = (): void => {
        timer.cancel();
        this.#waiters.delete(admit);
        resolve();
      };
      const timer = this.#timers.schedule(this.#timeoutMs, () => {
        this.#waiters.delete(admit);
        reject(new S3Error('SlowDown', 'The gateway is busy. Reduce the request rate.'));
      });
      this.#waiters.add(admit);
    });
  }
}
