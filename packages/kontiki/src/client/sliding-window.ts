import { Deque } from '../common/deque.js';
import { assert, toError } from '../common/errors.js';
import { decodeClientReply } from '../proto/wire/index.js';
import {
  AlreadyClosedException,
  LeaderNotReadyException,
  LeaderSteppingDownException,
  NotLeaderException,
  type RaftException,
  StreamException,
  TimeoutIOException,
} from '../protocol/exceptions.js';
import type { CallId, RaftPeerId } from '../protocol/ids.js';
import type { RaftClientReply } from '../protocol/requests.js';
import { LazyTimer } from '../rpc/ratis/client/lazy-timer.js';
import type { PeerConnection } from '../rpc/ratis/client/peer-connection.js';
import { replyFromWire } from '../rpc/ratis/client/reply.js';
import type { RequestStream, RequestStreamListener } from '../rpc/ratis/client/request-stream.js';
import { isFaultOfRequest } from '../rpc/ratis/client/status-error.js';
import type { ClientCore } from './client-core.js';
import type { OrderedCall } from './ordered-call.js';
import { Attempts } from './retry.js';
import { isRejected } from './turned-away.js';

/**
 * The ordered requests of one target: the leader, or one named server (spec: client 9, wire-grpc
 * 5.4).
 *
 * A window has its own `ordered` stream, so that windows of one server do not disturb each other's
 * numbers, and stays with that stream's server until the stream ends or nothing is in flight. On a
 * new stream the lowest request goes alone, marked first; its reply opens the window. Whatever ends
 * the stream sends all requests in flight round again, with their numbers, over the next stream.
 */
export class SlidingWindow implements RequestStreamListener {
  readonly #core: ClientCore;
  readonly #serverId: RaftPeerId | undefined;
  readonly #onDone: (call: OrderedCall) => void;
  /** Unanswered requests by number. The first `#inFlight` were sent on the current stream. */
  readonly #calls = new Deque<OrderedCall>();
  readonly #timer: LazyTimer;
  #inFlight = 0;
  #nextSeqNum = 1;
  #firstReplied = false;
  /** When the last reply came: those behind it could not be answered before. */
  #repliedMs = Number.NEGATIVE_INFINITY;
  #stream: RequestStream | undefined;
  /** So many were opened. */
  #streamCount = 0;
  #connection: PeerConnection | undefined;
  #full = false;
  #resting = false;
  /** Somebody gave up a request that is in the window. */
  #hasGivenUp = false;
  /** Why everything is refused for the moment. */
  #failure: Error | undefined;
  #isFailureTold = false;

  /**
   * `serverId` undefined is the leader. `onDone` is called once for each call that needs no permit
   * any more.
   */
  constructor(
    core: ClientCore,
    serverId: RaftPeerId | undefined,
    onDone: (call: OrderedCall) => void,
  ) {
    this.#core = core;
    this.#serverId = serverId;
    this.#onDone = onDone;
    this.#timer = new LazyTimer(
      core.runtime,
      () => this.#deadlineMs,
      () => this.#onTimeout(),
    );
  }

  /** Requests without an answer. */
  get pendingCount(): number {
    return this.#calls.length;
  }

  /** Takes the next number for `call` and sends it as soon as order allows. */
  submit(call: OrderedCall): void {
    if (this.#failure !== undefined) {
      call.reject(this.#isFailureTold ? notSent(this.#failure) : this.#failure);
      this.#isFailureTold = true;
      this.#onDone(call);
      return;
    }
    call.seqNum = this.#nextSeqNum++;
    this.#calls.push(call);
    this.#pump();
  }

  /** A request was given up: if it has not left, it will not. */
  onAborted(): void {
    this.#hasGivenUp = true;
  }

  /** Rejects everything; nothing is sent any more. */
  close(error: AlreadyClosedException): void {
    const inUse = this.#inFlight > 0;
    this.#failFrom(0, error, error);
    this.#timer.cancel();
    this.#stream?.abandon(inUse);
    this.#stream = undefined;
  }

  onReply(bytes: Uint8Array): void {
    const reply = replyFromWire(decodeClientReply(bytes), this.#core);
    const position = this.#positionOf(reply.callId);
    if (position === undefined) return;
    const call = this.#calls.at(position);
    assert(call !== undefined, 'an answered request is in the window');
    if (isLeaderException(reply.exception) && !this.#isFinal(call, reply.exception)) {
      this.#stream?.fail(reply.exception, this.#inFlight > 1);
      return;
    }
    this.#calls.remove(position);
    this.#inFlight--;
    this.#firstReplied = true;
    this.#repliedMs = this.#core.runtime.clock.nowMs();
    call.streamNumber = this.#streamCount;
    this.#settle(call, reply);
    this.#pump();
  }

  onDrain(): void {
    this.#full = false;
    this.#pump();
  }

  /**
   * The stream is over: every request in flight has failed in this attempt. Whatever nobody waits
   * for any more is not sent again, or what no server can answer would hold up all others.
   */
  onFailed(error: RaftException): void {
    const serverId = this.#connection?.peer.id;
    const inFlight = this.#inFlight;
    this.#forgetStream();
    if (inFlight === 0 || serverId === undefined) {
      this.#pump();
      return;
    }
    const isOfFirst = this.#isOfFirst(inFlight, error);
    const first = this.#calls.at(0);
    const awaited = this.#countAwaited(inFlight);
    const givenUp = this.#dropGivenUp(0);
    // Who was at fault is gone already, or is found when the next one goes alone.
    if (isOfFirst ? first === givenUp[0] : isFaultOfRequest(error)) this.#rest(0);
    else this.#onAttemptFailed(serverId, awaited, error, isOfFirst);
    // Their permits let others in, behind those that are left.
    for (const call of givenUp) this.#onDone(call);
  }

  #countAwaited(inFlight: number): number {
    let count = 0;
    for (let i = 0; i < inFlight; i++) if (this.#calls.at(i)?.isSettled === false) count++;
    return count;
  }

  /** Takes out what was given up, from a place on that was not sent on the current stream. */
  #dropGivenUp(from: number): readonly OrderedCall[] {
    const calls = this.#calls.takeFrom(from);
    const givenUp: OrderedCall[] = [];
    let seqNum = calls[0]?.seqNum ?? this.#nextSeqNum;
    for (const call of calls) {
      if (call.isSettled) {
        givenUp.push(call);
        continue;
      }
      call.seqNum = seqNum++;
      this.#calls.push(call);
    }
    this.#nextSeqNum = seqNum;
    return givenUp;
  }

  /** `failed`: so many requests that somebody waits for. `isOfFirst`: the first one is at fault. */
  #onAttemptFailed(
    serverId: RaftPeerId,
    failed: number,
    error: RaftException,
    isOfFirst: boolean,
  ): void {
    if (failed === 0) {
      this.#core.leader.onFailure(serverId, error);
      if (this.#calls.length > 0) this.#rest(0);
      return;
    }
    if (isRejected(error) && !this.#mayHelpElsewhere(serverId, error)) {
      this.#failFrom(0, error, error);
      return;
    }
    if (isOfFirst) {
      // Its parts are lost, or were taken before: no attempt can mend that. The others go on.
      const call = this.#calls.remove(0);
      call?.reject(error);
      if (call !== undefined) this.#onDone(call);
      this.#pump();
      return;
    }
    const delayMs = this.#askPolicy(failed, error);
    this.#core.leader.onFailure(serverId, error);
    if (delayMs !== undefined) this.#rest(delayMs);
  }

  /** A named server that does not lead will not serve the request another time either. */
  #isFinal(call: OrderedCall, exception: RaftException): boolean {
    if (this.#serverId === undefined) return false;
    return call.isDummy || exception instanceof NotLeaderException;
  }

  #mayHelpElsewhere(serverId: RaftPeerId, error: RaftException): boolean {
    return this.#serverId === undefined && this.#core.leader.onRejected(serverId, error);
  }

  /**
   * Whether a failure that no attempt can mend is that of the first request in flight. One that
   * only message streams have: a last part may have been written, and others may be at fault. Sent
   * again, it is answered.
   */
  #isOfFirst(inFlight: number, error: RaftException): boolean {
    if (isFaultOfRequest(error)) return inFlight === 1;
    if (!(error instanceof StreamException)) return false;
    const type = this.#calls.at(0)?.type;
    return type?.kind === 'messageStream' && (inFlight === 1 || !type.endOfRequest);
  }

  #settle(call: OrderedCall, reply: RaftClientReply): void {
    if (call.toLeader && !call.isDummy) {
      this.#core.onReply(call.type, call.callId, reply, call.sentCount);
    }
    if (reply.exception === undefined) call.resolve(reply);
    else call.reject(reply.exception);
    this.#onDone(call);
  }

  /** Replies come in order; only those of a stream that is being closed do not. */
  #positionOf(callId: CallId): number | undefined {
    for (let i = 0; i < this.#inFlight; i++) {
      if (this.#calls.at(i)?.callId === callId) return i;
    }
    return undefined;
  }

  #pump(): void {
    if (this.#hasGivenUp) {
      this.#hasGivenUp = false;
      for (const call of this.#dropGivenUp(this.#inFlight)) this.#onDone(call);
    }
    if (this.#resting || this.#calls.length === 0) return;
    if (this.#inFlight === 0 && !this.#prepareStream()) return;
    if (!this.#firstReplied) {
      if (this.#inFlight === 0) this.#sendNext(true);
      return;
    }
    while (this.#inFlight < this.#calls.length && !this.#full) {
      // Where another leader is known, what is in flight is let come to its end first.
      if (this.#stream === undefined || this.#isToMove()) return;
      this.#sendNext(false);
    }
  }

  #isToMove(): boolean {
    return this.#serverId === undefined && this.#connection?.peer.id !== this.#core.leader.leaderId;
  }

  /** Has a stream to the right server; false when the window failed over it. */
  #prepareStream(): boolean {
    const target = this.#serverId ?? this.#core.leader.leaderId;
    if (this.#stream !== undefined) {
      if (this.#connection?.peer.id === target) return true;
      this.#stream.abandon(false);
      this.#forgetStream();
    }
    try {
      this.#connection = this.#core.connections.get(target);
      this.#stream = this.#connection.openStream('ordered', this);
      this.#streamCount++;
      return true;
    } catch (thrown) {
      const error = toError(thrown);
      this.#failFrom(0, error, error);
      return false;
    }
  }

  #sendNext(isFirst: boolean): void {
    const call = this.#calls.at(this.#inFlight);
    const stream = this.#stream;
    const connection = this.#connection;
    assert(call !== undefined && stream !== undefined && connection !== undefined, 'ready to send');
    if (isFirst) call.isFirst = true;
    call.sentMs = this.#core.runtime.clock.nowMs();
    call.sentCount++;
    this.#inFlight++;
    this.#timer.arm(call.sentMs + this.#timeoutOf(call));
    const bytes = this.#core.encoder.encode(call, connection.peer.id, call.seqNum, call.isFirst);
    this.#full = !stream.send(bytes);
  }

  #forgetStream(): void {
    this.#stream = undefined;
    this.#connection = undefined;
    this.#inFlight = 0;
    this.#firstReplied = false;
    this.#full = false;
    this.#timer.cancel();
  }

  /**
   * Counts the failed attempt of the first `count` requests. Returns the pause, or undefined when
   * nothing is left.
   */
  #askPolicy(count: number, error: RaftException): number | undefined {
    let delayMs: number | undefined;
    const nowMs = this.#core.runtime.clock.nowMs();
    for (let i = 0; i < count; i++) {
      const call = this.#calls.at(i);
      assert(call !== undefined, 'a request in flight is in the window');
      call.attempts ??= new Attempts(call.sentMs);
      call.attempts.learn(error);
      const { retryPolicy, clientId } = this.#core;
      // The client's own first request is tried for the sake of the one behind it.
      const { type } = (call.isDummy && this.#calls.at(i + 1)) || call;
      const decision = call.attempts.onFailure(retryPolicy, type, error, nowMs, () => {
        return `${call.type.kind} request ${call.callId} (seq ${call.seqNum}) of ${clientId}`;
      });
      if (!decision.retry) {
        this.#failFrom(i, decision.error, decision.error);
        break;
      }
      delayMs ??= decision.delayMs;
    }
    return this.#calls.length === 0 ? undefined : (delayMs ?? 0);
  }

  #rest(delayMs: number): void {
    const target = this.#serverId ?? this.#core.leader.leaderId;
    const pauseMs = this.#core.delayBefore(target, delayMs);
    if (pauseMs === 0) {
      this.#pump();
      return;
    }
    this.#resting = true;
    this.#core.sleeper.sleep(pauseMs, () => {
      this.#resting = false;
      this.#pump();
    });
  }

  /**
   * Everything from `position` on fails, and what is sent before its users can know it (spec:
   * client 9, fail): nothing may overtake a request that it was to follow.
   */
  #failFrom(position: number, first: Error, cause: Error): void {
    if (this.#failure === undefined) {
      // After those who were told of earlier answers in this turn, before those who are told of
      // this.
      this.#core.runtime.timers.enqueue(() => {
        this.#failure = undefined;
      });
    }
    this.#failure = cause;
    const failed = this.#calls.takeFrom(position);
    this.#isFailureTold = failed.some((call) => !call.isDummy);
    this.#nextSeqNum = failed[0]?.seqNum ?? this.#nextSeqNum;
    this.#inFlight = Math.min(this.#inFlight, position);
    // Nobody sees what became of the client's own first request: the next one tells it.
    const told = failed[0]?.isDummy === true ? 1 : 0;
    for (const [i, call] of failed.entries()) {
      call.reject(i <= told || first instanceof AlreadyClosedException ? first : notSent(cause));
      this.#onDone(call);
    }
  }

  /** The client's own first request is a watch that waits for nothing. */
  #timeoutOf({ isDummy, type }: OrderedCall): number {
    return isDummy ? this.#core.settings.requestTimeoutMs : this.#core.timeoutOf(type);
  }

  /** When the oldest request in flight has waited too long. */
  get #deadlineMs(): number | undefined {
    const oldest = this.#calls.at(0);
    if (this.#inFlight === 0 || oldest === undefined) return undefined;
    return Math.max(oldest.sentMs, this.#repliedMs) + this.#timeoutOf(oldest);
  }

  #onTimeout(): void {
    const serverId = this.#connection?.peer.id ?? '';
    this.#stream?.fail(new TimeoutIOException(`no reply from ${serverId} in time`), true);
  }
}

/**
 * Whether a request was refused that a leader will take. It is sent again from here, also when
 * leadership is handed over: nobody else can keep it in front of those that came after it.
 */
function isLeaderException(error: RaftException | undefined): error is RaftException {
  return (
    error instanceof NotLeaderException ||
    error instanceof LeaderNotReadyException ||
    error instanceof LeaderSteppingDownException
  );
}

function notSent(cause: Error): AlreadyClosedException {
  const text = `an earlier ordered request failed for good: ${cause.message}`;
  return new AlreadyClosedException(text, { cause });
}
