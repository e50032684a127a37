import type { Timers } from 'kontiki';

/**
 * Lets a few waiters through in each tick of the event loop, in order. However many wait, a tick
 * stays short, and so does every step of the requests that need not pass here.
 */
export class Turnstile {
  readonly #perTurn: number;
  readonly #timers: Pick<Timers, 'schedule'>;
  readonly #waiters: (() => void)[] = [];

  constructor(perTurn: number, timers: Pick<Timers, 'schedule'>) {
    this.#perTurn = perTurn;
    this.#timers = timers;
  }

  pass(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#waiters.push(resolve) === 1) this.#scheduleTurn();
    });
  }

  #scheduleTurn(): void {
    this.#timers.schedule(1, () => {
      for (const admit of this.#waiters.splice(0, this.#perTurn)) admit();
      if (this.#waiters.length > 0) this.#scheduleTurn();
    });
  }
}
