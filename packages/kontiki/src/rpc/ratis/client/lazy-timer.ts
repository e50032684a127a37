import type { Runtime, Timer } from '../../../common/runtime.js';

/**
 * One timer for many deadlines. It is set for the earliest known deadline and not reset when
 * replies arrive; when it fires, it asks which deadlines remain.
 */
export class LazyTimer {
  readonly #runtime: Runtime;
  readonly #earliest: () => number | undefined;
  readonly #expire: (nowMs: number) => void;
  #timer: Timer | undefined;
  #dueMs = Number.POSITIVE_INFINITY;

  /**
   * `earliest` returns the earliest deadline that is left, or undefined. `expire` handles all that
   * have passed.
   */
  constructor(
    runtime: Runtime,
    earliest: () => number | undefined,
    expire: (nowMs: number) => void,
  ) {
    this.#runtime = runtime;
    this.#earliest = earliest;
    this.#expire = expire;
  }

  /** Makes sure that a deadline at `deadlineMs` (monotonic) is handled then or soon after. */
  arm(deadlineMs: number): void {
    if (deadlineMs >= this.#dueMs) return;
    this.#timer?.cancel();
    this.#dueMs = deadlineMs;
    const delayMs = Math.max(0, deadlineMs - this.#runtime.clock.nowMs());
    this.#timer = this.#runtime.timers.schedule(delayMs, () => this.#fire());
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#dueMs = Number.POSITIVE_INFINITY;
  }

  #fire(): void {
    this.#timer = undefined;
    this.#dueMs = Number.POSITIVE_INFINITY;
    // After a process pause the replies may still be unread.
    if (!this.#armNext()) this.#runtime.timers.defer(() => this.#expireDue());
  }

  #expireDue(): void {
    if (this.#armNext()) return;
    this.#expire(this.#runtime.clock.nowMs());
    const next = this.#earliest();
    if (next !== undefined) this.arm(next);
  }

  /** False when a deadline has passed. */
  #armNext(): boolean {
    const next = this.#earliest();
    if (next === undefined) return true;
    if (next <= this.#runtime.clock.nowMs()) return false;
    this.arm(next);
    return true;
  }
}
