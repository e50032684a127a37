import type { Clock } from 'kontiki';

const MAX_SUSPECTS = 64;

/** The pipelines, containers or nodes that failed lately, and are avoided for a while. */
export class Suspects<Id> {
  readonly #untilMs = new Map<Id, number>();
  readonly #clock: Clock;
  readonly #durationMs: number;

  constructor(clock: Clock, durationMs: number) {
    this.#clock = clock;
    this.#durationMs = durationMs;
  }

  add(id: Id): void {
    this.#untilMs.delete(id);
    this.#untilMs.set(id, this.#clock.nowMs() + this.#durationMs);
    const [oldest] = this.#untilMs.keys();
    if (this.#untilMs.size > MAX_SUSPECTS) this.#untilMs.delete(oldest as Id);
  }

  has(id: Id): boolean {
    const untilMs = this.#untilMs.get(id);
    if (untilMs === undefined) return false;
    if (untilMs > this.#clock.nowMs()) return true;
    this.#untilMs.delete(id);
    return false;
  }

  list(): Id[] {
    return [...this.#untilMs.keys()].filter((id) => this.has(id));
  }
}
