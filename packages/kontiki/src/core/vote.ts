import { RaftPeerRole } from '../protocol/peer.js';
import { INITIAL_TERM_INDEX } from '../protocol/term-index.js';
import { forwardVote } from './forwarded-votes.js';
import { compareLastEntries } from './last-entry.js';
import { checkLeadership } from './lead.js';
import { standsByLeader } from './lease.js';
import { isCurrentVoter, isListener, isVoter, priorityOf } from './quorum.js';
import type { CoreState } from './state.js';
import { implausible, isPlausibleTerm } from './term-limit.js';
import type { VoteReply, VoteRequest } from './types.js';

const { LEADER, FOLLOWER, LISTENER } = RaftPeerRole;

/** Answers a request for a vote or pre-vote by the voter's table (spec: consensus 2.5). */
export function onVoteRequest(s: CoreState, requestId: number, request: VoteRequest): void {
  if (!mayVote(s)) {
    s.emit({ kind: 'failVote', requestId });
    return;
  }
  if (!isPlausibleTerm(s, request.candidateTerm)) {
    s.emit({ kind: 'failVote', requestId, malformed: implausible(request.candidateTerm) });
    return;
  }
  const recognised = recognises(s, request);
  const isElection = !request.preVote;
  // Candidates ask those who vote by their own configuration: one that is further may hold the
  // entry that makes this listener a voter, and may need its vote.
  if (recognised && isElection && s.role === LISTENER && !isBehind(s, request)) {
    s.emit({ kind: 'failVote', requestId });
    return;
  }
  const granted = recognised && decides(s, request);
  // Who lacks entries, or has a lower priority, cannot win: it is this server's turn, which must
  // not be the patient one then.
  if (recognised && !granted) s.silentRounds = 0;
  if (recognised && isElection) {
    s.roles.stepToFollower(request.candidateTerm, { freshTimer: true });
  }
  if (granted && isElection) s.voteFor(request.candidateId);
  if (granted) s.timer?.touch(s.nowMs);
  // Who lost its majority need not be patient any more: others can be reached, and may need it.
  else if (recognised) s.timer?.endGrace();
  const reply: VoteReply = {
    granted,
    term: s.term,
    shouldShutdown: !granted && leftGroup(s, request),
    lastEntry: s.log.lastEntry ?? INITIAL_TERM_INDEX,
  };
  if (recognised || reply.shouldShutdown || !forwardVote(s, requestId, request, reply)) {
    s.emitWhenPersisted({ kind: 'replyVote', requestId, reply });
  }
}

/**
 * A server that was brought up for a group and still waits for its first regular request may hold a
 * vote that the group cannot do without, if the leader that added it is gone. One without any entry
 * has nothing to give.
 */
function mayVote(s: CoreState): boolean {
  if (s.lifeCycle === 'running') return true;
  return s.started && s.lifeCycle === 'starting' && s.log.lastEntry !== undefined;
}

/**
 * The leader that is known here was heard lately (spec: E-5). The timer is no sign of that: it also
 * waits anew for a candidate that got a pre-vote, and all the time that a snapshot is loaded.
 */
function hearsLeader(s: CoreState): boolean {
  if (s.leaderId === undefined) return false;
  return s.nowMs - s.leaderHeardMs < s.config.rpcTimeoutMinMs;
}

/** The candidate has entries that this server lacks, perhaps one that changes the members. */
function isBehind(s: CoreState, request: VoteRequest): boolean {
  return compareLastEntries(s.log.lastEntry, request.candidateLastEntry) < 0;
}

/**
 * Whether the request of a candidate that this server's configuration does not name is considered.
 * It may be a voter by an entry that has not come here yet, so a longer log makes it one, as in the
 * dissertation on Raft (4.1); but it may also have been removed, so a living leader is not
 * disturbed.
 */
function mayBeMember(s: CoreState, request: VoteRequest): boolean {
  return s.role !== LEADER && !hearsLeader(s) && isBehind(s, request);
}

/**
 * Step A. While a joint configuration is open its old voters may be elected too: else a change
 * whose leader died could leave nobody who is both up to date and recognised. (Java's old voters
 * close themselves instead of asking, so its peers never see the difference; spec: H-17.)
 */
function recognises(s: CoreState, request: VoteRequest): boolean {
  const { candidateId, candidateTerm, preVote } = request;
  if (!isVoter(s.configurations.current, candidateId) && !mayBeMember(s, request)) return false;
  if (standsByLeader(s, request)) return false;
  if (!preVote) {
    if (s.term > candidateTerm) return false;
    if (s.term < candidateTerm) return true;
    const isFree = s.votedFor === undefined || s.votedFor === candidateId;
    if (!isFree) return false;
  }
  // The check may make this server step down, and then its vote is free.
  if (s.role === LEADER && checkLeadership(s)) return false;
  const follows = s.role === FOLLOWER || s.role === LISTENER;
  return !follows || s.leaderId === candidateId || !hearsLeader(s);
}

/** Step B, for a recognised candidate. */
function decides(s: CoreState, request: VoteRequest): boolean {
  // The candidate asks members of before.
  if (s.configurations.current.index > (request.membersIndex ?? Infinity)) return false;
  const order = compareLastEntries(s.log.lastEntry, request.candidateLastEntry);
  if (order !== 0) return order < 0;
  if (s.role === LISTENER) return false;
  const conf = s.configurations.current;
  if (!s.configurations.hasVote(s.selfId, s.commitIndex)) return false;
  // Who does not campaign has no claim to the office: else a leader of high priority that hands it
  // over would refuse its successor, and one that is paused would keep the group without a leader.
  if (!s.mayCampaign) return true;
  const own = priorityOf(conf, s.selfId);
  const others = priorityOf(conf, request.candidateId);
  if (own < others) return true;
  return !(own > others && s.priorityCounts) && !goesFirst(s, request);
}

/**
 * Two candidates at once would grant each other the pre-vote and then split the votes, and the
 * group would wait for another time-out. So the one that is further, or else has the smaller id,
 * grants no pre-vote to its equal, which then is free to vote for it. It does so for a while only,
 * since its own requests may reach nobody.
 */
function goesFirst(s: CoreState, request: VoteRequest): boolean {
  const { election } = s;
  if (!request.preVote || election === undefined) return false;
  if (s.nowMs - s.roleSinceMs >= s.config.rpcTimeoutMinMs) return false;
  return election.phase === 'election' || s.selfId < request.candidateId;
}

/**
 * Whether the candidate's log ends before the leader's configuration entry. A longer log of an
 * older term lacks that entry too, but that counts only for a former member: a new server may hold
 * the joint entry of a leader that died, and has to stay up until the change is retried.
 */
function lacksConfiguration(s: CoreState, request: VoteRequest): boolean {
  const { index } = s.configurations.current;
  const last = request.candidateLastEntry;
  if (last === undefined) return index > 0;
  if (last.index < index) return true;
  return last.term < s.term && s.configurations.wasMember(request.candidateId);
}

/**
 * The candidate was removed from the group, and does not know it (spec: consensus 2.5, 4.5). It has
 * nothing that this leader lacks: else it might know of later members. Behind a snapshot that its
 * state machine has fetched, it may lack the configuration only.
 */
function leftGroup(s: CoreState, request: VoteRequest): boolean {
  const conf = s.configurations.current;
  const last = request.candidateLastEntry;
  const isKnown = last !== undefined && last.index <= s.commitIndex && s.log.contains(last);
  return (
    s.role === LEADER &&
    conf.old === undefined &&
    s.commitIndex >= conf.index &&
    !isCurrentVoter(conf, request.candidateId) &&
    !isListener(conf, request.candidateId) &&
    (isKnown || lacksConfiguration(s, request)) &&
    s.leader?.records.has(request.candidateId) !== true
  );
}
