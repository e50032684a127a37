import type { Clock, Timers } from 'kontiki';

/** What a body hashes with one permit. It takes up to 4 ms. */
export const STEP_BYTES = 512 * 1024;
/** A body keeps its place for this many steps. That is half of what may wait for its MD5. */
const STEPS_PER_TURN = 8;
/** A tick that other work makes long earns a further step for each such time. */
const MS_PER_STEP = 8;
const MAX_STEPS_PER_TICK = 8;

/** Is awaited before each step. Undefined if the step may be taken at once. */
export type Permit = () => Promise<void> | undefined;

export interface HashQueueRuntime {
  readonly timers: Pick<Timers, 'defer'>;
  readonly clock: Pick<Clock, 'nowMs'>;
}

/**
 * Decides which body is hashed next.
 *
 * Ticks of the event loop stay short, because the commit of an upload takes about a dozen, and the
 * thread may also be that of Raft. Bodies take long turns, so that they end one after another:
 * those that end together leave the thread idle while they all wait for the disk and their clients.
 */
export class HashQueue {
  readonly #runtime: HashQueueRuntime;
  /** By place. */
  readonly #waiters: { readonly place: number; admit(): void }[] = [];
  #nextPlace = 0;
  #isTickTaken = false;

  constructor(runtime: HashQueueRuntime) {
    this.#runtime = runtime;
  }

  /** For one body, which need not leave again. */
  join(): Permit {
    let place = 0;
    let steps = 0;
    return () => {
      if (steps++ % STEPS_PER_TURN === 0) place = this.#nextPlace++;
      return this.#isTickTaken ? this.#wait(place) : void this.#takeTick();
    };
  }

  #wait(place: number): Promise<void> {
    const index = this.#waiters.findLastIndex((other) => other.place < place) + 1;
    return new Promise((admit) => this.#waiters.splice(index, 0, { place, admit }));
  }

  #takeTick(): void {
    const { timers, clock } = this.#runtime;
    const startMs = clock.nowMs();
    this.#isTickTaken = true;
    timers.defer(() => {
      const earned = 1 + Math.floor((clock.nowMs() - startMs) / MS_PER_STEP);
      const admitted = this.#waiters.splice(0, Math.min(earned, MAX_STEPS_PER_TICK));
      this.#isTickTaken = false;
      if (admitted.length > 0) this.#takeTick();
      for (const { admit } of admitted) admit();
    });
  }
}
