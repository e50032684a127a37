import type { Runtime, Timer } from '../common/runtime.js';

export const NEVER = Number.POSITIVE_INFINITY;

/**
 * Watches a deadline that keeps moving into the future. It has one timer and recomputes the
 * deadline when that fires, so progress costs no timer operation.
 */
export class Watchdog {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #deadlineMs: () => number;
  readonly #onExpiry: () => void;
  readonly #pauseGraceMs: number;
  #timer: Timer | undefined;

  /**
   * `deadlineMs` returns a time of the monotonic clock, or NEVER while nothing is awaited. A timer
   * that is more than `pauseGraceMs` late shows that this process was paused, so the other side is
   * not to blame yet: the deadline then expires only after that much more time.
   */
  constructor(
    runtime: Pick<Runtime, 'clock' | 'timers'>,
    deadlineMs: () => number,
    onExpiry: () => void,
    pauseGraceMs = NEVER,
  ) {
    this.#runtime = runtime;
    this.#deadlineMs = deadlineMs;
    this.#onExpiry = onExpiry;
    this.#pauseGraceMs = pauseGraceMs;
  }

  /** Call it whenever the deadline may have changed from NEVER to a time. */
  arm(): void {
    if (this.#timer !== undefined) return;
    const deadlineMs = this.#deadlineMs();
    if (deadlineMs !== NEVER) this.#schedule(Math.max(1, deadlineMs - this.#runtime.clock.nowMs()));
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #schedule(delayMs: number): void {
    const { clock, timers } = this.#runtime;
    const dueMs = clock.nowMs() + delayMs;
    // Deferred, so that input which arrived during a pause of this process is read first.
    const onTimer = (): void => timers.defer(() => this.#check(timer, dueMs));
    const timer: Timer = timers.schedule(delayMs, onTimer, true);
    this.#timer = timer;
  }

  #check(timer: Timer, dueMs: number): void {
    if (this.#timer !== timer) return;
    this.#timer = undefined;
    const nowMs = this.#runtime.clock.nowMs();
    if (this.#deadlineMs() > nowMs) this.arm();
    else if (nowMs - dueMs > this.#pauseGraceMs) this.#schedule(this.#pauseGraceMs);
    else this.#onExpiry();
  }
}
