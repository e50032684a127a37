import { Deque } from '../../common/deque.js';
import { toError } from '../../common/errors.js';
import { lengthFieldSize, numberFieldSize, Writer } from '../../proto/wire/writer.js';
import type { CallId } from '../../protocol/ids.js';
import { joined, local } from '../memory/stream.js';
import {
  type OutgoingMessage,
  type PeerIdentity,
  type RpcStatus,
  type ServerStream,
  StatusCode,
  type StreamHandler,
  type StreamListener,
} from '../transport.js';
import { headOf, type MessageHead } from './message-head.js';

/** A request that must get exactly one reply. */
export interface OpenRequest {
  reply(message: OutgoingMessage): void;
  fail(status: RpcStatus): void;
}

/** What a stream uses of its connection. */
export interface StreamHost {
  readonly peer: PeerIdentity;
  /** No further request is read while any stream is paused. */
  setPaused(stream: ServedStream, isPaused: boolean): void;
  ended(stream: ServedStream): void;
  handlerFailed(error: Error): void;
}

/**
 * Presents requests to a service as a stream: its messages are their replies, in order, and its end
 * fails those that have none.
 */
export class ServedStream implements ServerStream {
  /** The connection applies the back-pressure, by reading no further requests. */
  readonly bufferedBytes = 0;
  readonly #host: StreamHost;
  readonly #handler: StreamHandler;
  readonly #open = new Deque<OpenRequest>();
  #listener: StreamListener | undefined;
  #isOver = false;

  constructor(host: StreamHost, handler: StreamHandler) {
    this.#host = host;
    this.#handler = handler;
  }

  get peer(): PeerIdentity {
    return this.#host.peer;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  take(request: OpenRequest, message: Uint8Array, isLast: boolean): void {
    this.#open.push(request);
    try {
      this.#listener ??= this.#handler(this);
      if (!this.#isOver) this.#listener.onMessage(message);
      if (isLast && !this.#isOver) this.#listener.onHalfClose?.();
    } catch (error) {
      this.#host.handlerFailed(toError(error));
      this.abort(local(StatusCode.UNKNOWN, 'Application error processing RPC'));
    }
  }

  send(message: OutgoingMessage): boolean {
    this.#open.shift()?.reply(message);
    return true;
  }

  end(status: RpcStatus): void {
    if (this.#isOver) return;
    this.#isOver = true;
    for (const request of this.#open.takeFrom(0)) request.fail(status);
    this.#host.ended(this);
  }

  /** Ends the stream without the service having asked for it. */
  abort(status: RpcStatus): void {
    if (this.#isOver) return;
    this.end(status);
    this.#listener?.onEnd(status);
  }

  pause(): void {
    if (!this.#isOver) this.#host.setPaused(this, true);
  }

  resume(): void {
    this.#host.setPaused(this, false);
  }
}

/** The request at another position. A repeated protobuf field overrides the earlier one. */
function renumbered(message: Uint8Array, seqNum: CallId): Uint8Array {
  const windowBytes = numberFieldSize(seqNum) + 2;
  const writer = new Writer(lengthFieldSize(lengthFieldSize(windowBytes)));
  writer.head(0x0a, lengthFieldSize(windowBytes));
  writer.head(0x7a, windowBytes);
  writer.numberField(0x08, seqNum);
  writer.boolField(0x10, true);
  return joined([message, writer.bytes]);
}

/**
 * The ordered requests of one sliding window on a connection, executed in arrival order (spec:
 * wire-netty A5). After one was refused, the following are refused too, until the client starts its
 * window again: they would overtake the refused one.
 */
export class OrderedRequests {
  readonly #open: () => ServedStream;
  #stream: ServedStream | undefined;
  #nextSeqNum = 0;
  #hasFailed = false;

  constructor(open: () => ServedStream) {
    this.#open = open;
  }

  take(request: OpenRequest, head: MessageHead, message: Uint8Array): void {
    let isNumbered = head.seqNum === this.#nextSeqNum;
    if (this.#stream === undefined || this.#stream.isOver) {
      if (this.#hasFailed && !head.isFirst) {
        request.fail(local(StatusCode.OK, ''));
        return;
      }
      this.#stream = this.#open();
      this.#hasFailed = false;
      const { seqNum, isFirst } = head;
      isNumbered = isFirst && typeof seqNum === 'number' && seqNum > 0;
      this.#nextSeqNum = isNumbered ? Number(seqNum) : 1;
    }
    const seqNum = this.#nextSeqNum++;
    const watched: OpenRequest = {
      reply: (reply) => {
        this.#hasFailed ||= !headOf(reply).success;
        request.reply(reply);
      },
      fail: (status) => {
        this.#hasFailed = true;
        request.fail(status);
      },
    };
    this.#stream.take(watched, isNumbered ? message : renumbered(message, seqNum), false);
  }
}
