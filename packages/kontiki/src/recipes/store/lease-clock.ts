/**
 * The most that one entry can advance the clock. After a leader pause, leases are thus extended
 * instead of expiring because their renewals could not be received.
 */
export const MAX_STEP_MS = 1_000;

/**
 * The store's clock, identical on every server because it derives from the log alone. Each entry
 * carries its leader's time, and the clock advances by the difference between entries of one term,
 * never across terms. It therefore never runs ahead of real time, and a lease lasts at least its
 * TTL.
 */
export class LeaseClock {
  #nowMs: number;
  #term: number;
  #leaderTimeMs: number;

  constructor(nowMs = 0, term = 0, leaderTimeMs = 0) {
    this.#nowMs = nowMs;
    this.#term = term;
    this.#leaderTimeMs = leaderTimeMs;
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  get term(): number {
    return this.#term;
  }

  get leaderTimeMs(): number {
    return this.#leaderTimeMs;
  }

  /** Advances the clock for an applied entry of `term`, stamped with `leaderTimeMs`. */
  advance(term: number, leaderTimeMs: number): void {
    if (term === this.#term) {
      // Entries may be appended in a different order than they were stamped.
      const stepMs = leaderTimeMs - this.#leaderTimeMs;
      if (!(stepMs > 0)) return;
      this.#nowMs += Math.min(stepMs, MAX_STEP_MS);
    }
    this.#term = term;
    this.#leaderTimeMs = leaderTimeMs;
  }
}
