import { Deque } from '../../../common/deque.js';
import { toError } from '../../../common/errors.js';
import { type Loan, loanOf } from '../../../common/loans.js';
import { clientRequestFromWire } from '../../../proto/convert/index.js';
import { decodeClientRequest } from '../../../proto/wire/index.js';
import {
  AlreadyClosedException,
  GroupMismatchException,
  IllegalArgumentException,
  LeaderNotReadyException,
  LeaderSteppingDownException,
  NotLeaderException,
  ResourceUnavailableException,
} from '../../../protocol/exceptions.js';
import type { RaftGroupId } from '../../../protocol/ids.js';
import type { RaftClientReply, RaftClientRequest } from '../../../protocol/requests.js';
import { OK_STATUS, type ServerStream, type StreamListener } from '../../transport.js';
import { OpenMessages } from '../open-messages.js';
import { lastingReply, type RaftServerHandler, type ReplySink } from './handler.js';
import { LentMessages } from './lent-messages.js';
import { ReadLimiter } from './read-limiter.js';
import type { ReplyEncoder } from './reply-encoder.js';
import { statusOfError } from './status.js';

/**
 * The maximum number of requests in one stream. A client that exceeds it violates the window rules.
 */
const HELD_MAX = 65_536;
/**
 * The maximum bytes of requests that wait for a predecessor, across all streams of a server: enough
 * for a few of the largest messages.
 */
const WAITING_MAX_BYTES = 256 * 1024 * 1024;

/** After these exceptions the client resends the request and all later ones. */
const RETRIED_BY_CLIENT = [
  NotLeaderException,
  LeaderNotReadyException,
  LeaderSteppingDownException,
] as const;

/** State shared by the ordered streams of a server. */
export interface OrderedStreams {
  /** Bytes of the requests that are held and were not submitted. */
  waitingBytes: number;
  ended(stream: OrderedStream): void;
}

/**
 * The position of one submitted request, and later its reply. Does not hold the request, because
 * the slot may outlive the stream.
 */
class Slot implements ReplySink {
  readonly isQuery: boolean;
  reply: RaftClientReply | undefined;
  readonly #stream: OrderedStream;
  #loan: Loan | undefined;

  constructor(stream: OrderedStream, isQuery: boolean, loan: Loan | undefined) {
    this.#loan = loan;
    this.#stream = stream;
    this.isQuery = isQuery;
  }

  get isAbandoned(): boolean {
    return this.#stream.isRefusing;
  }

  get isOver(): boolean {
    return this.#stream.isOver;
  }

  onReply(reply: RaftClientReply): void {
    this.reply = this.#stream.isNext(this) ? reply : lastingReply(reply);
    this.#stream.replied(reply);
    this.#release();
  }

  onFailure(error: Error): void {
    this.#stream.fail(error);
    this.#release();
  }

  #release(): void {
    this.#loan?.release();
    this.#loan = undefined;
  }
}

/**
 * The server side of an ordered client stream (spec: wire-grpc 5.3). Requests are submitted in
 * sequence number order and their replies are sent in that order, although their execution may
 * overlap.
 */
export class OrderedStream implements StreamListener {
  readonly #stream: ServerStream;
  readonly #handler: RaftServerHandler;
  readonly #encoder: ReplyEncoder;
  readonly #all: OrderedStreams;
  /** Submitted requests whose replies have not been sent, in order. */
  readonly #slots = new Deque<Slot>();
  /** Requests that were not submitted, by sequence number. They may come in any order. */
  readonly #waiting = new Map<number, RaftClientRequest>();
  readonly #readLimiter = new ReadLimiter();
  readonly #lent: LentMessages;
  #processing = false;
  #paused = false;
  #groupId: RaftGroupId | undefined;
  #next: number | undefined;
  /** This stream's part of the shared `waitingBytes`. */
  #waitingBytes = 0;
  #halfClosed = false;
  /** True after a request was rejected for a retry: no later request may be executed. */
  #isRefusing = false;
  readonly #openMessages = new OpenMessages();
  #isMoveRequested = false;
  #isOver = false;

  constructor(
    stream: ServerStream,
    handler: RaftServerHandler,
    encoder: ReplyEncoder,
    all: OrderedStreams,
  ) {
    this.#stream = stream;
    this.#handler = handler;
    this.#encoder = encoder;
    this.#all = all;
    this.#lent = new LentMessages(stream, handler);
  }

  /** True if submitted requests that have not been executed yet must no longer be. */
  get isRefusing(): boolean {
    return this.#isRefusing;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** The group of the first request; undefined until it arrives. */
  get groupId(): RaftGroupId | undefined {
    return this.#groupId;
  }

  onMessage(message: Uint8Array): void {
    if (this.#isOver || this.#isRefusing) return;
    try {
      const request = clientRequestFromWire(decodeClientRequest(message));
      this.#take(this.#lent.ofClient(message, request));
    } catch (error) {
      this.fail(toError(error));
    }
  }

  onHalfClose(): void {
    if (this.#isOver) return;
    this.#halfClosed = true;
    for (const request of this.#takeUnreachable()) this.#send(this.#closedReply(request));
    this.#finishIfDone();
  }

  /**
   * The client is one that keeps its stream after a GOAWAY, such as Ratis'. The submitted requests
   * get their replies, no further one is submitted, and then the stream is completed. The client
   * sends the other requests again on a new connection, in their order (spec: wire-grpc 5.6).
   */
  onMoveRequested(): void {
    this.#isMoveRequested = true;
    this.#finishIfDone();
  }

  onDrain(): void {
    this.#readLimiter.isFull = false;
    if (!this.#isOver) this.#process();
  }

  /** The client is gone. */
  onEnd(): void {
    this.#over();
  }

  /** Completes the stream after the leader stepped down; the client continues elsewhere. */
  complete(): void {
    if (this.#isOver) return;
    this.#isRefusing = true;
    this.#over();
    this.#stream.end(OK_STATUS);
  }

  /** Ends the stream for a failure that no reply can carry. Requests already in the log proceed. */
  fail(error: Error): void {
    if (this.#isOver) return;
    this.#isRefusing = true;
    this.#over();
    this.#stream.end(statusOfError(error));
  }

  /** Whether the replies of all earlier slots have been sent. */
  isNext(slot: Slot): boolean {
    return this.#slots.at(0) === slot;
  }

  /** Sends the replies that are due. */
  replied(newest: RaftClientReply): void {
    if (this.#isOver) return;
    const { exception } = newest;
    if (exception !== undefined && RETRIED_BY_CLIENT.some((type) => exception instanceof type)) {
      this.#refuseRest();
    }
    for (;;) {
      const slot = this.#slots.at(0);
      if (slot?.reply === undefined) break;
      this.#slots.shift();
      this.#send(slot.reply);
      if (slot.isQuery) this.#readLimiter.leave(slot.reply);
    }
    this.#process();
    this.#finishIfDone();
  }

  #take(request: RaftClientRequest): void {
    const window = request.slidingWindowEntry;
    if (window === undefined) {
      throw new IllegalArgumentException('an ordered request needs a slidingWindowEntry');
    }
    this.#groupId ??= request.groupId;
    if (!this.#groupId.equals(request.groupId)) {
      const text = `the request is for ${request.groupId}, but the stream for ${this.#groupId}`;
      throw new GroupMismatchException(text);
    }
    if (this.#slots.length + this.#waiting.size >= HELD_MAX) {
      throw new ResourceUnavailableException('too many requests wait in one ordered stream');
    }
    const { seqNum, isFirst } = window;
    if (this.#next === undefined && (isFirst || seqNum === 0)) this.#next = seqNum;
    if (this.#canSubmitNow(seqNum, request)) {
      this.#processing = true;
      this.#submit(seqNum, request);
      this.#processing = false;
    } else this.#insert(seqNum, request);
    this.#process();
    if (this.#waitingBytes > 0 && this.#all.waitingBytes > WAITING_MAX_BYTES) {
      throw new ResourceUnavailableException('too much data waits for missing requests');
    }
  }

  /** The fast path: most requests arrive in order and there is capacity for them. */
  #canSubmitNow(seqNum: number, request: RaftClientRequest): boolean {
    if (seqNum !== this.#next || this.#waiting.size > 0 || this.#processing) return false;
    if (this.#mustMove) return false;
    return !this.#isOver && !this.#isRefusing && this.#readLimiter.admits(request);
  }

  /** A repeated sequence number is a retry, which can only mark where the window starts. */
  #insert(seqNum: number, request: RaftClientRequest): void {
    if (this.#next !== undefined && seqNum < this.#next) return;
    if (this.#waiting.has(seqNum)) return;
    this.#waiting.set(seqNum, request);
    this.#countWaiting(request.message.length);
  }

  #process(): void {
    // A reply may arrive synchronously while its request is being submitted.
    if (this.#processing) return;
    this.#processing = true;
    const hasCapacity = this.#submitHeld();
    this.#processing = false;
    if (this.#isOver) return;
    if (!hasCapacity || this.#readLimiter.isFull) this.#pause();
    else if (this.#paused) {
      this.#paused = false;
      this.#stream.resume();
    }
  }

  /** Submits the requests that are due. Returns false if the next one has to wait for capacity. */
  #submitHeld(): boolean {
    if (this.#waiting.size === 0) return true;
    while (this.#next !== undefined && !this.#isOver && !this.#isRefusing) {
      const request = this.#waiting.get(this.#next);
      if (request === undefined) return true;
      if (this.#mustMove || !this.#readLimiter.admits(request)) return false;
      this.#waiting.delete(this.#next);
      this.#countWaiting(-request.message.length);
      this.#submit(this.#next, request);
    }
    return true;
  }

  get #mustMove(): boolean {
    return this.#isMoveRequested && this.#openMessages.isEmpty;
  }

  #submit(seqNum: number, request: RaftClientRequest): void {
    this.#openMessages.track(request.type);
    this.#next = seqNum + 1;
    const slot = new Slot(this, this.#readLimiter.enter(request), loanOf(request.message));
    this.#slots.push(slot);
    this.#handler.submitClientRequest(request, slot);
  }

  #countWaiting(addedBytes: number): void {
    this.#waitingBytes += addedBytes;
    this.#all.waitingBytes += addedBytes;
  }

  #pause(): void {
    if (this.#paused) return;
    this.#paused = true;
    this.#stream.pause();
  }

  /**
   * The client retries the rejected request and all later ones on another stream. If one of the
   * later ones were executed here, because this server has meanwhile become a ready leader, it
   * would overtake. The stream therefore accepts nothing more and completes after the pending
   * replies, as on a loss of leadership.
   */
  #refuseRest(): void {
    if (this.#isRefusing) return;
    this.#isRefusing = true;
    this.#waiting.clear();
  }

  /**
   * Removes and returns, in order, the requests that wait for a missing predecessor and not just
   * for capacity.
   */
  #takeUnreachable(): RaftClientRequest[] {
    const due = new Set<number>();
    for (let seqNum = this.#next; seqNum !== undefined && this.#waiting.has(seqNum); seqNum++) {
      due.add(seqNum);
    }
    const unreachable = [...this.#waiting].filter(([seqNum]) => !due.has(seqNum));
    for (const [seqNum] of unreachable) this.#waiting.delete(seqNum);
    return unreachable.sort(([a], [b]) => a - b).map(([, request]) => request);
  }

  #send(reply: RaftClientReply): void {
    if (this.#stream.send(this.#encoder.encode(reply))) return;
    this.#readLimiter.isFull = true;
    this.#pause();
  }

  #closedReply(request: RaftClientRequest): RaftClientReply {
    return {
      clientId: request.clientId,
      serverId: request.serverId,
      groupId: request.groupId,
      callId: request.callId,
      success: false,
      message: undefined,
      exception: new AlreadyClosedException(`${this.#handler.id}: the ordered stream is closed`),
      logIndex: 0,
      commitInfos: [],
    };
  }

  #finishIfDone(): void {
    if (this.#mustMove && this.#slots.length === 0) this.complete();
    if (this.#slots.length > 0 || this.#waiting.size > 0 || this.#isOver) return;
    if (!this.#halfClosed && !this.#isRefusing) return;
    this.#over();
    this.#stream.end(OK_STATUS);
  }

  #over(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#slots.takeFrom(0);
    for (const { message } of this.#waiting.values()) loanOf(message)?.release();
    this.#waiting.clear();
    this.#countWaiting(-this.#waitingBytes);
    this.#all.ended(this);
  }
}
