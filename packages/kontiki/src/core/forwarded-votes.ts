import { RaftPeerRole } from '../protocol/peer.js';
import { compareLastEntries } from './last-entry.js';
import type { VoteReply, VoteRequest } from './messages.js';
import { isListener, isVoter } from './quorum.js';
import type { CoreState } from './state.js';

/**
 * Only the leader may report that a candidate was removed, because a follower may not know that it
 * was added again. But the candidate may not know the current leader. So a follower asks its leader
 * on the candidate's behalf, and replies afterwards (spec: I-15).
 */
export interface ForwardedVote {
  readonly requestId: number;
  readonly reply: VoteReply;
}

/** True when the request was forwarded, and the reply is deferred. */
export function forwardVote(
  s: CoreState,
  requestId: number,
  request: VoteRequest,
  reply: VoteReply,
): boolean {
  const { leaderId } = s;
  const conf = s.configurations.current;
  const { candidateId } = request;
  if (s.role === RaftPeerRole.LEADER || leaderId === undefined || leaderId === candidateId) {
    return false;
  }
  const isMember = isVoter(conf, candidateId) || isListener(conf, candidateId);
  if (isMember || conf.index > s.commitIndex) return false;
  // A candidate with a newer log may know a later configuration.
  if (compareLastEntries(s.log.lastEntry, request.candidateLastEntry) <= 0) return false;
  const electionId = s.nextElectionId++;
  s.forwardedVotes.set(electionId, { requestId, reply });
  // As a pre-vote it changes nothing at the leader.
  s.emit({
    kind: 'requestVote',
    to: leaderId,
    electionId,
    request: { ...request, preVote: true },
  });
  return true;
}

/** True when the reply belongs to a forwarded request. It is undefined when the call failed. */
export function replyForwarded(
  s: CoreState,
  electionId: number,
  leaderReply: VoteReply | undefined,
): boolean {
  const forwarded = s.forwardedVotes.get(electionId);
  if (forwarded === undefined) return false;
  s.forwardedVotes.delete(electionId);
  s.emit({ kind: 'electionEnded', electionId });
  const { requestId, reply } = forwarded;
  const shouldShutdown = leaderReply?.shouldShutdown === true;
  const refusal = 'not-a-member';
  s.emitWhenPersisted({
    kind: 'replyVote',
    requestId,
    reply: { ...reply, shouldShutdown },
    refusal,
  });
  return true;
}
