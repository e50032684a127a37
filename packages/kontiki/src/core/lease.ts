import { RaftPeerRole } from '../protocol/peer.js';
import type { EngineConfig } from './config.js';
import type { LeaderState, VoterValue } from './leader-state.js';
import type { VoteRequest } from './messages.js';
import type { QuorumIndices } from './quorum.js';
import type { CoreState } from './state.js';

/**
 * The leader's lease (spec: consensus 7.4, H-25). A voter that replied to a request supports no
 * other candidate for `rpc.timeout.min` after receiving it (`isInLeaderLease`), and so for at least
 * that long after it was sent. While this holds for a quorum, no other server can commit anything.
 */

/**
 * The fraction by which the clock rates of two servers may differ. Slewing changes a rate by at
 * most 0.05 %, so this also covers timer granularity.
 */
const DRIFT_MAX = 0.01;

/** How long a reply supports the lease, from the time that its request was sent. */
export function leaseLengthMs(config: EngineConfig): number {
  return config.rpcTimeoutMinMs * config.leaderLeaseTimeoutRatio * (1 - DRIFT_MAX);
}

const acknowledgedAt: VoterValue = (record, own) =>
  record === undefined ? own : record.lastRespondedSendMs;
const quorum: QuorumIndices = { min: 0, majority: 0, max: 0 };

/**
 * True when the lease is valid at `s.nowMs`, which the caller must read from the clock after the
 * read request arrived. A paused process therefore finds its lease expired for every later request.
 * A pause between this check and the reply is harmless: the read is linearized at the check.
 */
export function hasLease(s: CoreState, leader: LeaderState): boolean {
  if (!mayHaveLease(s, leader)) return false;
  // The leader counts as having replied now; a joint configuration takes the older side.
  if (!leader.quorumOf(acknowledgedAt, s.nowMs, quorum)) return false;
  return s.nowMs - quorum.majority < leaseLengthMs(s.config);
}

/**
 * There is no lease while leadership is about to end. A transfer target may campaign at any later
 * time without waiting for the lease, so TimeoutNow ends the lease for this term.
 */
function mayHaveLease(s: CoreState, leader: LeaderState): boolean {
  const { config } = s;
  // Without pre-votes, this server itself would campaign against a live leader.
  if (!config.leaderLeaseEnabled || !config.preVote) return false;
  if (!leader.ready || s.lifeCycle !== 'running' || leader.hasSentTimeoutNow) return false;
  return s.transfer === undefined && leader.leaveAtMs === Number.POSITIVE_INFINITY;
}

/**
 * Leader stickiness, on which leases depend: no vote or pre-vote for another candidate within
 * `rpc.timeout.min` of hearing the leader, or of a start, which forgets when it was heard (spec:
 * H-25). The pre-vote alone is not enough, since it may have been granted before the leader was
 * heard again. A transfer target is exempt. A leader that votes steps down and loses its lease.
 */
export function isInLeaderLease(s: CoreState, request: VoteRequest): boolean {
  if (!s.config.leaderLeaseEnabled || request.isTransferTarget === true) return false;
  if (s.role === RaftPeerRole.LEADER || request.candidateId === s.leaderId) return false;
  // The election timer is no measure here: a granted pre-vote resets it, which would forbid the
  // vote that follows.
  const isRecent = s.nowMs - s.leaderHeardMs < s.config.rpcTimeoutMinMs;
  return (s.leaderId !== undefined && isRecent) || s.nowMs < s.leaseUntilMs;
}

/** Until when a starting server may still be part of a lease from before the restart. */
export function leaseUntilMs(s: CoreState): number {
  // A server that ever heard from a leader has a term above 0.
  return s.term > 0 ? s.nowMs + s.config.rpcTimeoutMinMs : Number.NEGATIVE_INFINITY;
}
