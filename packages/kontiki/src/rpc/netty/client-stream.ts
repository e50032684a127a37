import { equalBytes } from '../../common/bytes.js';
import { Deque } from '../../common/deque.js';
import { toError } from '../../common/errors.js';
import type { Timer, Timers } from '../../common/runtime.js';
import { CALL_ID_TRAILER, HEARTBEAT_TRAILER } from '../../proto/convert/status-exception.js';
import { local, tooLarge } from '../memory/stream.js';
import { messageBytes } from '../message-bytes.js';
import {
  type ClientStream,
  OK_STATUS,
  type OutgoingMessage,
  type RpcStatus,
  StatusCode,
  type StreamListener,
  type TransportLimits,
} from '../transport.js';
import type { ClientConnection, Outcome, Request } from './client-connection.js';
import { headOf, isHeartbeat, isWatch, type MessageHead } from './message-head.js';
import { APPEND, METHOD_BY_PATH, type Method, ORDERED, SNAPSHOT, UNORDERED } from './methods.js';

/** What a stream uses of its channel. */
export interface StreamOwner {
  readonly limits: TransportLimits;
  readonly timers: Timers;
  /** The connection that streams share for requests that may take long, or for all others. */
  sharedConnection(isSlow: boolean): ClientConnection;
  ownConnection(onClosed: (status: RpcStatus) => void): ClientConnection;
}

interface SentRequest extends Request {
  readonly connection: ClientConnection;
  readonly isSlow: boolean;
  /** Its outcome must not overtake those of earlier requests. */
  readonly isInOrder: boolean;
  outcome: Outcome | undefined;
}

/**
 * A stream of the Ratis services, as separate requests that get one reply each. An exception ends
 * the stream, as on gRPC.
 *
 * Ordered requests and snapshot chunks depend on their predecessors, so their streams have a
 * connection of their own. A Ratis server would execute a request after refusing the one before it,
 * so it gets one at a time.
 */
export class NettyStream implements ClientStream {
  readonly #method: Method | undefined;
  readonly #listener: StreamListener;
  readonly #owner: StreamOwner;
  readonly #deadline: Timer | undefined;
  readonly #unsent = new Deque<OutgoingMessage>();
  readonly #inFlight = new Set<SentRequest>();
  readonly #inOrder = new Deque<SentRequest>();
  /** Outcomes that wait for the stream to be resumed. */
  readonly #due = new Deque<Outcome>();
  readonly #onOver: (() => void)[] = [];
  #unsentBytes = 0;
  /** The connection of the latest request. */
  #connection: ClientConnection | undefined;
  #firstGroup: Uint8Array | undefined;
  #hasSeveralGroups = false;
  #needsDrain = false;
  #isPaused = false;
  #isHalfClosed = false;
  #isOver = false;

  constructor(path: string, listener: StreamListener, owner: StreamOwner, timeoutMs?: number) {
    this.#method = METHOD_BY_PATH.get(path);
    this.#listener = listener;
    this.#owner = owner;
    if (timeoutMs !== undefined) {
      this.#deadline = owner.timers.schedule(timeoutMs, () => {
        // The connection may be dead, or blocked by this request (spec: wire-netty A6).
        for (const { connection } of this.#inFlight) connection.retire();
        this.terminate(local(StatusCode.DEADLINE_EXCEEDED, `deadline of ${timeoutMs} ms exceeded`));
      });
    }
    if (this.#method === undefined) {
      this.terminate(local(StatusCode.UNIMPLEMENTED, `method not found: ${path}`));
    }
  }

  /** On a shared connection, this includes the bytes of other streams. */
  get bufferedBytes(): number {
    return this.#unsentBytes + (this.#connection?.bufferedBytes ?? 0);
  }

  send(message: OutgoingMessage): boolean {
    if (this.#isOver || this.#isHalfClosed) return true;
    const sizeBytes = messageBytes(message);
    const refusal = tooLarge(sizeBytes, this.#owner.limits.maxOutboundMessageBytes, 'sending ');
    if (refusal !== undefined) {
      this.terminate(refusal);
      return true;
    }
    this.#unsent.push(message);
    this.#unsentBytes += sizeBytes;
    this.#sendUnsent();
    if (this.#isOver || !this.#isFull()) return true;
    this.#needsDrain = true;
    return false;
  }

  halfClose(): void {
    this.#isHalfClosed = true;
    this.#finishIfDone();
  }

  cancel(): void {
    this.terminate(local(StatusCode.CANCELLED, 'cancelled by this end'));
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#owner.timers.enqueue(() => this.#deliver());
  }

  /** Calls `callback` when the stream has ended. */
  whenOver(callback: () => void): void {
    if (this.#isOver) callback();
    else this.#onOver.push(callback);
  }

  /** Ends the stream at once. The listener is told asynchronously. */
  terminate(status: RpcStatus): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#deadline?.cancel();
    this.#unsent.takeFrom(0);
    this.#unsentBytes = 0;
    for (const request of this.#inFlight) {
      const { connection } = request;
      connection.abandon(request);
      // It blocks the later requests at a Ratis server, and only closing frees it at ours.
      const isInTheWay = !connection.isKontiki || connection.awaitedCount === 0;
      if (request.isSlow && isInTheWay) connection.retire();
    }
    this.#inFlight.clear();
    if (this.#hasOwnConnection) this.#connection?.retire();
    this.#owner.timers.enqueue(() => this.#listener.onEnd(status));
    for (const callback of this.#onOver.splice(0)) callback();
  }

  get #hasOwnConnection(): boolean {
    return this.#method === ORDERED || this.#method === SNAPSHOT;
  }

  /** If it is the connection that is full, this also arranges for `onDrain`. */
  #isFull(): boolean {
    if (this.#connection?.isFull !== true) {
      return this.#unsentBytes > this.#owner.limits.sendBufferBytes;
    }
    this.#connection.whenDrained(this.#drainIfFree);
    return true;
  }

  readonly #drainIfFree = (): void => {
    if (!this.#needsDrain || this.#isOver || this.#isFull()) return;
    this.#needsDrain = false;
    this.#guard(() => this.#listener.onDrain?.());
  };

  #sendUnsent(): void {
    const method = this.#method;
    while (method !== undefined && !this.#isOver) {
      const mayPipeline = !this.#hasOwnConnection || this.#connection?.isKontiki === true;
      const message = mayPipeline || this.#inFlight.size === 0 ? this.#unsent.shift() : undefined;
      if (message === undefined) return;
      this.#unsentBytes -= messageBytes(message);
      this.#guard(() => this.#sendRequest(method, headOf(message), message));
    }
  }

  #sendRequest(method: Method, head: MessageHead, message: OutgoingMessage): void {
    const isSlow = method.isSlow || (method === UNORDERED && isWatch(head));
    const connection = this.#hasOwnConnection
      ? (this.#connection ?? this.#owner.ownConnection((status) => this.#onLost(status)))
      : this.#owner.sharedConnection(isSlow);
    this.#connection = connection;
    this.#firstGroup ??= head.groupId;
    this.#hasSeveralGroups ||= !equalBytes(this.#firstGroup, head.groupId);
    const request: SentRequest = {
      method,
      head,
      connection,
      isSlow,
      isInOrder: this.#hasOwnConnection || (method === APPEND && !isHeartbeat(head)),
      outcome: undefined,
      onOutcome: (outcome) => this.#onOutcome(request, outcome),
    };
    this.#inFlight.add(request);
    if (request.isInOrder) this.#inOrder.push(request);
    connection.send(request, message);
  }

  #onLost(status: RpcStatus): void {
    this.#due.push(status);
    this.#deliver();
  }

  #onOutcome(request: SentRequest, outcome: Outcome): void {
    this.#inFlight.delete(request);
    const isAppendRefused =
      request.method === APPEND && !(outcome instanceof Uint8Array) && outcome.cause === undefined;
    request.outcome = isAppendRefused ? namingRequest(outcome, request.head) : outcome;
    if (request.isInOrder) {
      for (let next = this.#inOrder.at(0); next?.outcome !== undefined; ) {
        this.#due.push(next.outcome);
        this.#inOrder.shift();
        next = this.#inOrder.at(0);
      }
    } else if (!(isAppendRefused && this.#hasSeveralGroups)) {
      // A refused heartbeat only gets no reply, so that the stream's other groups continue.
      this.#due.push(request.outcome);
    }
    this.#deliver();
  }

  #deliver(): void {
    while (!this.#isPaused && !this.#isOver) {
      const outcome = this.#due.shift();
      if (outcome === undefined) break;
      if (outcome instanceof Uint8Array) this.#guard(() => this.#listener.onMessage(outcome));
      else this.terminate(outcome);
    }
    if (this.#due.length === 0) this.#sendUnsent();
    this.#drainIfFree();
    this.#finishIfDone();
  }

  #finishIfDone(): void {
    const open = this.#unsent.length + this.#inFlight.size + this.#due.length;
    if (this.#isHalfClosed && open === 0) this.terminate(OK_STATUS);
  }

  #guard(action: () => void): void {
    try {
      action();
    } catch (thrown) {
      const cause = toError(thrown);
      const status = local(StatusCode.INTERNAL, `the stream failed here: ${cause.message}`);
      this.terminate({ ...status, cause });
    }
  }
}

/** Adds the trailers by which a leader finds the append request that failed. */
function namingRequest(status: RpcStatus, head: MessageHead): RpcStatus {
  const trailers = {
    [CALL_ID_TRAILER]: String(head.callId),
    [HEARTBEAT_TRAILER]: String(isHeartbeat(head)),
  };
  return { ...status, metadata: { ...status.metadata, ...trailers } };
}
