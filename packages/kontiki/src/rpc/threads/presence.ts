import type { Clock } from '../../common/runtime.js';

/**
 * The time at which the main thread expects to run next, in memory shared with an event-loop
 * thread, which can then see without any message that the main thread is late.
 */
export class Presence {
  readonly memory = new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT);
  readonly #backAtMs = new Float64Array(this.memory);
  readonly #clock: Clock;
  #plannedMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.confirm();
  }

  /** Sets the expected time. While a batch is unsent, the main thread is expected immediately. */
  plan(atMs: number, hasUnsent: boolean): void {
    this.#plannedMs = atMs;
    this.#set(hasUnsent ? Number.NEGATIVE_INFINITY : atMs);
  }

  /** Everything was handed over, so the latest planned time applies. */
  confirm(): void {
    this.#set(this.#plannedMs);
  }

  #set(atMs: number): void {
    this.#backAtMs[0] = Math.max(atMs, this.#clock.nowMs());
  }
}
