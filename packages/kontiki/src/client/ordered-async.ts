import { Deque } from '../common/deque.js';
import type { Tracing } from '../common/tracing.js';
import { encodeSpanContext } from '../proto/convert/index.js';
import type { AlreadyClosedException } from '../protocol/exceptions.js';
import type { RaftPeerId } from '../protocol/ids.js';
import { DUMMY_CONTENT, type RaftClientReply, type RequestType } from '../protocol/requests.js';
import type { ClientCore } from './client-core.js';
import { OrderedCall } from './ordered-call.js';
import { DUMMY_WATCH } from './request-types.js';
import { SlidingWindow } from './sliding-window.js';

/**
 * Records a span from now until the reply, and sends its context with the request (spec: client
 * 16).
 */
function trace(tracing: Tracing, call: OrderedCall, serverId: RaftPeerId | undefined): void {
  const span = tracing.start('Async::send', 'client', {
    'raft.peer.id': serverId ?? 'LEADER',
    'raft.operation.name': 'Async::send',
    'raft.operation.type': call.type.kind.toUpperCase(),
  });
  if (span.context !== undefined) call.spanContext = encodeSpanContext(span.context);
  call.promise.then(
    () => span.end(),
    (error: Error) => span.end(error),
  );
}

/** One target's window, and the requests that wait for a permit to enter it. */
class TargetQueue {
  readonly #core: ClientCore;
  readonly #window: SlidingWindow;
  #waiting = new Deque<OrderedCall>();
  /** The number of aborted calls in the queue. They are removed once they make up half of it. */
  #abortedCount = 0;
  #permits: number;
  #granting = false;

  constructor(core: ClientCore, serverId: RaftPeerId | undefined) {
    this.#core = core;
    this.#permits = core.settings.maxOutstandingRequests;
    this.#window = new SlidingWindow(core, serverId, () => this.#release());
  }

  enter(call: OrderedCall): void {
    if (this.#permits === 0 || this.#waiting.length > 0) {
      this.#waiting.push(call);
      return;
    }
    this.#permits--;
    this.#submit(call);
  }

  /** Handles an aborted request. A request that is still queued is never sent. */
  onAborted(call: OrderedCall): void {
    if (call.seqNum > 0) {
      this.#window.onAborted();
      return;
    }
    if (++this.#abortedCount * 2 < this.#waiting.length) return;
    const waiting = this.#waiting;
    this.#waiting = new Deque();
    for (const one of waiting.takeFrom(0)) if (!one.isSettled) this.#waiting.push(one);
    this.#abortedCount = 0;
  }

  close(error: AlreadyClosedException): void {
    for (const call of this.#waiting.takeFrom(0)) call.reject(error);
    this.#window.close(error);
  }

  #submit(call: OrderedCall): void {
    call.callId = this.#core.callIds.next();
    call.repliedCallIds = this.#core.takeReplied(call.toLeader);
    this.#window.submit(call);
  }

  /**
   * Releases a permit and grants it to the next request. Loops instead of recursing, because a
   * failed window releases its permits synchronously.
   */
  #release(): void {
    this.#permits++;
    if (this.#granting) return;
    this.#granting = true;
    while (this.#permits > 0) {
      const next = this.#waiting.shift();
      if (next === undefined) break;
      if (next.isSettled) {
        this.#abortedCount--;
        continue;
      }
      this.#permits--;
      this.#submit(next);
    }
    this.#granting = false;
  }
}

/**
 * The ordered path: permits and a sliding window for the leader and for each named server (spec:
 * client 9). Requests without a permit are queued here in call order.
 *
 * An abort rejects the promise immediately. A request that was already sent may still be executed,
 * and is dropped when an attempt fails. An unsent request is never sent.
 */
export class OrderedAsync {
  readonly #core: ClientCore;
  readonly #queues = new Map<RaftPeerId | undefined, TargetQueue>();
  #dummySent: boolean;

  constructor(core: ClientCore) {
    this.#core = core;
    this.#dummySent = !core.settings.sendDummyRequest;
    core.addOutstanding(this);
  }

  /**
   * Sends one request in order. Rejects with the reply's exception, or with the error that ended
   * the retries.
   */
  send(
    type: RequestType,
    content: Uint8Array | undefined,
    serverId: RaftPeerId | undefined,
    signal: AbortSignal | undefined,
  ): Promise<RaftClientReply> {
    return this.start(type, content, serverId, signal).promise;
  }

  /** Like `send`, but returns the call instead of only its reply. */
  start(
    type: RequestType,
    content: Uint8Array | undefined,
    serverId: RaftPeerId | undefined,
    signal: AbortSignal | undefined,
  ): OrderedCall {
    const call = new OrderedCall(type, content, serverId === undefined, false);
    const refusal = this.#core.refusalOf(type, content);
    if (refusal !== undefined) {
      call.reject(refusal);
      return call;
    }
    const targetQueue = this.#queueOf(serverId);
    if (signal !== undefined) {
      call.listenTo(signal, () => targetQueue.onAborted(call));
      if (call.isSettled) return call;
    }
    if (this.#core.tracing !== undefined) trace(this.#core.tracing, call, serverId);
    if (!this.#dummySent) this.#sendDummy(serverId, targetQueue);
    targetQueue.enter(call);
    return call;
  }

  onClientClosed(error: AlreadyClosedException): void {
    for (const targetQueue of this.#queues.values()) targetQueue.close(error);
  }

  #sendDummy(serverId: RaftPeerId | undefined, targetQueue: TargetQueue): void {
    this.#dummySent = true;
    const dummy = new OrderedCall(DUMMY_WATCH, DUMMY_CONTENT, serverId === undefined, true);
    dummy.promise.catch((error: Error) => {
      this.#core.logger.log('debug', 'the first request of the client failed', { error });
    });
    targetQueue.enter(dummy);
  }

  #queueOf(serverId: RaftPeerId | undefined): TargetQueue {
    let targetQueue = this.#queues.get(serverId);
    if (targetQueue === undefined) {
      targetQueue = new TargetQueue(this.#core, serverId);
      this.#queues.set(serverId, targetQueue);
    }
    return targetQueue;
  }
}
