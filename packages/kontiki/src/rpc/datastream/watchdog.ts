import type { Runtime, Timer } from '../../common/runtime.js';

export const NEVER = Number.POSITIVE_INFINITY;

/**
 * Watches a deadline that keeps moving into the future. It has one timer and recomputes the
 * deadline when that fires, so progress costs no timer operation.
 */
export class Watchdog {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #deadlineMs: () => number;
  readonly #onExpiry: () => void;
  #timer: Timer | undefined;

  /** `deadlineMs` returns a time of the monotonic clock, or NEVER while nothing is awaited. */
  constructor(
    runtime: Pick<Runtime, 'clock' | 'timers'>,
    deadlineMs: () => number,
    onExpiry: () => void,
  ) {
    this.#runtime = runtime;
    this.#deadlineMs = deadlineMs;
    this.#onExpiry = onExpiry;
  }

  /** Call it whenever the deadline may have changed from NEVER to a time. */
  arm(): void {
    if (this.#timer !== undefined) return;
    const deadlineMs = this.#deadlineMs();
    if (deadlineMs === NEVER) return;
    const { clock, timers } = this.#runtime;
    // Deferred, so that input which arrived during a pause of this process is read first.
    const onTimer = (): void => timers.defer(() => this.#check(timer));
    const timer: Timer = timers.schedule(Math.max(1, deadlineMs - clock.nowMs()), onTimer, true);
    this.#timer = timer;
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #check(timer: Timer): void {
    if (this.#timer !== timer) return;
    this.#timer = undefined;
    if (this.#deadlineMs() <= this.#runtime.clock.nowMs()) this.#onExpiry();
    else this.arm();
  }
}
