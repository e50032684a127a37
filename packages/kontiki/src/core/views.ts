import type { Progress } from './progress.js';
import type { QuorumIndices } from './quorum.js';
import type { CoreState } from './state.js';
import type { FollowerInfo, WatchLevels } from './types.js';

const matchOf = (record: Progress | undefined, own: number): number => record?.matchIndex ?? own;
const commitOf = (record: Progress | undefined, own: number): number => record?.commitIndex ?? own;

/**
 * The indices that watches wait for; the commit throttle does not affect them (spec: consensus 7.5,
 * RATIS-1415).
 */
export function watchLevelsOf(s: CoreState): WatchLevels | undefined {
  const { leader } = s;
  if (leader === undefined) return undefined;
  const match: QuorumIndices = { min: -1, majority: -1, max: -1 };
  const commit: QuorumIndices = { min: -1, majority: -1, max: -1 };
  leader.quorumOf(matchOf, s.flushIndex, match);
  leader.quorumOf(commitOf, s.commitIndex, commit);
  return {
    majority: Math.max(commit.max, s.commitIndex),
    all: match.min,
    majorityCommitted: commit.majority,
    allCommitted: commit.min,
  };
}

export function followerInfos(s: CoreState, nowMs: number): FollowerInfo[] {
  return [...(s.leader?.records.values() ?? [])].map((record) => ({
    peerId: record.peerId,
    nextIndex: record.nextIndex,
    matchIndex: record.matchIndex,
    commitIndex: record.commitIndex,
    caughtUp: record.caughtUp,
    lastResponseElapsedMs: Math.max(0, nowMs - record.lastResponseMs),
  }));
}
