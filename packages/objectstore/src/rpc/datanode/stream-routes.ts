/**
 * Chooses the way of each data stream to the members of one pipeline (spec: O-172). Pure.
 *
 * A *star* has a stream to each member. It ends when a majority has the block, and shows which
 * member lags. A *chain* leaves the writer's link only once, but runs at its slowest member's pace.
 * So a chain is used only while a recent star has shown that all members keep up.
 */

export interface Route {
  /** The members along each stream. A star has one member in each. */
  readonly legs: readonly (readonly string[])[];
  /** A chain is given up when no packet is acknowledged for this long. */
  readonly stallMs?: number;
}

export interface RouteRequest {
  /** The members that are not written to in this process, the leader first. */
  readonly remoteIds: readonly string[];
  /** How many of them must get the block. */
  readonly needed: number;
  readonly leaderId: string;
  /** The block is small, and few others are in flight, so round trips cost more than bytes. */
  readonly isUrgent: boolean;
}

interface LateStar {
  readonly startMs: number;
  readonly packets: number;
}

/** How long a member that has lagged gets no stream. It doubles while the member keeps lagging. */
const PAUSE_MS = { first: 1000, longest: 16_000 };
/** The time between two stars is ten times the duration of one, within these limits. */
const TRUST_MS = { shortest: 2000, longest: 60_000 };
/** A chain also needs the links between the members, of which a star shows nothing. */
const CHAIN_PAUSE_MS = { first: 4000, longest: 600_000 };
const STARS_APART = 10;
const MIN_STALL_MS = 1000;
const STALL_PACKETS = 4;
/** So many stars in a row may have a late member before that member counts as lagging. */
const EXCUSED_STARS = 3;

export class StreamRoutes {
  readonly #paused = new Map<string, { readonly untilMs: number; readonly pauseMs: number }>();
  #chain: { nextStarMs: number; readonly trustMs: number; readonly stallMs: number } | undefined;
  #chainPause = { untilMs: Number.NEGATIVE_INFINITY, pauseMs: 0 };
  /** The stars with a late member, until all members keep up with a block as large as the last. */
  #late = { count: 0, atMs: Number.NEGATIVE_INFINITY, packets: 0 };

  /** Undefined if the block must go through Raft, as the members that take streams are too few. */
  choose(
    { remoteIds, needed, leaderId, isUrgent }: RouteRequest,
    nowMs: number,
  ): Route | undefined {
    const usable = remoteIds.filter((id) => nowMs >= (this.#paused.get(id)?.untilMs ?? nowMs));
    const lacksLeader = remoteIds.includes(leaderId) && !usable.includes(leaderId);
    if (usable.length < needed || lacksLeader) return undefined;
    const star = { legs: usable.map((id) => [id]) };
    const chain = this.#chain;
    if (chain === undefined || isUrgent || usable.length < 2) return star;
    if (nowMs < chain.nextStarMs) return { legs: [usable], stallMs: chain.stallMs };
    // What was learned before an idle time says nothing about the members now.
    if (nowMs >= chain.nextStarMs + chain.trustMs) this.#chain = undefined;
    chain.nextStarMs = nowMs + chain.trustMs;
    return star;
  }

  /** Every member of a star has kept up. */
  keptUp(ids: readonly string[], star: { tookMs: number; packets: number }, nowMs: number): void {
    for (const id of ids) this.#paused.delete(id);
    if (star.packets >= this.#late.packets) this.#late.count = 0;
    if (this.#paused.size > 0 || nowMs < this.#chainPause.untilMs) return;
    const { shortest, longest } = TRUST_MS;
    const trustMs = Math.min(longest, Math.max(shortest, STARS_APART * star.tookMs));
    const stallMs = Math.max(MIN_STALL_MS, (STALL_PACKETS * star.tookMs) / star.packets);
    this.#chain = { nextStarMs: nowMs + trustMs, trustMs, stallMs };
  }

  /**
   * Notes that these members of a star are late. True if that may be a passing delay, such as a
   * garbage collection or a seek. A member that is left out for such a delay must fetch all blocks
   * of its pause, and that work makes it late again (spec: O-172b).
   */
  excuses(ids: readonly string[], star: LateStar, nowMs: number): boolean {
    if (ids.some((id) => this.#paused.has(id))) return false;
    // A chain runs at the late member's pace, so the next star must soon show whether that lasts.
    const chain = this.#chain;
    if (chain) chain.nextStarMs = Math.min(chain.nextStarMs, nowMs + TRUST_MS.shortest);
    // The stars that are in flight together all meet the same delay.
    if (star.startMs >= this.#late.atMs) {
      this.#late = { count: this.#late.count + 1, atMs: nowMs, packets: star.packets };
    }
    return this.#late.count <= EXCUSED_STARS;
  }

  /** The stream along these members has failed or lagged. A chain does not show where. */
  lagged(leg: readonly string[], nowMs: number): void {
    this.#chain = undefined;
    const [id] = leg;
    if (id === undefined || leg.length > 1) this.#pauseChains(nowMs);
    else this.#pause(id, nowMs);
  }

  /** The pause is four times the last one, unless that has ended long ago. */
  #pauseChains(nowMs: number): void {
    const { untilMs, pauseMs: lastMs } = this.#chainPause;
    if (nowMs < untilMs) return;
    const { first, longest } = CHAIN_PAUSE_MS;
    const pauseMs = nowMs - untilMs > longest ? first : Math.min(longest, 4 * lastMs);
    this.#chainPause = { untilMs: nowMs + pauseMs, pauseMs };
  }

  #pause(id: string, nowMs: number): void {
    const last = this.#paused.get(id);
    if (last !== undefined && nowMs < last.untilMs) return;
    const pauseMs = Math.min(PAUSE_MS.longest, last ? 2 * last.pauseMs : PAUSE_MS.first);
    this.#paused.set(id, { untilMs: nowMs + pauseMs, pauseMs });
  }
}
