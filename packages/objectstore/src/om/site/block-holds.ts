/** Keeps the blocks of a point from being purged while they are sent (spec: O-203). */

/** A slow target must not fill the store. A point lacks the blocks that it has not sent by then. */
const MAX_HOLD_MS = 3_600_000;

export class BlockHolds {
  readonly #holds = new Set<{ readonly sinceMs: number }>();
  readonly #now: () => number;
  readonly #isFull: () => boolean;

  constructor(now: () => number, isFull: () => boolean) {
    this.#now = now;
    this.#isFull = isFull;
  }

  add(): Disposable {
    const hold = { sinceMs: this.#now() };
    this.#holds.add(hold);
    return { [Symbol.dispose]: () => void this.#holds.delete(hold) };
  }

  /** Blocks that were freed at this time or later stay. Undefined if nothing is held. */
  get sinceMs(): number | undefined {
    // Clients who delete objects to make room must not wait for the target.
    if (this.#isFull()) return undefined;
    const nowMs = this.#now();
    const times = [...this.#holds]
      .map(({ sinceMs }) => sinceMs)
      .filter((sinceMs) => Math.abs(nowMs - sinceMs) < MAX_HOLD_MS);
    return times.length === 0 ? undefined : Math.min(...times);
  }
}
