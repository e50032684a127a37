/** Since when an index has not moved, although there is more for it to reach. */
export class StallDetector {
  sinceMs: number;
  #lastIndex = Number.NEGATIVE_INFINITY;

  constructor(nowMs: number) {
    this.sinceMs = nowMs;
  }

  /** To be called regularly. */
  look(index: number, targetIndex: number, nowMs: number): void {
    if (index === this.#lastIndex && index < targetIndex) return;
    this.#lastIndex = index;
    this.sinceMs = nowMs;
  }
}
