import { toError } from '../../../common/errors.js';
import { IdTable } from '../../../common/id-table.js';
import { type Loan, loanOf } from '../../../common/loans.js';
import { decodeAppendEntriesRequest, encodeAppendEntriesReply } from '../../../proto/wire/index.js';
import {
  type AppendEntriesReplyMessage,
  type AppendEntriesRequestMessage,
  AppendResult,
} from '../../../proto/wire/types.js';
import { IllegalStateException } from '../../../protocol/exceptions.js';
import { type CallId, RaftGroupId } from '../../../protocol/ids.js';
import { OK_STATUS, type ServerStream, type StreamListener } from '../../transport.js';
import { checkAddressee } from './addressee.js';
import type { AppendSink, RaftServerHandler } from './handler.js';
import { type Admission, admit, type RequestCheck } from './identity-check.js';
import { LentMessages } from './lent-messages.js';
import { decodeOrReport } from './malformed.js';
import { statusOfError } from './status.js';

/** The maximum number of group ids that a stream caches. */
const GROUPS_KEPT = 10_000;

function admissionOf(request: AppendEntriesRequestMessage): Admission {
  const { previousTerm: term, previousIndex: index } = request;
  return {
    from: request.requestorId,
    claim: request.identity,
    leaderTerm: request.leaderTerm,
    position: term === undefined || index === undefined ? undefined : { term, index },
    lastEntry: request.entries.at(-1),
    commitIndex: request.leaderCommit,
    startsLog: request.entries[0]?.index === 0,
  };
}

/** It reveals neither the term nor the log of this server. */
function refusalOf(
  request: AppendEntriesRequestMessage,
  replyId: string,
  identity: Uint8Array,
): AppendEntriesReplyMessage {
  const { requestorId, raftGroupId, callId, leaderTerm, entries } = request;
  return {
    ...{ requestorId, replyId, raftGroupId, callId, identity },
    success: false,
    result: AppendResult.NOT_LEADER,
    term: leaderTerm,
    nextIndex: 0,
    followerCommit: -1,
    matchIndex: -1,
    isHeartbeat: entries.length === 0,
  };
}

/** One append request, and later its reply. */
class Slot implements AppendSink {
  readonly isHeartbeat: boolean;
  reply: AppendEntriesReplyMessage | undefined;
  readonly #callId: CallId;
  readonly #check: RequestCheck | undefined;
  readonly #stream: AppendEntriesStream;
  #loan: Loan | undefined;

  constructor(
    stream: AppendEntriesStream,
    request: AppendEntriesRequestMessage,
    check: RequestCheck | undefined,
    loan: Loan | undefined,
  ) {
    this.#loan = loan;
    this.#check = check;
    this.#stream = stream;
    this.#callId = request.callId;
    this.isHeartbeat = request.entries.length === 0;
  }

  onReply(reply: AppendEntriesReplyMessage): void {
    if (this.#check !== undefined) reply.identity ??= this.#check.claimFor(reply.requestorId);
    this.reply = reply;
    this.#stream.replied(this);
    this.#release();
  }

  onFailure(error: Error): void {
    this.#stream.fail(error, this.#callId, this.isHeartbeat);
    this.#release();
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  #release(): void {
    this.#loan?.release();
    this.#loan = undefined;
  }
}

/**
 * The follower's side of an append stream (spec: wire-grpc 7.3.1). Replies to requests with entries
 * are sent in arrival order, and replies to heartbeats as soon as they are ready.
 */
export class AppendEntriesStream implements StreamListener {
  readonly #stream: ServerStream;
  readonly #handler: RaftServerHandler;
  /** Requests with entries whose replies have not been sent. */
  readonly #slots: Slot[] = [];
  #heartbeats = 0;
  readonly #groups = new IdTable<RaftGroupId>();
  readonly #lent: LentMessages;
  #halfClosed = false;
  /** True if the stream takes no more entries, and is completed after its last reply. */
  #isMoving = false;
  #isOver = false;
  /** True while the log applies back-pressure. */
  #isHeld = false;
  /** True while the peer is not reading the replies. */
  #isFull = false;

  constructor(stream: ServerStream, handler: RaftServerHandler) {
    this.#stream = stream;
    this.#handler = handler;
    this.#lent = new LentMessages(stream, handler);
  }

  onMessage(message: Uint8Array): void {
    if (this.#isOver) return;
    let request: AppendEntriesRequestMessage;
    let groupId: RaftGroupId;
    try {
      ({ request, groupId } = decodeOrReport(this.#handler, this.#stream, message, this.#decode));
      checkAddressee(this.#handler, request);
      request = this.#lent.ofLeader(message, request, groupId);
    } catch (error) {
      this.#end(toError(error));
      return;
    }
    if (this.#isMoving && request.entries.length > 0) {
      loanOf(message)?.release();
      return;
    }
    const check = this.#handler.identityCheckOf?.(groupId);
    const slot = new Slot(this, request, check, loanOf(message));
    if (slot.isHeartbeat) this.#heartbeats++;
    else this.#slots.push(slot);
    admit(check, admissionOf(request), {
      proceed: () => this.#handler.appendEntries(groupId, request, slot),
      refuse: (claim) => slot.onReply(refusalOf(request, this.#handler.id, claim)),
      onFailure: (error) => slot.onFailure(error),
    });
  }

  onHalfClose(): void {
    this.#halfClosed = true;
    this.#finishIfDone();
  }

  /**
   * The leader is one that keeps its stream after a GOAWAY, such as Ratis'. When the stream is
   * completed, the leader sends the unanswered entries again on a new one (spec: wire-grpc 7.3.4).
   */
  onMoveRequested(): void {
    this.#isMoving = true;
    this.#finishIfDone();
  }

  onEnd(): void {
    this.#isOver = true;
    this.#slots.length = 0;
  }

  replied(slot: Slot): void {
    if (this.#isOver) return;
    if (slot.isHeartbeat) {
      this.#heartbeats--;
      this.#send(slot);
    } else {
      let sent = 0;
      for (; this.#slots[sent]?.reply !== undefined; sent++) this.#send(this.#slots[sent]);
      if (sent > 0) this.#slots.splice(0, sent);
    }
    this.#finishIfDone();
  }

  /**
   * Ends the stream once, naming the failed request (spec: wire-grpc 4.1). A heartbeat on a stream
   * that several groups share only gets no reply, as in Ratis, so that the other groups continue.
   */
  fail(error: Error, callId: CallId, heartbeat: boolean): void {
    if (this.#isOver) return;
    if (heartbeat && this.#groups.size > 1) {
      this.#heartbeats--;
      this.#finishIfDone();
      return;
    }
    this.onEnd();
    this.#stream.end(statusOfError(error, { callId, heartbeat }));
  }

  pause(): void {
    this.#isHeld = true;
    if (!this.#isOver) this.#stream.pause();
  }

  resume(): void {
    this.#isHeld = false;
    this.#resumeIfFree();
  }

  onDrain(): void {
    this.#isFull = false;
    this.#resumeIfFree();
  }

  #resumeIfFree(): void {
    if (!this.#isHeld && !this.#isFull && !this.#isOver) this.#stream.resume();
  }

  #end(error: Error): void {
    this.onEnd();
    this.#stream.end(statusOfError(error));
  }

  #send(slot: Slot | undefined): void {
    if (slot?.reply === undefined) return;
    if (this.#stream.send(encodeAppendEntriesReply(slot.reply)) || this.#isFull) return;
    this.#isFull = true;
    this.#stream.pause();
  }

  /** Also throws if the request names no sender, or has an invalid group id. */
  readonly #decode = (
    message: Uint8Array,
  ): { request: AppendEntriesRequestMessage; groupId: RaftGroupId } => {
    const request = decodeAppendEntriesRequest(message);
    if (request.requestorId === '') throw new IllegalStateException('requestorId is empty');
    return { request, groupId: this.#groupOf(request.raftGroupId) };
  };

  #groupOf(bytes: Uint8Array): RaftGroupId {
    const known = this.#groups.get(bytes);
    if (known !== undefined) return known;
    // No real peer has this many groups; a peer that names them must not exhaust the memory.
    if (this.#groups.size >= GROUPS_KEPT) this.#groups.clear();
    const groupId = RaftGroupId.of(bytes);
    this.#groups.set(groupId.bytes, groupId);
    return groupId;
  }

  #finishIfDone(): void {
    const open = this.#slots.length + this.#heartbeats;
    if (!(this.#halfClosed || this.#isMoving) || open > 0 || this.#isOver) return;
    this.onEnd();
    this.#stream.end(OK_STATUS);
  }
}
