import { RaftPeerRole } from '../protocol/peer.js';
import type { VoteRequest } from './messages.js';
import { priorityOf } from './quorum.js';
import type { CoreState } from './state.js';

export type TieDecision = 'no-vote' | 'lower-priority' | 'own-candidacy-first' | 'granted';

/** Decides a vote when both logs end in the same entry, where Raft allows either reply. */
export function breakTie(s: CoreState, request: VoteRequest): TieDecision {
  if (s.role === RaftPeerRole.LISTENER) return 'no-vote';
  if (!s.configurations.hasVote(s.selfId, s.commitIndex)) return 'no-vote';
  // A voter that cannot campaign ignores its own priority. Otherwise a high-priority leader would
  // refuse its transfer target, and a paused voter would keep the group without a leader.
  if (!s.mayCampaign) return 'granted';
  const isAvoided = s.advice.avoided.includes(s.selfId);
  const conf = s.configurations.current;
  const own = priorityOf(conf, s.selfId);
  const candidates = priorityOf(conf, request.candidateId);
  if (own < candidates) return 'granted';
  if (own > candidates && s.priorityCounts && !isAvoided) return 'lower-priority';
  return goesFirst(s, request) ? 'own-candidacy-first' : 'granted';
}

/**
 * Two simultaneous candidates would grant each other the pre-vote and then split the vote. So the
 * one in the later phase, or else with the smaller id, refuses the pre-vote. It does so for one
 * minimum election timeout only, because its own requests may reach nobody.
 */
function goesFirst(s: CoreState, request: VoteRequest): boolean {
  const { election } = s;
  if (!request.preVote || election === undefined) return false;
  if (s.nowMs - s.roleSinceMs >= s.config.rpcTimeoutMinMs) return false;
  return election.phase === 'election' || s.selfId < request.candidateId;
}
