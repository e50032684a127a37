/** How many candidates of one server there may be at first, at least and at most. */
const LIMIT_FIRST = 8;
const LIMIT_MIN = 4;
const LIMIT_MAX = 64;

/** Times of one candidate. */
interface Campaign {
  /** Over by then, it leaves room for more. */
  readonly soonMs: number;
  /** It does not count any more: one without answers must not keep others from the office. */
  readonly untilMs: number;
}

/** A group that campaigns, or would. */
export interface Candidate {
  /** There is room for it, which it was refused. False when it has no use for it any more. */
  onCapacity(nowMs: number): boolean;
}

/**
 * How many groups of one server campaign at once. When hundreds lose their leader together, or
 * start together, all their elections would slow each other down until none is over in time, and
 * each would be tried again and again. What the server and its peers can bear is found as TCP finds
 * the width of a path: by more at a time while all goes well.
 */
export class Campaigns {
  readonly #running = new Map<Candidate, Campaign>();
  /** They are told when there is room: hundreds that ask again and again would cost elections. */
  readonly #waiting = new Set<Candidate>();
  #limit = LIMIT_FIRST;

  /**
   * False: `candidate` is to wait until it is told, and to ask again after a time-out all the same,
   * as nobody may be there to make room. An election may take `lengthMs`.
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

  /** It leads and is ready, or gave up. */
  end(candidate: Candidate, nowMs: number): void {
    this.#waiting.delete(candidate);
    const campaign = this.#running.get(candidate);
    if (campaign === undefined) return;
    this.#running.delete(candidate);
    if (nowMs < campaign.soonMs) this.#limit = Math.min(LIMIT_MAX, this.#limit + 1);
    this.#tellWaiting(nowMs);
  }

  /** As many as there is room for, those that wait longest first. */
  #tellWaiting(nowMs: number): void {
    let room = this.#limit - this.#running.size;
    for (const candidate of this.#waiting) {
      if (room <= 0) return;
      this.#waiting.delete(candidate);
      if (candidate.onCapacity(nowMs)) room--;
    }
  }

  /** True when there is room then. */
  #dropLate(nowMs: number): boolean {
    const before = this.#running.size;
    for (const [candidate, { untilMs }] of this.#running) {
      if (untilMs <= nowMs) this.#running.delete(candidate);
    }
    if (this.#running.size < before) this.#limit = Math.max(LIMIT_MIN, Math.floor(this.#limit / 2));
    return this.#running.size < this.#limit;
  }
}
