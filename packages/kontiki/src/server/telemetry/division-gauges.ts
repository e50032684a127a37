import type { FollowerInfo, RaftEngine } from '../../core/types.js';
import type { Readers } from '../../metrics/metric-registry.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import { ReplicationLevel } from '../../protocol/requests.js';
import type { RetryCacheStatistics } from '../retry-cache/retry-cache.js';
import type { CommitInfos } from '../shared/commit-infos.js';

/** What the gauges of a division are read from. */
export interface DivisionView {
  readonly engine: RaftEngine;
  readonly commitInfos: CommitInfos;
  /** The last index passed to the state machine. */
  readonly calledIndex: number;
  /** The applied index that the state machine reports. */
  readonly reportedIndex: number;
  readonly snapshotIndex: number;
  readonly isStalled: boolean;
  readonly stateDiffers: boolean;
  readonly retryCache: RetryCacheStatistics;
  readonly pendingWrites: { readonly elements: number; readonly megabytes: number };
  /** When the last election of this member ended; -1 if none did. */
  readonly lastElectionMs: number;
  nowMs(): number;
  pendingWatches(level: ReplicationLevel): number;
  /** The number of requests with entries in flight to a follower. */
  pendingAppends(peerId: string): number;
}

const isLeader = ({ engine }: DivisionView) => engine.role === RaftPeerRole.LEADER;

/** A value for each follower, while this member is the leader. */
function ofFollowers(read: (follower: FollowerInfo, view: DivisionView) => number) {
  return (view: DivisionView) =>
    view.engine
      .followers(view.nowMs())
      .map((follower) => ({ labels: { peer: follower.peerId }, value: read(follower, view) }));
}

function leaderElapsedMs(view: DivisionView): number {
  if (isLeader(view)) return 0;
  const { engine } = view;
  const nowMs = view.nowMs();
  // The timer restarts with each election.
  const timer = engine.leaderId === undefined ? undefined : engine.followerTimer(nowMs);
  return timer?.elapsedMs ?? nowMs - engine.noLeaderSinceMs;
}

/** A fraction of all lookups. With no lookups, the hit rate is 1 (spec: metrics 6). */
function rateOf(count: number, { hits, misses }: RetryCacheStatistics, ofNone: number): number {
  return hits + misses === 0 ? ofNone : count / (hits + misses);
}

export const GROUP_GAUGES: Readers<DivisionView> = {
  isLeader: (view) => Number(isLeader(view)),
  hasLeader: (view) => Number(isLeader(view) || view.engine.leaderId !== undefined),
  term: ({ engine }) => engine.currentTerm,
  commitIndex: ({ engine }) => engine.commitIndex,
  lastLogIndex: ({ engine }) => engine.lastIndex,
  snapshotIndex: ({ snapshotIndex }) => snapshotIndex,
  isStalled: ({ isStalled }) => Number(isStalled),
  stateDiffers: ({ stateDiffers }) => Number(stateDiffers),
};

export const STATE_MACHINE_GAUGES: Readers<DivisionView> = {
  appliedIndex: ({ calledIndex }) => calledIndex,
  applyCompletedIndex: ({ reportedIndex }) => reportedIndex,
};

export const ELECTION_GAUGES: Readers<DivisionView> = {
  lastLeaderElapsedTime: leaderElapsedMs,
  lastLeaderElectionElapsedTime: (view) =>
    view.lastElectionMs < 0 ? -1 : view.nowMs() - view.lastElectionMs,
};

export const APPENDER_GAUGES: Readers<DivisionView> = {
  'follower_<peer>_next_index': ofFollowers(({ nextIndex }) => nextIndex),
  'follower_<peer>_match_index': ofFollowers(({ matchIndex }) => matchIndex),
  'follower_<peer>_rpc_response_time': ofFollowers((follower) => follower.lastResponseElapsedMs),
};

export const GRPC_APPENDER_GAUGES: Readers<DivisionView> = {
  '<peer>_pending_log_requests_count': ofFollowers(({ peerId }, view) =>
    view.pendingAppends(peerId),
  ),
};

export const SERVER_GAUGES: Readers<DivisionView> = {
  '<peer>_lastHeartbeatElapsedTime': ofFollowers((follower) =>
    Math.round(follower.lastResponseElapsedMs * 1e6),
  ),
  '<peer>_peerCommitIndex': ({ commitInfos }) =>
    commitInfos.list.map(({ server, commitIndex }) => ({
      labels: { peer: server.id },
      value: commitIndex,
    })),
  numPendingRequestInQueue: (view) => (isLeader(view) ? view.pendingWrites.elements : undefined),
  numPendingRequestMegaByteSize: (view) =>
    isLeader(view) ? view.pendingWrites.megabytes : undefined,
  'numWatch<level>RequestInQueue': (view) =>
    isLeader(view)
      ? Object.entries(ReplicationLevel).map(([level, value]) => ({
          labels: { level },
          value: view.pendingWatches(value),
        }))
      : undefined,
  retryCacheEntryCount: ({ retryCache }) => retryCache.size,
  retryCacheHitCount: ({ retryCache }) => retryCache.hits,
  retryCacheMissCount: ({ retryCache }) => retryCache.misses,
  retryCacheHitRate: ({ retryCache }) => rateOf(retryCache.hits, retryCache, 1),
  retryCacheMissRate: ({ retryCache }) => rateOf(retryCache.misses, retryCache, 0),
};
