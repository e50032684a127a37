import type { Runtime } from '../../../common/runtime.js';
import {
  LeaderNotReadyException,
  NotLeaderException,
  type RaftException,
} from '../../../protocol/exceptions.js';
import type { CallId } from '../../../protocol/ids.js';
import type { RaftClientReply } from '../../../protocol/requests.js';
import { LazyTimer } from './lazy-timer.js';
import type { PeerConnection } from './peer-connection.js';
import { type ReplyOwner, replyFromWire } from './reply.js';
import type { RequestStream, RequestStreamListener } from './request-stream.js';

/** Receives the result of one request: exactly one of the arguments is defined. */
export type ReplyCallback = (
  error: RaftException | undefined,
  reply: RaftClientReply | undefined,
) => void;

interface Pending {
  readonly deadlineMs: number;
  readonly onResult: ReplyCallback;
}

/**
 * The long-lived `unordered` stream to one server. Replies are matched by call id (spec: wire-grpc
 * 5.5). A NotLeader or LeaderNotReady reply and the end of the stream fail every pending request
 * alike (spec: client 4.1); the next request then needs a new stream.
 */
export class UnorderedStream implements RequestStreamListener {
  readonly connection: PeerConnection;
  readonly #owner: ReplyOwner;
  readonly #runtime: Runtime;
  /**
   * Pending requests by timeout, each map in sending order, so that its first entry is the oldest.
   */
  readonly #pending = new Map<number, Map<CallId, Pending>>();
  readonly #timer: LazyTimer;
  readonly #stream: RequestStream;
  #full = false;
  #isMoving = false;
  #held: Uint8Array[] = [];

  constructor(connection: PeerConnection, owner: ReplyOwner, runtime: Runtime) {
    this.connection = connection;
    this.#owner = owner;
    this.#runtime = runtime;
    this.#timer = new LazyTimer(
      runtime,
      () => this.#earliestDeadlineMs,
      (nowMs) => this.#expire(nowMs),
    );
    this.#stream = connection.openStream('unordered', this);
  }

  /** True if the next request needs a new stream. */
  get isOver(): boolean {
    return this.#stream.isOver || this.#isMoving;
  }

  /** Sends one request. `onResult` is called exactly once, never synchronously. */
  send(callId: CallId, request: Uint8Array, timeoutMs: number, onResult: ReplyCallback): void {
    const deadlineMs = this.#runtime.clock.nowMs() + timeoutMs;
    let ofTimeout = this.#pending.get(timeoutMs);
    if (ofTimeout === undefined) {
      ofTimeout = new Map();
      this.#pending.set(timeoutMs, ofTimeout);
    }
    ofTimeout.set(callId, { deadlineMs, onResult });
    this.#timer.arm(deadlineMs);
    if (this.#full) this.#held.push(request);
    else this.#full = !this.#stream.send(request);
  }

  /** Ends the stream without notifying the pending requests. */
  abandon(): void {
    this.#timer.cancel();
    this.#stream.abandon(this.#takeAll().length > 0);
  }

  onReply(bytes: Uint8Array): void {
    const reply = replyFromWire(bytes, this.#owner);
    const pending = this.#take(reply.callId);
    if (pending === undefined) return; // already replied, timed out or never sent
    pending.onResult(undefined, reply);
    const exception = reply.exception;
    if (exception instanceof NotLeaderException || exception instanceof LeaderNotReadyException) {
      this.#stream.fail(exception, this.#hasPending);
    }
    this.#endIfMoved();
  }

  onMoveRequested(): void {
    this.#isMoving = true;
    this.#endIfMoved();
  }

  #endIfMoved(): void {
    if (this.#isMoving && !this.#hasPending) this.abandon();
  }

  onFailed(error: RaftException): void {
    this.#timer.cancel();
    for (const pending of this.#takeAll()) pending.onResult(error, undefined);
  }

  onDrain(): void {
    const held = this.#held;
    this.#held = [];
    this.#full = false;
    for (const [i, request] of held.entries()) {
      if (this.#stream.send(request)) continue;
      this.#full = true;
      this.#held = held.slice(i + 1);
      return;
    }
  }

  #take(callId: CallId): Pending | undefined {
    for (const ofTimeout of this.#pending.values()) {
      const pending = ofTimeout.get(callId);
      if (pending === undefined) continue;
      ofTimeout.delete(callId);
      return pending;
    }
    return undefined;
  }

  get #hasPending(): boolean {
    return [...this.#pending.values()].some((ofTimeout) => ofTimeout.size > 0);
  }

  #takeAll(): Pending[] {
    const all = [...this.#pending.values()].flatMap((ofTimeout) => [...ofTimeout.values()]);
    this.#pending.clear();
    this.#held = [];
    return all;
  }

  get #earliestDeadlineMs(): number | undefined {
    let earliest: number | undefined;
    for (const ofTimeout of this.#pending.values()) {
      const [oldest] = ofTimeout.values();
      if (oldest === undefined) continue;
      earliest = Math.min(earliest ?? oldest.deadlineMs, oldest.deadlineMs);
    }
    return earliest;
  }

  /**
   * Fails only the requests that timed out; the caller decides what that means for the connection.
   */
  #expire(nowMs: number): void {
    for (const ofTimeout of this.#pending.values()) {
      for (const [callId, pending] of ofTimeout) {
        if (pending.deadlineMs > nowMs) break;
        ofTimeout.delete(callId);
        pending.onResult(this.connection.timeoutError(), undefined);
      }
    }
    this.#endIfMoved();
  }
}
