import { Semaphore } from 'kontiki/internal';

/** Lets changes run side by side, or one task while no change is in progress. */
export class ChangeGate {
  readonly #pauses = new Semaphore(1);
  #changes = 0;
  #onIdle: (() => void) | undefined;
  #pause: Promise<void> | undefined;

  async pass<Result>(change: () => Promise<Result>): Promise<Result> {
    while (this.#pause !== undefined) await this.#pause;
    this.#changes++;
    try {
      return await change();
    } finally {
      if (--this.#changes === 0) this.#onIdle?.();
    }
  }

  paused<Result>(task: () => Promise<Result>): Promise<Result> {
    return this.#pauses.run(async () => {
      let resume = (): void => undefined;
      this.#pause = new Promise((resolve) => {
        resume = resolve;
      });
      try {
        if (this.#changes > 0) {
          await new Promise<void>((resolve) => {
            this.#onIdle = resolve;
          });
        }
        return await task();
      } finally {
        this.#onIdle = undefined;
        this.#pause = undefined;
        resume();
      }
    });
  }
}
