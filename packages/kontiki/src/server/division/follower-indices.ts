import type { RaftEngine } from '../../core/types.js';
import type { RaftPeerId } from '../../protocol/ids.js';

/** How far the leader has replicated its log to a follower or listener. */
export interface FollowerIndices {
  readonly peerId: RaftPeerId;
  /** The index of the next entry to send. */
  readonly nextIndex: number;
  /** The highest index known to be stored there; -1 until the member acknowledges one. */
  readonly matchIndex: number;
}

export function followerIndicesOf(deps: {
  readonly engine: Pick<RaftEngine, 'followers'>;
  nowMs(): number;
}): FollowerIndices[] {
  const followers = deps.engine.followers(deps.nowMs());
  return followers.map(({ peerId, nextIndex, matchIndex }) => ({ peerId, nextIndex, matchIndex }));
}
