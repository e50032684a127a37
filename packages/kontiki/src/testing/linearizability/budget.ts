import type { Clock } from '../../common/runtime.js';

export type Limit = 'steps' | 'time';

const STEPS_BETWEEN_LOOKS = 1024;

/** The remaining steps and time of a search. A step is one call of the model. */
export class Budget {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #maxSteps: number;
  readonly #endMs: number;
  #reached: Limit | undefined;
  #nextLook = 0;
  steps = 0;

  constructor(clock: Pick<Clock, 'nowMs'>, maxSteps: number, timeLimitMs: number) {
    this.#clock = clock;
    this.#maxSteps = maxSteps;
    this.#endMs = clock.nowMs() + timeLimitMs;
  }

  /** The limit that was reached. */
  get reached(): Limit | undefined {
    if (this.#reached === undefined && this.steps >= this.#nextLook) {
      this.#nextLook = this.steps + STEPS_BETWEEN_LOOKS;
      if (this.#clock.nowMs() >= this.#endMs) this.#reached = 'time';
    }
    if (this.#reached === undefined && this.steps >= this.#maxSteps) this.#reached = 'steps';
    return this.#reached;
  }
}
