/** Tracks since when an index has not advanced although it is below its target. */
export class StallDetector {
  sinceMs: number;
  #lastIndex = Number.NEGATIVE_INFINITY;

  constructor(nowMs: number) {
    this.sinceMs = nowMs;
  }

  /** Call this periodically. */
  observe(index: number, targetIndex: number, nowMs: number): void {
    if (index === this.#lastIndex && index < targetIndex) return;
    this.#lastIndex = index;
    this.sinceMs = nowMs;
  }
}
