/** The others' own time extends the timeout by at most this factor. */
const TIMEOUTS_MAX = 10;

/**
 * Compares the leader with its followers on one index at a time. The leader has lost when they have
 * reached it, and it then needs longer than the timeout, and longer than they took. So work that is
 * slow on all members costs nobody the leadership.
 */
export class Race {
  index = Number.NEGATIVE_INFINITY;
  #startedMs = 0;
  #othersAtMs: number | undefined;

  /** Call this periodically. A new race is for `target`. */
  isLost(
    indices: { readonly own: number; readonly others: number; readonly target: number },
    nowMs: number,
    timeoutMs: number,
  ): boolean {
    const { own, others, target } = indices;
    if (own >= this.index) {
      this.index = target;
      this.#startedMs = nowMs;
      this.#othersAtMs = undefined;
    }
    if (own >= this.index || others < this.index) return false;
    this.#othersAtMs ??= nowMs;
    const tookMs = Math.min(this.#othersAtMs - this.#startedMs, TIMEOUTS_MAX * timeoutMs);
    return nowMs - this.#othersAtMs >= Math.max(timeoutMs, tookMs);
  }

  /** A pause of the process does not count. */
  excuse(pauseMs: number): void {
    this.#startedMs += pauseMs;
    if (this.#othersAtMs !== undefined) this.#othersAtMs += pauseMs;
  }
}
