import type { RaftPeerId } from '../protocol/ids.js';
import { RaftPeerRole } from '../protocol/peer.js';
import { Ballot, type BallotResult } from './ballot.js';
import type { VoteReply, VoteRequest } from './messages.js';
import { otherVoters } from './quorum.js';
import type { CoreState, Election } from './state.js';
import { isPlausibleTerm } from './term-limit.js';

const LEFT = 'the leader says that this server left the group';

/**
 * Starts campaigning: a pre-vote round, then an election round, repeated on timeout (spec:
 * consensus 2.3).
 */
export function startElection(s: CoreState, forced: boolean): void {
  startRound(s, skipsPreVote(s, forced) ? 'election' : 'preVote', forced, forced);
}

/** Ends the current round; later replies are ignored. */
export function endElection(s: CoreState): void {
  for (const electionId of [s.rejectedElectionId, s.election?.id]) {
    if (electionId !== undefined) s.emit({ kind: 'electionEnded', electionId });
  }
  s.rejectedElectionId = undefined;
  s.election = undefined;
}

/** `reply` is undefined when the call failed. */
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
  const result = election.ballot.onReply(from, credible ? reply : undefined);
  if (result !== undefined) onResult(s, election, result);
}

/**
 * Only the leader reports a removal. If followers refuse faster in every round, its reply always
 * arrives after the round has ended, so it is still processed (spec: I-15).
 */
function onLateReply(s: CoreState, reply: VoteReply): void {
  if (!reply.shouldShutdown || s.leaderId !== undefined || s.lifeCycle !== 'running') return;
  endElection(s);
  s.timer = undefined;
  onShutdownReply(s);
}

/**
 * A server whose joint entry was lost with its leader never became a member, so it was not removed
 * either: it waits for the change to be retried.
 */
function onShutdownReply(s: CoreState): void {
  if (s.configurations.isJoining(s.selfId, s.commitIndex)) waitForLeader(s);
  else leaveGroup(s, LEFT);
}

/** The round timed out (spec: consensus 2.4 step 1). */
export function onElectionDeadline(s: CoreState): void {
  if (s.election !== undefined) onResult(s, s.election, s.election.ballot.expired());
}

/** The term and the vote are durable, so the requests may be sent (spec: A-2). */
export function onElectionMetadata(s: CoreState): void {
  const { election } = s;
  if (election?.awaiting === undefined || s.pendingMetadata !== undefined) return;
  send(s, election);
}

function skipsPreVote(s: CoreState, forced: boolean): boolean {
  return forced || !s.config.preVote;
}

function startRound(
  s: CoreState,
  phase: Election['phase'],
  forced: boolean,
  isTransferTarget = false,
): void {
  endElection(s);
  s.setLeader(undefined);
  const conf = s.configurations.current;
  // A voter of the old configuration alone keeps campaigning until the change is complete (spec:
  // H-17).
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
    isTransferTarget,
    ballot: new Ballot(conf, s.selfId, {
      term: s.term,
      lastEntry: s.log.lastEntry,
      emptyCommit: s.commitIndex < 0,
      // A transfer target that failed to take over has no veto.
      mayWin: (id) =>
        s.priorityCounts && s.transferBackoff.isOver(id, s.nowMs) && !s.advice.avoided.includes(id),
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
    onResult(s, election, passed);
    return;
  }
  election.deadlineMs = s.nowMs + s.drawTimeoutMs();
  const request: VoteRequest = {
    candidateId: s.selfId,
    candidateTerm: election.term,
    candidateLastEntry: s.log.lastEntry,
    preVote: election.phase === 'preVote',
    ...(election.isTransferTarget && s.config.leaderLeaseEnabled ? { isTransferTarget: true } : {}),
    ...(s.isConfigurationStale ? { configurationIndex: s.configurations.current.index } : {}),
  };
  for (const { id } of otherVoters(s.configurations.current, s.selfId)) {
    s.emit({ kind: 'requestVote', to: id, electionId: election.id, request });
  }
}

function onResult(s: CoreState, election: Election, result: BallotResult): void {
  if (s.role !== RaftPeerRole.CANDIDATE || s.election !== election) return;
  if (s.term !== election.term) return;
  s.silentRounds = election.ballot.isHeard ? 0 : s.silentRounds + 1;
  if (result.kind === 'rejected') s.election = undefined;
  else endElection(s);
  switch (result.kind) {
    case 'passed':
      if (election.phase === 'preVote') startRound(s, 'election', election.forced);
      else s.roles.becomeLeader();
      return;
    case 'timeout':
      if (s.electionsPaused) s.roles.stepToFollower(s.term);
      // TimeoutNow covers one round; a partly partitioned server would otherwise keep deposing
      // leaders.
      else startRound(s, skipsPreVote(s, false) ? 'election' : 'preVote', false);
      return;
    case 'shutdown':
      onShutdownReply(s);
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
 * The leader fell silent while staging this server, which is either about to join or was removed.
 * It waits like a new server (spec: consensus 1.3).
 */
function waitForLeader(s: CoreState): void {
  s.lifeCycle = 'starting';
  s.roles.stepToFollower(s.term);
}

/** The server stays without a timer until the driver closes the division (spec: consensus 2.3). */
function leaveGroup(s: CoreState, reason: string): void {
  s.emit({ kind: 'closeDivision', reason });
}
