/** A follower lags when it has lacked a committed entry for this long. */
const LAG_MS = 3000;

/** A commit index that a follower has not been seen to have. */
interface Mark {
  readonly index: number;
  readonly atMs: number;
  /** The follower had missed the mark before this one, and still lacked later entries. */
  readonly isBehind: boolean;
  /** The follower still lacked this index at a heartbeat more than `LAG_MS` after `atMs`. */
  isMissed?: true;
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
      if (mark !== undefined && matchIndex < mark.index) {
        if (nowMs - mark.atMs > LAG_MS) mark.isMissed = true;
        return mark.isMissed || mark.isBehind ? peerId : [];
      }
      const isBehind = mark?.isMissed === true && matchIndex < commitIndex;
      this.#marks.set(peerId, { index: commitIndex, atMs: nowMs, isBehind });
      return isBehind ? peerId : [];
    });
  }
}
