import { Deque } from '../common/deque.js';
import { assert, toError } from '../common/errors.js';
import {
  AlreadyClosedException,
  LeaderNotReadyException,
  LeaderSteppingDownException,
  NotLeaderException,
  type RaftException,
  StreamException,
} from '../protocol/exceptions.js';
import type { CallId, RaftPeerId } from '../protocol/ids.js';
import type { RaftClientReply } from '../protocol/requests.js';
import { LazyTimer } from '../rpc/ratis/client/lazy-timer.js';
import type { PeerConnection } from '../rpc/ratis/client/peer-connection.js';
import { replyFromWire } from '../rpc/ratis/client/reply.js';
import type { RequestStream, RequestStreamListener } from '../rpc/ratis/client/request-stream.js';
import { isFaultOfRequest } from '../rpc/ratis/client/status-error.js';
import { OpenMessages } from '../rpc/ratis/open-messages.js';
import type { ClientCore } from './client-core.js';
import type { OrderedCall } from './ordered-call.js';
import { isRejected } from './rejection.js';
import { Attempts } from './retry.js';
import { isSilentFailure, SUSPECT_MS, UnansweredRead, wasNeverSent } from './unanswered-read.js';

/** Larger content is sent from the caller's memory, where that is safe. */
const COPIED_BYTES_MAX = 64 * 1_024;

/**
 * The ordered requests for one target: the leader, or one named server (spec: client 9, wire-grpc
 * 5.4).
 *
 * Each window has its own `ordered` stream, so that windows to the same server do not mix their
 * sequence numbers. It stays with that stream's server until the stream ends or nothing is in
 * flight. On a new stream the lowest request is sent alone, flagged as first, and its reply opens
 * the window. When the stream ends for any reason, all in-flight requests are resent on the next
 * stream with the same sequence numbers.
 */
export class SlidingWindow implements RequestStreamListener {
  readonly #core: ClientCore;
  readonly #serverId: RaftPeerId | undefined;
  readonly #onDone: (call: OrderedCall) => void;
  /**
   * Requests that await a reply, by sequence number. The first `#inFlight` were sent on the current
   * stream.
   */
  readonly #calls = new Deque<OrderedCall>();
  readonly #timer: LazyTimer;
  #inFlight = 0;
  #nextSeqNum = 1;
  #firstReplied = false;
  /** When the last reply arrived. Later requests could not have received a reply before then. */
  #repliedMs = Number.NEGATIVE_INFINITY;
  #stream: RequestStream | undefined;
  /** The number of streams opened so far. */
  #streamCount = 0;
  #connection: PeerConnection | undefined;
  #full = false;
  /** True if the window should continue on a new stream once nothing is in flight. */
  #isMoveRequested = false;
  #openMessages = new OpenMessages();
  #isBackingOff = false;
  /** True if a request in the window was aborted. */
  #hasAborted = false;
  /** The error with which all requests are currently rejected. */
  #failure: Error | undefined;
  #isFailureReported = false;

  /**
   * An undefined `serverId` means the leader. `onDone` is called once for each call that no longer
   * needs its permit.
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

  /** The number of requests that await a reply. */
  get pendingCount(): number {
    return this.#calls.length;
  }

  /** Assigns the next sequence number to `call` and sends it as soon as the order allows. */
  submit(call: OrderedCall): void {
    if (this.#failure !== undefined) {
      call.reject(this.#isFailureReported ? notSent(this.#failure) : this.#failure);
      this.#isFailureReported = true;
      this.#onDone(call);
      return;
    }
    call.seqNum = this.#nextSeqNum++;
    this.#calls.push(call);
    this.#pump();
  }

  /** Records that a request was aborted. If it is still unsent, it will not be sent. */
  onAborted(): void {
    this.#hasAborted = true;
  }

  /** Rejects all requests and sends nothing more. */
  close(error: AlreadyClosedException): void {
    const inUse = this.#inFlight > 0;
    this.#failFrom(0, error, error);
    this.#timer.cancel();
    this.#stream?.abandon(inUse);
    this.#stream = undefined;
  }

  onReply(bytes: Uint8Array): void {
    const reply = replyFromWire(bytes, this.#core);
    const position = this.#positionOf(reply.callId);
    if (position === undefined) return;
    const call = this.#calls.at(position);
    assert(call !== undefined, 'a replied request is in the window');
    if (this.#serverId === undefined && this.#connection !== undefined) {
      this.#core.onReplyFrom(this.#connection.peer.id, reply);
    }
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

  onMoveRequested(): void {
    this.#isMoveRequested = true;
    this.#pump();
  }

  /**
   * The stream has ended, so this attempt failed for every in-flight request. Aborted requests are
   * not resent: otherwise a request that no server can serve would block all others.
   */
  onFailed(error: RaftException): void {
    const serverId = this.#connection?.peer.id;
    const inFlight = this.#inFlight;
    this.#forgetStream();
    if (inFlight === 0 || serverId === undefined) {
      this.#pump();
      return;
    }
    const mayBeBlocked = isSilentFailure(error) && !wasNeverSent(error);
    if (mayBeBlocked) this.#rejectSuspects(inFlight, serverId, error);
    const isOfFirst = this.#isOfFirst(inFlight, error);
    const first = this.#calls.at(0);
    const awaited = this.#countAwaited(inFlight);
    const aborted = this.#dropAborted(0);
    // The offending request is already gone, or is identified when the next one is sent alone.
    if (isOfFirst ? first === aborted[0] : isFaultOfRequest(error)) this.#retryAfter(0);
    else this.#onAttemptFailed(serverId, awaited, error, isOfFirst);
    // Their permits admit other requests, behind the remaining ones.
    for (const call of aborted) this.#onDone(call);
  }

  /** A read that was sent long after the server fell silent cannot be the cause of the silence. */
  #rejectSuspects(inFlight: number, serverId: RaftPeerId, error: RaftException): void {
    const sinceMs = Math.max(this.#calls.at(0)?.sentMs ?? 0, this.#repliedMs);
    const nowMs = this.#core.runtime.clock.nowMs();
    for (let i = 0; i < inFlight; i++) {
      const call = this.#calls.at(i);
      if (call?.isSentOnce !== true || call.sentMs > sinceMs + SUSPECT_MS) continue;
      if (nowMs - Math.max(sinceMs, call.sentMs) >= SUSPECT_MS)
        call.reject(new UnansweredRead(serverId, call.callId, error));
    }
  }

  #countAwaited(inFlight: number): number {
    let count = 0;
    for (let i = 0; i < inFlight; i++) if (this.#calls.at(i)?.isSettled === false) count++;
    return count;
  }

  /**
   * Removes aborted requests from position `from` on, none of which was sent on the current stream.
   */
  #dropAborted(from: number): readonly OrderedCall[] {
    const calls = this.#calls.takeFrom(from);
    const aborted: OrderedCall[] = [];
    let seqNum = calls[0]?.seqNum ?? this.#nextSeqNum;
    for (const call of calls) {
      if (call.isSettled) {
        aborted.push(call);
        continue;
      }
      call.seqNum = seqNum++;
      this.#calls.push(call);
    }
    this.#nextSeqNum = seqNum;
    return aborted;
  }

  /**
   * `failed` is the number of failed requests that are still awaited. `isOfFirst` means that the
   * first request caused the failure.
   */
  #onAttemptFailed(
    serverId: RaftPeerId,
    failed: number,
    error: RaftException,
    isOfFirst: boolean,
  ): void {
    if (failed === 0) {
      this.#core.leader.onFailure(serverId, error);
      if (this.#calls.length > 0) this.#retryAfter(0);
      return;
    }
    if (isRejected(error) && !this.#mayHelpElsewhere(serverId, error)) {
      this.#failFrom(0, error, error);
      return;
    }
    if (isOfFirst) {
      // Its parts were lost or already consumed, so no retry can succeed. The other requests
      // continue.
      const call = this.#calls.remove(0);
      call?.reject(error);
      if (call !== undefined) this.#onDone(call);
      this.#pump();
      return;
    }
    const delayMs = this.#askPolicy(failed, error);
    this.#core.leader.onFailure(serverId, error);
    if (delayMs !== undefined) this.#retryAfter(delayMs);
  }

  /** A named server that is not the leader would reject a retry too. */
  #isFinal(call: OrderedCall, exception: RaftException): boolean {
    if (this.#serverId === undefined) return false;
    return call.isDummy || exception instanceof NotLeaderException;
  }

  #mayHelpElsewhere(serverId: RaftPeerId, error: RaftException): boolean {
    return this.#serverId === undefined && this.#core.leader.onRejected(serverId, error);
  }

  /**
   * Whether an unretryable failure belongs to the first in-flight request. For a StreamException
   * with other requests in flight, a last part may have been written and the others may be the
   * cause; resending it gets its reply.
   */
  #isOfFirst(inFlight: number, error: RaftException): boolean {
    if (isFaultOfRequest(error)) return inFlight === 1;
    if (!(error instanceof StreamException)) return false;
    const type = this.#calls.at(0)?.type;
    return type?.kind === 'messageStream' && (inFlight === 1 || !type.endOfRequest);
  }

  #settle(call: OrderedCall, reply: RaftClientReply): void {
    if (call.toLeader && !call.isDummy) {
      this.#core.onReply(call.type, call.callId, reply, call.sentCount, this.#repliedMs);
    }
    if (reply.exception === undefined) call.resolve(reply);
    else call.reject(reply.exception);
    this.#onDone(call);
  }

  /** Replies arrive in order, except on a stream that is being closed. */
  #positionOf(callId: CallId): number | undefined {
    for (let i = 0; i < this.#inFlight; i++) {
      if (this.#calls.at(i)?.callId === callId) return i;
    }
    return undefined;
  }

  #pump(): void {
    if (this.#hasAborted) {
      this.#hasAborted = false;
      for (const call of this.#dropAborted(this.#inFlight)) this.#onDone(call);
    }
    if (this.#mustMove && this.#inFlight === 0) {
      this.#stream?.abandon(false);
      this.#forgetStream();
    }
    if (this.#isBackingOff || this.#calls.length === 0) return;
    if (this.#inFlight === 0 && !this.#prepareStream()) return;
    if (!this.#firstReplied) {
      if (this.#inFlight === 0) this.#sendNext(true);
      return;
    }
    while (this.#inFlight < this.#calls.length && !this.#full) {
      // If another leader is known, let the in-flight requests finish first.
      if (this.#stream === undefined || this.#hasLeaderMoved() || this.#mustMove) return;
      this.#sendNext(false);
    }
  }

  get #mustMove(): boolean {
    return this.#isMoveRequested && this.#openMessages.isEmpty;
  }

  #hasLeaderMoved(): boolean {
    return this.#serverId === undefined && this.#connection?.peer.id !== this.#core.leader.leaderId;
  }

  /** Ensures a stream to the right server. Returns false if that failed, which fails the window. */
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
    this.#openMessages.track(call.type);
    this.#inFlight++;
    this.#timer.arm(call.sentMs + this.#timeoutOf(call));
    // The caller may change the content once the call has settled. Only an abort settles it before
    // its reply has arrived or its stream has ended.
    const isShared =
      (call.content?.length ?? 0) > COPIED_BYTES_MAX && !call.isAbortable && stream.forgetsMessages;
    const { encoder } = this.#core;
    const message = isShared
      ? encoder.encodeParts(call, connection.peer.id, call.seqNum, call.isFirst)
      : encoder.encode(call, connection.peer.id, call.seqNum, call.isFirst);
    this.#full = !stream.send(message);
  }

  #forgetStream(): void {
    this.#stream = undefined;
    this.#connection = undefined;
    this.#inFlight = 0;
    this.#firstReplied = false;
    this.#full = false;
    this.#isMoveRequested = false;
    this.#openMessages = new OpenMessages();
    this.#timer.cancel();
  }

  /**
   * Counts a failed attempt for the first `count` requests. Returns the retry delay, or undefined
   * if no request is left.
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
      // The dummy request is retried on behalf of the request behind it.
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

  #retryAfter(delayMs: number): void {
    const target = this.#serverId ?? this.#core.leader.leaderId;
    const pauseMs = this.#core.delayBefore(target, delayMs);
    if (pauseMs === 0) {
      this.#pump();
      return;
    }
    this.#isBackingOff = true;
    this.#core.sleeper.sleep(pauseMs, () => {
      this.#isBackingOff = false;
      this.#pump();
    });
  }

  /**
   * Fails every request from `position` on, and every request submitted before the callers can
   * learn of the failure (spec: client 9, fail): no request may overtake one that it was meant to
   * follow.
   */
  #failFrom(position: number, first: Error, cause: Error): void {
    if (this.#failure === undefined) {
      // Runs after the callers that got earlier replies in this tick, and before those that get
      // this error.
      this.#core.runtime.timers.enqueue(() => {
        this.#failure = undefined;
      });
    }
    this.#failure = cause;
    const failed = this.#calls.takeFrom(position);
    this.#isFailureReported = failed.some((call) => !call.isDummy);
    this.#nextSeqNum = failed[0]?.seqNum ?? this.#nextSeqNum;
    this.#inFlight = Math.min(this.#inFlight, position);
    // Nobody sees the dummy request's result, so the next request reports the error.
    const reportAt = failed[0]?.isDummy === true ? 1 : 0;
    for (const [i, call] of failed.entries()) {
      call.reject(
        i <= reportAt || first instanceof AlreadyClosedException ? first : notSent(cause),
      );
      this.#onDone(call);
    }
  }

  /** The dummy request is a watch that waits for nothing. */
  #timeoutOf({ isDummy, type }: OrderedCall): number {
    return isDummy ? this.#core.settings.requestTimeoutMs : this.#core.timeoutOf(type);
  }

  /** When the oldest in-flight request times out. */
  get #deadlineMs(): number | undefined {
    const oldest = this.#calls.at(0);
    if (this.#inFlight === 0 || oldest === undefined) return undefined;
    return Math.max(oldest.sentMs, this.#repliedMs) + this.#timeoutOf(oldest);
  }

  #onTimeout(): void {
    if (this.#connection !== undefined) this.#stream?.fail(this.#connection.timeoutError(), true);
  }
}

/**
 * Whether the request was rejected but a leader will accept it. The window resends it, even during
 * a leadership transfer, because only the window can keep it ahead of later requests.
 */
function isLeaderException(error: RaftException | undefined): error is RaftException {
  return (
    error instanceof NotLeaderException ||
    error instanceof LeaderNotReadyException ||
    error instanceof LeaderSteppingDownException
  );
}

function notSent(cause: Error): AlreadyClosedException {
  const text = `an earlier ordered request failed permanently: ${cause.message}`;
  return new AlreadyClosedException(text, { cause });
}
