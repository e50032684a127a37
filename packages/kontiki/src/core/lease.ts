import { RaftPeerRole } from '../protocol/peer.js';
import type { EngineConfig } from './config.js';
import type { LeaderState, VoterValue } from './leader-state.js';
import type { VoteRequest } from './messages.js';
import type { QuorumIndices } from './quorum.js';
import type { CoreState } from './state.js';

/**
 * The leader's lease (spec: consensus 7.4, H-25). A voter that answered a request has promised, by
 * `isInLeaderLease`, to help nobody else to the office for `rpc.timeout.min` after it had the
 * request, so after it was sent. While a majority's promises hold, nobody else can commit anything,
 * and what this leader has committed is all there is.
 */

/**
 * The part by which the clocks of two servers may differ in rate. Slewing changes a clock by 0.05 %
 * at most, so this also covers the coarseness of timers.
 */
const DRIFT_MAX = 0.01;

/** How long a promise counts after the request was sent. */
export function leaseLengthMs(config: EngineConfig): number {
  return config.rpcTimeoutMinMs * config.leaderLeaseTimeoutRatio * (1 - DRIFT_MAX);
}

const promisedAt: VoterValue = (record, own) =>
  record === undefined ? own : record.lastRespondedSendMs;
const levels: QuorumIndices = { min: 0, majority: 0, max: 0 };

/**
 * True while the lease is valid at `s.nowMs`, which the caller must have read from the clock after
 * the request that depends on it. A process that was stopped therefore finds its lease run out for
 * all that it reads afterwards. A stop between this look and the answer does no harm: the request
 * was there before, so it may be answered as of the moment of the look.
 */
export function hasLease(s: CoreState, leader: LeaderState): boolean {
  if (!mayHaveLease(s, leader)) return false;
  // Element floor(k/2) of k followers, ascending, is the majority level of all when the leader
  // itself counts as now; a joint configuration takes the older side.
  if (!leader.levels(promisedAt, s.nowMs, levels)) return false;
  return s.nowMs - levels.majority < leaseLengthMs(s.config);
}

/**
 * Not while the office is about to end. Whoever was asked to campaign needs no promise back, and
 * may do so at any later time, so the lease of this office is over then.
 */
function mayHaveLease(s: CoreState, leader: LeaderState): boolean {
  const { config } = s;
  // Without pre-votes this server itself would campaign against a living leader.
  if (!config.leaderLeaseEnabled || !config.preVote) return false;
  if (!leader.ready || s.lifeCycle !== 'running' || leader.hasSentTimeoutNow) return false;
  return s.transfer === undefined && leader.leaveAtMs === Number.POSITIVE_INFINITY;
}

/**
 * The promise that leases rest on: no vote, and no pre-vote, for another candidate while the leader
 * was heard within `rpc.timeout.min`, nor for that long after a start, because what was promised
 * before is forgotten (spec: H-25). The pre-vote alone is no such promise: it may have been granted
 * before the leader was heard again. A candidate that the leader itself invited is free to
 * campaign. (A leader that votes steps down, and has no lease any more.)
 */
export function isInLeaderLease(s: CoreState, request: VoteRequest): boolean {
  if (!s.config.leaderLeaseEnabled || request.invited === true) return false;
  if (s.role === RaftPeerRole.LEADER || request.candidateId === s.leaderId) return false;
  // Not by the election timer: a pre-vote that was granted winds it up, too, and would then forbid
  // the vote that follows.
  const isBound = s.nowMs - s.leaderHeardMs < s.config.rpcTimeoutMinMs;
  return (s.leaderId !== undefined && isBound) || s.nowMs < s.boundUntilMs;
}

/** Until when a server that starts now may be bound by what it promised before. */
export function boundUntilMs(s: CoreState): number {
  // Whoever heard of a leader knows its term.
  return s.term > 0 ? s.nowMs + s.config.rpcTimeoutMinMs : Number.NEGATIVE_INFINITY;
}
