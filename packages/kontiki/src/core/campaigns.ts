/** The initial, lowest and highest number of concurrent candidates on one server. */
const LIMIT_FIRST = 8;
const LIMIT_MIN = 4;
const LIMIT_MAX = 64;

/** The deadlines of one candidate. */
interface Campaign {
  /** An election that ends before this time raises the limit. */
  readonly soonMs: number;
  /** From this time it is not counted, so that a candidate without replies blocks no others. */
  readonly untilMs: number;
}

/** A group that campaigns or waits to. */
export interface Candidate {
  /** A slot is free for this waiting candidate. Returns false when it does not need it. */
  onCapacity(nowMs: number): boolean;
}

/**
 * Limits how many groups of one server campaign at once. When hundreds start or lose their leader
 * together, their elections would slow each other until all time out and repeat. The limit adapts
 * like a TCP congestion window: additive increase, multiplicative decrease.
 */
export class Campaigns {
  readonly #running = new Map<Candidate, Campaign>();
  /** Notified when a slot is free; hundreds of groups polling would delay the elections. */
  readonly #waiting = new Set<Candidate>();
  #limit = LIMIT_FIRST;

  /**
   * Takes a slot for an election that may last `lengthMs`. On false the candidate waits for
   * `onCapacity`, and also retries after a timeout, in case no slot is ever released.
   */
  begin(candidate: Candidate, nowMs: number, lengthMs: number): boolean {
    if (this.#running.size >= this.#limit && !this.#dropLate(nowMs)) {
      this.#waiting.add(candidate);
      return false;
    }
    this.#waiting.delete(candidate);
    this.#running.set(candidate, { soonMs: nowMs + lengthMs / 2, untilMs: nowMs + lengthMs });
    return true;
  }

  /** The candidate became a ready leader, or gave up. */
  end(candidate: Candidate, nowMs: number): void {
    this.#waiting.delete(candidate);
    const campaign = this.#running.get(candidate);
    if (campaign === undefined) return;
    this.#running.delete(candidate);
    if (nowMs < campaign.soonMs) this.#limit = Math.min(LIMIT_MAX, this.#limit + 1);
    this.#wakeWaiting(nowMs);
  }

  /** Fills the free slots, longest-waiting candidate first. */
  #wakeWaiting(nowMs: number): void {
    let free = this.#limit - this.#running.size;
    for (const candidate of this.#waiting) {
      if (free <= 0) return;
      this.#waiting.delete(candidate);
      if (candidate.onCapacity(nowMs)) free--;
    }
  }

  /** Drops overdue candidates. True when that frees a slot. */
  #dropLate(nowMs: number): boolean {
    const before = this.#running.size;
    for (const [candidate, { untilMs }] of this.#running) {
      if (untilMs <= nowMs) this.#running.delete(candidate);
    }
    if (this.#running.size < before) this.#limit = Math.max(LIMIT_MIN, Math.floor(this.#limit / 2));
    return this.#running.size < this.#limit;
  }
}
