import { RaftPeerRole } from '../protocol/peer.js';
import { compareLastEntries } from './last-entry.js';
import type { TimeoutNow } from './messages.js';
import { isCurrentVoter } from './quorum.js';
import type { CoreState } from './state.js';

/** TimeoutNow: the transfer target campaigns at once, without a pre-vote (spec: consensus 2.9). */
export function onStartLeaderElection(
  s: CoreState,
  requestId: number,
  timeoutNow: TimeoutNow,
): void {
  if (s.lifeCycle !== 'running') {
    s.emit({ kind: 'failStartLeaderElection', requestId });
    return;
  }
  const accepted = accepts(s, timeoutNow);
  // The term rises within this call, so the old leader's messages are already stale (RATIS-1796).
  if (accepted) s.roles.becomeCandidate(true);
  s.emit({ kind: 'replyStartLeaderElection', requestId, accepted });
}

function accepts(s: CoreState, { leaderId, leaderLastEntry }: TimeoutNow): boolean {
  if (leaderLastEntry === undefined || s.electionsPaused || s.replacing) return false;
  if (s.logFailure !== undefined || s.stateTrust === 'outvoted') return false;
  const { term } = leaderLastEntry;
  if (term < s.term) return false;
  if (term === s.term && s.leaderId !== undefined && s.leaderId !== leaderId) return false;
  if (s.role !== RaftPeerRole.FOLLOWER) return false;
  if (!isCurrentVoter(s.configurations.current, s.selfId)) return false;
  return compareLastEntries(s.log.lastEntry, leaderLastEntry) >= 0;
}

/**
 * While elections are paused a follower does not campaign, and a candidate's round is its last
 * (spec: consensus 2.9, H-12).
 */
export function pauseElections(s: CoreState, paused: boolean): void {
  if (s.electionsPaused === paused) return;
  s.electionsPaused = paused;
  s.timer?.rearm(s.nowMs, s.drawTimeoutMs());
}
