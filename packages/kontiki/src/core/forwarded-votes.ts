import { RaftPeerRole } from '../protocol/peer.js';
import { compareLastEntries } from './last-entry.js';
import type { VoteReply, VoteRequest } from './messages.js';
import { isListener, isVoter } from './quorum.js';
import type { CoreState } from './state.js';

/**
 * A candidate that was removed hears so from the leader only, since others may not know yet that it
 * came back. But it may know nobody who leads now. So whoever follows a leader asks that leader on
 * the candidate's behalf, and answers when it knows (spec: I-15).
 */
export interface ForwardedVote {
  readonly requestId: number;
  readonly reply: VoteReply;
}

/** True when the leader is asked, and the candidate has to wait. */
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
  // It may know members that are not known here.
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

/** True when the answer was one for somebody else; `reply` undefined: the call failed. */
export function answerForwarded(
  s: CoreState,
  electionId: number,
  answer: VoteReply | undefined,
): boolean {
  const forwarded = s.forwardedVotes.get(electionId);
  if (forwarded === undefined) return false;
  s.forwardedVotes.delete(electionId);
  s.emit({ kind: 'electionEnded', electionId });
  const { requestId, reply } = forwarded;
  const shouldShutdown = answer?.shouldShutdown === true;
  s.emitWhenPersisted({ kind: 'replyVote', requestId, reply: { ...reply, shouldShutdown } });
  return true;
}
