const NONE: readonly number[] = Object.freeze([]);

/**
 * The ids of replied calls that have not yet been reported to the servers, which use them to drop
 * retry cache entries early (spec: client 3.2). A request keeps the ids that it took and resends
 * them on each retry.
 */
export class RepliedCallIds {
  #replied: number[] = [];

  add(callId: number): void {
    this.#replied.push(callId);
  }

  /** Removes and returns up to `countMax` of the oldest ids, in ascending order. */
  take(countMax: number): readonly number[] {
    if (this.#replied.length === 0) return NONE;
    const taken = this.#replied.slice(0, countMax);
    this.#replied = this.#replied.slice(countMax);
    if (taken.length > 1) taken.sort((a, b) => a - b);
    return taken;
  }
}
