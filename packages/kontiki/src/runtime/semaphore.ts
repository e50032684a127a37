import type { Timers } from '../common/runtime.js';

/** How long a caller waits for a permit, and the error that it gets afterwards. */
export interface WaitLimit {
  readonly timers: Pick<Timers, 'schedule'>;
  readonly timeoutMs: number;
  error(): Error;
}

/** Hands out a number of permits. Callers that find none free get theirs in order of arrival. */
export class Semaphore {
  #permits: number;
  readonly #waitLimit: WaitLimit | undefined;
  readonly #waiting: (() => void)[] = [];
  #used = 0;

  /** Without `waitLimit`, callers wait for as long as it takes. */
  constructor(permits: number, waitLimit?: WaitLimit) {
    this.#permits = permits;
    this.#waitLimit = waitLimit;
  }

  get used(): number {
    return this.#used;
  }

  /** Runs `job` with a permit, and returns its result. A patient caller ignores the wait limit. */
  async run<Result>(job: () => Promise<Result>, isPatient = false): Promise<Result> {
    const permit = this.acquire(isPatient);
    if (permit !== undefined) await permit;
    try {
      return await job();
    } finally {
      this.release();
    }
  }

  /** Returns undefined if a permit is free at once. Unless it rejects, `release` must follow. */
  acquire(isPatient = false): Promise<void> | undefined {
    if (this.tryAcquire()) return undefined;
    const limit = isPatient ? undefined : this.#waitLimit;
    return new Promise((resolve, reject) => {
      const timer = limit?.timers.schedule(limit.timeoutMs, () => {
        this.#waiting.splice(this.#waiting.indexOf(admit), 1);
        reject(limit.error());
      });
      const admit = (): void => {
        timer?.cancel();
        resolve();
      };
      this.#waiting.push(admit);
    });
  }

  /** Takes a permit if fewer than `most` are in use, and never waits. */
  tryAcquire(most = this.#permits): boolean {
    if (this.#used >= most) return false;
    this.#used++;
    return true;
  }

  /** The permit goes straight to the first waiter, so that no later caller can overtake it. */
  release(): void {
    const admit = this.#used > this.#permits ? undefined : this.#waiting.shift();
    if (admit === undefined) this.#used--;
    else admit();
  }

  /** Changes the number of permits. Those in use beyond it end with their release. */
  resize(permits: number): void {
    this.#permits = permits;
    while (this.#waiting.length > 0 && this.tryAcquire()) this.#waiting.shift()?.();
  }
}
