import type { Clock } from 'kontiki';

const MAX_DOUBLINGS = 8;
/** After this many of the longest pauses without a failure, the earlier ones are forgiven. */
const FORGIVING_PAUSES = 2;

/** Keeps a drive that fails again and again out of use for longer each time. */
export class Backoff {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #firstMs: number;
  #failures = 0;
  #failedAtMs = Number.NEGATIVE_INFINITY;
  #lastCause: unknown;

  constructor(clock: Pick<Clock, 'nowMs'>, firstMs: number) {
    this.#clock = clock;
    this.#firstMs = firstMs;
  }

  get isOver(): boolean {
    const pauseMs = this.#firstMs * 2 ** Math.min(this.#failures - 1, MAX_DOUBLINGS);
    return this.#clock.nowMs() - this.#failedAtMs >= pauseMs;
  }

  /** The same cause counts once. */
  noteFailure(cause: unknown): void {
    if (cause === this.#lastCause) return;
    const nowMs = this.#clock.nowMs();
    const calmMs = FORGIVING_PAUSES * this.#firstMs * 2 ** MAX_DOUBLINGS;
    this.#failures = nowMs - this.#failedAtMs > calmMs ? 1 : this.#failures + 1;
    this.#failedAtMs = nowMs;
    this.#lastCause = cause;
  }
}
