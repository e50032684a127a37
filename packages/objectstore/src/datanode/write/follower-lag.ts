/** A follower lags when it has lacked a committed entry for this long. */
const LAG_MS = 3000;

/** A commit index that a follower has not been seen to have. */
interface Mark {
  readonly index: number;
  readonly atMs: number;
  /** The follower reached the mark before this one late, and has not caught up since. */
  readonly isBehind: boolean;
}

interface FollowerIndex {
  readonly peerId: string;
  readonly matchIndex: number;
}

/** Tells the leader of a pipeline which followers do not count as replicas. */
export class FollowerLag {
  readonly #marks = new Map<string, Mark>();

  /** A follower that has lagged counts again only when it has reached a mark in time. */
  among(followers: readonly FollowerIndex[], commitIndex: number, nowMs: number): string[] {
    return followers.flatMap(({ peerId, matchIndex }) => {
      const mark = this.#marks.get(peerId);
      const isLate = mark !== undefined && nowMs - mark.atMs > LAG_MS;
      if (mark !== undefined && matchIndex < mark.index)
        return isLate || mark.isBehind ? peerId : [];
      const isBehind = isLate && matchIndex < commitIndex;
      this.#marks.set(peerId, { index: commitIndex, atMs: nowMs, isBehind });
      return isBehind ? peerId : [];
    });
  }
}
