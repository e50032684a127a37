import { Deque } from '../../../common/deque.js';
import { toError } from '../../../common/errors.js';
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
import { lastingReply, type RaftServerHandler, type ReplySink } from './handler.js';
import { ReadLimiter } from './read-limiter.js';
import type { ReplyEncoder } from './reply-encoder.js';
import { statusOfError } from './status.js';

/**
 * Requests that one stream may hold: beyond it the client does not keep the rules of the window.
 */
const HELD_MAX = 65_536;
/**
 * Bytes of requests that wait for one before them, in all streams of a server: room for a few of
 * the largest messages.
 */
const WAITING_MAX_BYTES = 256 * 1024 * 1024;

/** The client sends a request again after these, with all that came after it. */
const SENT_BACK = [
  NotLeaderException,
  LeaderNotReadyException,
  LeaderSteppingDownException,
] as const;

/** What the ordered streams of a server share. */
export interface OrderedStreams {
  /** Bytes of the requests that are held and were not submitted. */
  waitingBytes: number;
  ended(stream: OrderedStream): void;
}

/**
 * The place of one submitted request, and later its reply. Does not keep the request: the reply may
 * be waited for after the stream.
 */
class Slot implements ReplySink {
  readonly isQuery: boolean;
  reply: RaftClientReply | undefined;
  readonly #stream: OrderedStream;

  constructor(stream: OrderedStream, isQuery: boolean) {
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
  }

  onFailure(error: Error): void {
    this.#stream.fail(error);
  }
}

/**
 * The server side of an ordered client stream (spec: wire-grpc 5.3): requests are carried out in
 * the order of their sequence numbers, and their replies leave in that order, although they may
 * overlap.
 */
export class OrderedStream implements StreamListener {
  readonly #stream: ServerStream;
  readonly #handler: RaftServerHandler;
  readonly #encoder: ReplyEncoder;
  readonly #all: OrderedStreams;
  /** Submitted requests, in order, without those whose replies have left. */
  readonly #slots = new Deque<Slot>();
  /** Requests that were not submitted, by sequence number. They may come in any order. */
  readonly #waiting = new Map<number, RaftClientRequest>();
  readonly #room = new ReadLimiter();
  #processing = false;
  #paused = false;
  #groupId: RaftGroupId | undefined;
  #next: number | undefined;
  /** Of those of all streams. */
  #waitingBytes = 0;
  #halfClosed = false;
  /** A request was sent back to be tried again: nothing behind it may be carried out. */
  #isRefusing = false;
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
  }

  /** What was submitted and is not carried out yet must not be any more. */
  get isRefusing(): boolean {
    return this.#isRefusing;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Group of the first request; undefined before. */
  get groupId(): RaftGroupId | undefined {
    return this.#groupId;
  }

  onMessage(message: Uint8Array): void {
    if (this.#isOver || this.#isRefusing) return;
    try {
      this.#take(clientRequestFromWire(decodeClientRequest(message)));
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

  onDrain(): void {
    this.#room.isFull = false;
    if (!this.#isOver) this.#process();
  }

  /** The client is gone. */
  onEnd(): void {
    this.#over();
  }

  /** The leader lost its office: the client goes on elsewhere. */
  complete(): void {
    if (this.#isOver) return;
    this.#isRefusing = true;
    this.#over();
    this.#stream.end(OK_STATUS);
  }

  /**
   * A request failed in a way that no reply can tell: the stream ends, what is in the log goes on.
   */
  fail(error: Error): void {
    if (this.#isOver) return;
    this.#isRefusing = true;
    this.#over();
    this.#stream.end(statusOfError(error));
  }

  /** All before it are answered. */
  isNext(slot: Slot): boolean {
    return this.#slots.at(0) === slot;
  }

  /** Sends the replies that are due. */
  replied(newest: RaftClientReply): void {
    if (this.#isOver) return;
    const { exception } = newest;
    if (exception !== undefined && SENT_BACK.some((type) => exception instanceof type)) {
      this.#refuseRest();
    }
    for (;;) {
      const slot = this.#slots.at(0);
      if (slot?.reply === undefined) break;
      this.#slots.shift();
      this.#send(slot.reply);
      if (slot.isQuery) this.#room.leave(slot.reply);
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
    if (this.#hasNoWait(seqNum, request)) {
      this.#processing = true;
      this.#submit(seqNum, request);
      this.#processing = false;
    } else this.#insert(seqNum, request);
    this.#process();
    if (this.#waitingBytes > 0 && this.#all.waitingBytes > WAITING_MAX_BYTES) {
      throw new ResourceUnavailableException('too much waits for requests that have not come');
    }
  }

  /** Most requests come in their turn, and there is room for them. */
  #hasNoWait(seqNum: number, request: RaftClientRequest): boolean {
    if (seqNum !== this.#next || this.#waiting.size > 0 || this.#processing) return false;
    return !this.#isOver && !this.#isRefusing && this.#room.admits(request);
  }

  /** One of a number that came before is a retry: it may only say where the window starts. */
  #insert(seqNum: number, request: RaftClientRequest): void {
    if (this.#next !== undefined && seqNum < this.#next) return;
    if (this.#waiting.has(seqNum)) return;
    this.#waiting.set(seqNum, request);
    this.#countWaiting(request.message.length);
  }

  #process(): void {
    // A reply may come while its request is submitted.
    if (this.#processing) return;
    this.#processing = true;
    const hasCapacity = this.#submitHeld();
    this.#processing = false;
    if (this.#isOver) return;
    if (!hasCapacity || this.#room.isFull) this.#pause();
    else if (this.#paused) {
      this.#paused = false;
      this.#stream.resume();
    }
  }

  /** Submits what is due; false when the next one has to wait for room. */
  #submitHeld(): boolean {
    while (this.#next !== undefined && !this.#isOver && !this.#isRefusing) {
      const request = this.#waiting.get(this.#next);
      if (request === undefined) return true;
      if (!this.#room.admits(request)) return false;
      this.#waiting.delete(this.#next);
      this.#countWaiting(-request.message.length);
      this.#submit(this.#next, request);
    }
    return true;
  }

  #submit(seqNum: number, request: RaftClientRequest): void {
    this.#next = seqNum + 1;
    const slot = new Slot(this, this.#room.enter(request));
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
   * The client tries the refused request again on another stream, and all that came after it. Were
   * one of those carried out here, because this server became a ready leader meanwhile, it would
   * overtake; so the stream takes nothing more, and is completed after the replies that are due, as
   * at the loss of the leadership.
   */
  #refuseRest(): void {
    if (this.#isRefusing) return;
    this.#isRefusing = true;
    this.#waiting.clear();
  }

  /** Takes out, in order, what waits for a request that has not come, and not only for room. */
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
    this.#room.isFull = true;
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
    if (this.#slots.length > 0 || this.#waiting.size > 0 || this.#isOver) return;
    if (!this.#halfClosed && !this.#isRefusing) return;
    this.#over();
    this.#stream.end(OK_STATUS);
  }

  #over(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#slots.takeFrom(0);
    this.#waiting.clear();
    this.#countWaiting(-this.#waitingBytes);
    this.#all.ended(this);
  }
}
