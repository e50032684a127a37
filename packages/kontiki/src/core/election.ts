import type { RaftPeerId } from '../protocol/ids.js';
import { RaftPeerRole } from '../protocol/peer.js';
import { Ballot, type BallotResult } from './ballot.js';
import type { VoteReply, VoteRequest } from './messages.js';
import { otherVoters } from './quorum.js';
import type { CoreState, Election } from './state.js';
import { isPlausibleTerm } from './term-limit.js';

const LEFT = 'the leader says that this server left the group';

/** A candidate's rounds: pre-vote, then election, until one ends it (spec: consensus 2.3). */
export function startElection(s: CoreState, forced: boolean): void {
  ask(s, skipsPreVote(s, forced) ? 'election' : 'preVote', forced, forced);
}

/** Ends the current round; answers that still come are ignored. */
export function endElection(s: CoreState): void {
  for (const electionId of [s.rejectedElectionId, s.election?.id]) {
    if (electionId !== undefined) s.emit({ kind: 'electionEnded', electionId });
  }
  s.rejectedElectionId = undefined;
  s.election = undefined;
}

/** `reply` undefined: the call failed. */
export function onVoteReply(
  s: CoreState,
  electionId: number,
  from: RaftPeerId,
  reply: VoteReply | undefined,
): void {
  const { election } = s;
  const credible = reply !== undefined && isPlausibleTerm(s, reply.term);
  if (electionId === s.rejectedElectionId && credible) onLateReply(s, reply);
  if (election?.id !== electionId || election.awaiting !== undefined) return;
  const result = election.ballot.answer(from, credible ? reply : undefined);
  if (result !== undefined) act(s, election, result);
}

/**
 * Only the leader tells a server that it left the group. Where others refuse faster, round by
 * round, it would never hear that (spec: I-15).
 */
function onLateReply(s: CoreState, reply: VoteReply): void {
  if (!reply.shouldShutdown || s.leaderId !== undefined || s.lifeCycle !== 'running') return;
  endElection(s);
  s.timer = undefined;
  onToldToShutDown(s);
}

/**
 * A server whose joint entry was lost with its leader never became a member, so it was not removed
 * either: it waits for the change to be retried.
 */
function onToldToShutDown(s: CoreState): void {
  if (s.configurations.isJoining(s.selfId, s.commitIndex)) waitForLeader(s);
  else leaveGroup(s, LEFT);
}

/** The round's time is over (spec: consensus 2.4 step 1). */
export function onElectionDeadline(s: CoreState): void {
  if (s.election !== undefined) act(s, s.election, s.election.ballot.expired());
}

/** Own term and vote are durable: now the requests may leave (spec: A-2). */
export function onElectionMetadata(s: CoreState): void {
  const { election } = s;
  if (election?.awaiting === undefined || s.pendingMetadata !== undefined) return;
  send(s, election);
}

function skipsPreVote(s: CoreState, forced: boolean): boolean {
  return forced || !s.config.preVote;
}

function ask(s: CoreState, phase: Election['phase'], forced: boolean, invited = false): void {
  endElection(s);
  s.setLeader(undefined);
  const conf = s.configurations.current;
  // A server that only the old side names goes on asking until the change is complete (spec: H-17).
  if (!s.configurations.hasVote(s.selfId, s.commitIndex)) {
    if (s.isStaged) waitForLeader(s);
    else leaveGroup(s, `${s.selfId} is not a voter of its configuration`);
    return;
  }
  if (phase === 'election') {
    s.raiseTerm(s.term + 1);
    s.voteFor(s.selfId);
  }
  const election: Election = {
    id: s.nextElectionId++,
    phase,
    term: s.term,
    forced,
    invited,
    ballot: new Ballot(conf, s.selfId, {
      term: s.term,
      lastEntry: s.log.lastEntry,
      emptyCommit: s.commitIndex < 0,
      // Who was asked to take over, and did not, need not be waited for.
      mayWin: (id) => s.priorityCounts && s.transferBackoff.isOver(id, s.nowMs),
    }),
    awaiting: s.pendingMetadata,
    deadlineMs: Number.POSITIVE_INFINITY,
  };
  s.election = election;
  if (election.awaiting === undefined) send(s, election);
}

function send(s: CoreState, election: Election): void {
  election.awaiting = undefined;
  const passed = election.ballot.initial();
  if (passed !== undefined) {
    act(s, election, passed);
    return;
  }
  election.deadlineMs = s.nowMs + s.drawTimeoutMs();
  const request: VoteRequest = {
    candidateId: s.selfId,
    candidateTerm: election.term,
    candidateLastEntry: s.log.lastEntry,
    preVote: election.phase === 'preVote',
    ...(election.invited && s.config.leaderLeaseEnabled ? { invited: true } : {}),
    ...(s.isConfigurationStale ? { configurationIndex: s.configurations.current.index } : {}),
  };
  for (const { id } of otherVoters(s.configurations.current, s.selfId)) {
    s.emit({ kind: 'requestVote', to: id, electionId: election.id, request });
  }
}

function act(s: CoreState, election: Election, result: BallotResult): void {
  if (s.role !== RaftPeerRole.CANDIDATE || s.election !== election) return;
  if (s.term !== election.term) return;
  s.silentRounds = election.ballot.isHeard ? 0 : s.silentRounds + 1;
  if (result.kind === 'rejected') s.election = undefined;
  else endElection(s);
  switch (result.kind) {
    case 'passed':
      if (election.phase === 'preVote') ask(s, 'election', election.forced);
      else s.roles.becomeLeader();
      return;
    case 'timeout':
      if (s.electionsPaused) s.roles.stepToFollower(s.term);
      // The invitation was for one round: who is partly cut off would depose leader after leader.
      else ask(s, skipsPreVote(s, false) ? 'election' : 'preVote', false);
      return;
    case 'shutdown':
      onToldToShutDown(s);
      return;
    case 'rejected':
      s.roles.stepToFollower(Math.max(s.term, result.term));
      s.rejectedElectionId = election.id;
      return;
    case 'newTerm':
      s.roles.stepToFollower(Math.max(s.term, result.term));
      return;
  }
}

/**
 * A leader was bringing this server up when it fell silent: the server is about to become a member,
 * or was. It waits as one that is new (spec: consensus 1.3).
 */
function waitForLeader(s: CoreState): void {
  s.lifeCycle = 'starting';
  s.roles.stepToFollower(s.term);
}

/** Stays without a timer until the driver closes the division (spec: consensus 2.3). */
function leaveGroup(s: CoreState, reason: string): void {
  s.emit({ kind: 'closeDivision', reason });
}
