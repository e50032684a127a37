import type { Clock } from 'kontiki';

const MAX_SUSPECTS = 64;

/** The pipelines, containers or nodes that failed lately, and are avoided for a while. */
export class Suspects<Id> {
  readonly #pauses = new Map<Id, { readonly untilMs: number; readonly pauseMs: number }>();
  readonly #clock: Clock;
  readonly #firstMs: number;
  readonly #longestMs: number;

  /**
   * A suspect is avoided for `firstMs`. Each time that it fails again within `longestMs` after such
   * a pause, the next pause is four times as long, up to `longestMs`.
   */
  constructor(clock: Clock, firstMs: number, longestMs = firstMs) {
    this.#clock = clock;
    this.#firstMs = firstMs;
    this.#longestMs = longestMs;
  }

  add(id: Id): void {
    const nowMs = this.#clock.nowMs();
    const last = this.#pauses.get(id);
    let pauseMs = this.#firstMs;
    if (last !== undefined && nowMs < last.untilMs + this.#longestMs) {
      pauseMs = nowMs < last.untilMs ? last.pauseMs : Math.min(this.#longestMs, 4 * last.pauseMs);
    }
    this.#pauses.delete(id);
    this.#pauses.set(id, { untilMs: nowMs + pauseMs, pauseMs });
    const [oldest] = this.#pauses.keys();
    if (this.#pauses.size > MAX_SUSPECTS) this.#pauses.delete(oldest as Id);
  }

  has(id: Id): boolean {
    const pause = this.#pauses.get(id);
    return pause !== undefined && pause.untilMs > this.#clock.nowMs();
  }

  list(): Id[] {
    return [...this.#pauses.keys()].filter((id) => this.has(id));
  }
}
