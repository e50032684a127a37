import { AppendResult } from '../proto/wire/types.js';
import type { RaftPeerId } from '../protocol/ids.js';
import { INVALID_INDEX } from '../protocol/term-index.js';
import { countError } from './back-off.js';
import { updateCommit } from './commit.js';
import { noteReply } from './commit-push.js';
import type { AppendReplyReceived } from './messages.js';
import {
  nextAfterError,
  nextAfterInconsistency,
  type PendingAppend,
  type Progress,
} from './progress.js';
import { confirmReads, repeatConfirmation } from './read-index.js';
import { checkStaging } from './staging.js';
import type { CoreState } from './state.js';
import { isPlausibleTerm } from './term-limit.js';
import { tryHandOver, tryTransfer } from './transfer.js';
import type { RaftEngine } from './types.js';

/** A reply to an append request (spec: consensus 3.8). */
export function onAppendReply(
  s: CoreState,
  peerId: RaftPeerId,
  epoch: number,
  reply: AppendReplyReceived,
): void {
  const record = s.leader?.recordOf(peerId, epoch);
  if (record === undefined) return;
  const request = record.takePending(reply.callId, reply.isHeartbeat);
  record.lastResponseMs = s.nowMs;
  if (reply.result === AppendResult.SUCCESS) {
    record.appliedIndex = reply.appliedIndex;
    record.receivedIndex = reply.nextIndex - 1;
    onSuccess(s, record, reply);
  } else if (reply.result === AppendResult.NOT_LEADER) {
    if (onNotLeader(s, record, reply)) return;
  } else if (reply.result === AppendResult.INCONSISTENCY) {
    onInconsistency(s, record, reply, request);
  } else {
    return;
  }
  noteCommit(s, record, reply);
  // A NOT_LEADER reply confirms no read.
  const { leader } = s;
  if (leader === undefined) return;
  if (!record.caughtUp) checkStaging(s);
  else if (s.transfer?.target === peerId) tryTransfer(s);
  tryHandOver(s, leader);
  if (request !== undefined && reply.result !== AppendResult.NOT_LEADER) {
    // Replies of two streams may overtake each other.
    record.lastRespondedSendMs = Math.max(record.lastRespondedSendMs, request.sentMs);
    confirmReads(s, leader, record, request.readSequence);
  }
  noteReply(s, leader, record);
  s.wake(record);
}

/**
 * A heartbeat proves no more than its previous entry, so its reply never raises the match index
 * (spec: I-11, RATIS-2605).
 */
function onSuccess(s: CoreState, record: Progress, reply: AppendReplyReceived): void {
  record.errors = 0;
  if (reply.isHeartbeat) return;
  record.state = 'replicate';
  const { matchIndex } = reply;
  // A follower cannot acknowledge more than this appender sent.
  if (matchIndex <= record.matchIndex || matchIndex > record.sentIndex) return;
  record.matched(matchIndex);
  if (record.caughtUp) updateCommit(s);
}

/**
 * A follower holds durably what it knows to be committed, and so does every later leader; up to
 * this leader's commit index that counts as a match. Otherwise a follower whose reply was lost, and
 * which refuses the same entries again, would stay unmatched until the next write: in an idle group
 * a new member would never catch up, and watches on all servers would wait forever.
 */
function noteCommit(s: CoreState, record: Progress, reply: AppendReplyReceived): void {
  // After NOT_LEADER the leadership may be lost, and the peer's log may differ anywhere.
  if (s.leader === undefined || reply.result === AppendResult.NOT_LEADER) return;
  const { followerCommit } = reply;
  if (followerCommit > record.commitIndex) record.commitIndex = followerCommit;
  const held = Math.min(followerCommit, s.commitIndex);
  if (held <= record.matchIndex || !(record.caughtUp || record.snapshotAttempted)) return;
  record.matched(held);
  if (record.caughtUp) updateCommit(s);
}

/**
 * True when the leader stepped down (spec: consensus 2.7, 3.8). The term of a staged peer counts
 * too: a removed member that kept campaigning and is added again follows no leader of a lower term,
 * so the change would never end.
 */
function onNotLeader(s: CoreState, record: Progress, reply: AppendReplyReceived): boolean {
  if (reply.term > s.term && isPlausibleTerm(s, reply.term)) {
    s.roles.stepToFollower(reply.term, { reason: 'HIGHER_TERM' });
    return true;
  }
  countError(s, record);
  record.rewind();
  return false;
}

function onInconsistency(
  s: CoreState,
  record: Progress,
  reply: AppendReplyReceived,
  request: PendingAppend | undefined,
): void {
  // Requests that were in flight behind an inconsistent one fail too, and add no information.
  if (request === undefined) return;
  const failedFrom = reply.isHeartbeat ? -1 : request.from;
  record.inflight.length = 0;
  record.state = 'probe';
  if (request.from === record.matchIndex + 1) record.lost(reply.nextIndex);
  const next = nextAfterInconsistency(failedFrom, reply.nextIndex, record.matchIndex);
  record.resumeAt(Math.min(Math.max(next, 0), s.log.nextIndex));
  // Moving back is progress, and a log can be long, so only a reply without progress causes a
  // pause. Heartbeats continue, because the follower is alive and may only be busy.
  const isAskedAgain = !reply.isHeartbeat && reply.nextIndex === request.from;
  if (record.nextIndex < request.from && !isAskedAgain) return;
  record.entriesAfterMs = s.nowMs + s.config.rpcTimeoutMinMs / 4;
}

/**
 * An appender's stream ended. Everything in flight is lost, whichever request the peer named, and
 * so are the replies to expired requests. After a clean end, sending restarts at the match index
 * (spec: consensus 3.8.2).
 */
export function onAppendStreamEnded(
  s: CoreState,
  peerId: RaftPeerId,
  epoch: number,
  failed: Parameters<RaftEngine['onAppendStreamEnded']>[2],
  clean: boolean,
): void {
  const record = s.leader?.recordOf(peerId, epoch);
  if (record === undefined) return;
  const { nextIndex, matchIndex } = record;
  if (failed?.isHeartbeat === false) {
    const refused = record.takePending(failed.callId, false);
    // It may have lost the snapshot, and would refuse every entry after it.
    if (refused?.from === record.snapshotIndex + 1) record.snapshotIndex = INVALID_INDEX;
  }
  record.rewind();
  if (clean) {
    record.errors = 0;
    record.resumeAt(nextAfterError(nextIndex, matchIndex + 1, matchIndex));
  } else {
    countError(s, record);
  }
  repeatConfirmation(s, record);
  s.wake(record);
}

/** Reads and the commit index would otherwise wait until those heartbeats have expired. */
export function onHeartbeatsDropped(s: CoreState, peerId: RaftPeerId, epoch: number): void {
  const record = s.leader?.recordOf(peerId, epoch);
  if (record === undefined) return;
  record.pendingHeartbeats.length = 0;
  repeatConfirmation(s, record);
}
