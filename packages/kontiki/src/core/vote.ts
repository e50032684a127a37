/**
 * The receiver of RequestVote, in the order of figure 2 of the Raft paper:
 *
 * 1. Reject a stale term, and a second candidate in one term (`checkCandidate`).
 * 2. Adopt the candidate's term.
 * 3. Grant the vote if the candidate's log is at least as up to date (`checkLog`).
 * 4. Reply once term and vote are durable.
 *
 * A pre-vote runs the same checks, except those of the term, and changes neither term nor vote.
 * Every extension (leader stickiness, priorities) only adds reasons to refuse.
 */
import { RaftPeerRole } from '../protocol/peer.js';
import { INITIAL_TERM_INDEX } from '../protocol/term-index.js';
import { forwardVote } from './forwarded-votes.js';
import { compareLastEntries } from './last-entry.js';
import { checkQuorum } from './lead.js';
import { isInLeaderLease } from './lease.js';
import type { VoteReply, VoteRequest } from './messages.js';
import { isVoter } from './quorum.js';
import { wasRemoved } from './removed-candidate.js';
import type { CoreState } from './state.js';
import { implausible, isPlausibleTerm } from './term-limit.js';
import { breakTie, type TieDecision } from './vote-tie-break.js';

const { LEADER, FOLLOWER, LISTENER } = RaftPeerRole;

/** Whether a request is considered at all. A rejected one does not raise the term. */
type CandidateDecision =
  | 'not-a-member'
  | 'leader-lease'
  | 'stale-term'
  | 'already-voted'
  | 'leader-alive'
  | 'accepted';

/** Whether an accepted candidate gets the vote. */
type VoteDecision = 'stale-configuration' | 'log-behind' | TieDecision;

/** Replies to a request for a vote or a pre-vote (spec: consensus 2.5). */
export function onVoteRequest(s: CoreState, requestId: number, request: VoteRequest): void {
  if (!mayVote(s)) {
    s.emit({ kind: 'failVote', requestId });
    return;
  }
  if (!isPlausibleTerm(s, request.candidateTerm)) {
    s.emit({ kind: 'failVote', requestId, malformed: implausible(request.candidateTerm) });
    return;
  }
  // A leader that campaigns has lost its role, so its announcement no longer holds.
  if (request.candidateId === s.leaderId) s.silence = undefined;
  const admission = checkCandidate(s, request);
  const accepted = admission === 'accepted';
  const isElection = !request.preVote;
  // A listener votes only for a newer log, which may hold the entry that makes it a voter.
  if (accepted && isElection && s.role === LISTENER && !isCandidateLogNewer(s, request)) {
    s.emit({ kind: 'failVote', requestId });
    return;
  }
  const decision = accepted ? checkLog(s, request) : admission;
  const granted = decision === 'granted';
  // This server is the better candidate, so it ends its election back-off.
  if (accepted && !granted) s.silentRounds = 0;
  if (accepted && isElection) s.roles.stepToFollower(request.candidateTerm, { freshTimer: true });
  if (granted && isElection) s.voteFor(request.candidateId);
  if (granted) s.timer?.touch(s.nowMs);
  // A leader that lost its quorum stops waiting: other members are reachable and may need it.
  else if (accepted) s.timer?.endGrace();
  const reply: VoteReply = {
    granted,
    term: s.term,
    shouldShutdown: !granted && wasRemoved(s, request),
    lastEntry: s.log.lastEntry ?? INITIAL_TERM_INDEX,
  };
  if (accepted || reply.shouldShutdown || !forwardVote(s, requestId, request, reply)) {
    s.emitWhenPersisted({
      kind: 'replyVote',
      requestId,
      reply,
      refusal: granted ? undefined : decision,
    });
  }
}

/**
 * Figure 2: "reply false if term < currentTerm", and "votedFor is null or candidateId".
 *
 * The old voters of a joint configuration are accepted too. Otherwise a change whose leader died
 * could leave no candidate that is both up to date and accepted. Ratis' old voters shut down
 * instead of campaigning, so its servers never see the difference (spec: H-17).
 */
function checkCandidate(s: CoreState, request: VoteRequest): CandidateDecision {
  const { candidateId, candidateTerm, preVote } = request;
  const isMember = isVoter(s.configurations.current, candidateId) || mayBeMember(s, request);
  if (!isMember) return 'not-a-member';
  if (isInLeaderLease(s, request)) return 'leader-lease';
  if (!preVote) {
    if (candidateTerm < s.term) return 'stale-term';
    if (candidateTerm > s.term) return 'accepted';
    if (s.votedFor !== undefined && s.votedFor !== candidateId) return 'already-voted';
  }
  // A leader without a quorum steps down in this check, and is then free to vote.
  if (s.role === LEADER && checkQuorum(s)) return 'leader-alive';
  const follows = s.role === FOLLOWER || s.role === LISTENER;
  return follows && s.leaderId !== candidateId && hearsLeader(s) ? 'leader-alive' : 'accepted';
}

/** Figure 2: "the candidate's log is at least as up-to-date as the receiver's log". */
function checkLog(s: CoreState, request: VoteRequest): VoteDecision {
  // The candidate counts its votes by a configuration that has been replaced.
  if (s.configurations.current.index > (request.configurationIndex ?? Infinity)) {
    return 'stale-configuration';
  }
  const order = compareLastEntries(s.log.lastEntry, request.candidateLastEntry);
  if (order > 0) return 'log-behind';
  return order < 0 ? 'granted' : breakTie(s, request);
}

/**
 * A new server that still waits for its first regular request votes too: if the leader that added
 * it is gone, the group may need that vote. It does not vote while its log is empty.
 */
function mayVote(s: CoreState): boolean {
  if (s.lifeCycle === 'running') return true;
  return s.started && s.lifeCycle === 'starting' && s.log.lastEntry !== undefined;
}

/**
 * The known leader was heard within the minimum election timeout (spec: E-5). The election timer
 * does not show this, because a granted pre-vote and the loading of a snapshot also reset it.
 */
function hearsLeader(s: CoreState): boolean {
  if (s.leaderId === undefined) return false;
  return s.expectsSilence || s.nowMs - s.leaderHeardMs < s.config.rpcTimeoutMinMs;
}

function isCandidateLogNewer(s: CoreState, request: VoteRequest): boolean {
  return compareLastEntries(s.log.lastEntry, request.candidateLastEntry) < 0;
}

/**
 * A candidate that this server's configuration does not name may be a voter by an entry that has
 * not arrived here, so a newer log is accepted (Raft dissertation, 4.1). It may also have been
 * removed, so it is not allowed to disrupt a live leader.
 */
function mayBeMember(s: CoreState, request: VoteRequest): boolean {
  return s.role !== LEADER && !hearsLeader(s) && isCandidateLogNewer(s, request);
}
