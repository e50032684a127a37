import type { Socket } from 'node:net';
import { Deque } from '../../common/deque.js';
import type { Logger } from '../../common/logger.js';
import type { Timer, Timers } from '../../common/runtime.js';
import { MalformedMessageError } from '../../proto/wire/errors.js';
import { addressOf, type RefusalLog } from '../grpc/refusal-log.js';
import { local, tooLarge } from '../memory/stream.js';
import { messageBytes } from '../message-bytes.js';
import {
  NO_CERTIFICATE,
  type OutgoingMessage,
  type PeerIdentity,
  type RpcStatus,
  StatusCode,
  type StreamHandler,
  type TransportLimits,
} from '../transport.js';
import {
  correlationIdOfStart,
  decodeEnvelope,
  ENVELOPE_MAX_BYTES,
  type Envelope,
  encodeFrame,
} from './envelope.js';
import { exceptionReplyOf } from './exception-reply.js';
import { FrameReader, type OversizedFrame } from './frame-reader.js';
import { FrameWriter } from './frame-writer.js';
import { heartbeatReplyForRatis } from './heartbeat-reply.js';
import type { MemoryBudget } from './memory-budget.js';
import { emptyHead, headOf, isHeartbeat, isQuery, type MessageHead } from './message-head.js';
import { APPEND, METHOD_BY_FIELD, type Method, ORDERED, UNORDERED } from './methods.js';
import {
  type OpenRequest,
  OrderedRequests,
  ServedStream,
  type StreamHost,
} from './server-stream.js';

/** No further request is read while this many have no reply. */
const OPEN_MAX = 65_536;
/** The same for unordered queries, whose replies may be far larger than they are. */
const QUERIES_MAX = 128;
/** How long a client gets to read the last replies, before its connection is reset. */
const LINGER_MS = 10_000;
const HTTP2_PREFACE = 'PRI * HTTP/2';

export interface ServerConnectionOptions {
  readonly limits: TransportLimits;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly refusals: RefusalLog;
  /** For incomplete requests. */
  readonly inbound: MemoryBudget<ServerConnection>;
  /** For replies that their clients have not read. */
  readonly outbound: MemoryBudget<ServerConnection>;
  handlerOf(method: Method): StreamHandler | undefined;
}

/** The place of a reply among those that leave in the order of their requests. */
interface Slot {
  frame: readonly Uint8Array[] | undefined;
}

/**
 * One accepted connection. Requests are executed concurrently. Replies to Ratis leave in the order
 * of the requests (spec: wire-netty A3), those to Kontiki as soon as they are ready.
 */
export class ServerConnection implements StreamHost {
  readonly peer: PeerIdentity;
  readonly #socket: Socket;
  readonly #options: ServerConnectionOptions;
  readonly #reader: FrameReader;
  readonly #writer: FrameWriter;
  readonly #slots = new Deque<Slot>();
  readonly #streams = new Set<ServedStream>();
  readonly #paused = new Set<ServedStream>();
  /** A client has one window for the leader, and one for requests that name this server. */
  readonly #leaderWindow = new OrderedRequests(() => this.#openStream(ORDERED));
  readonly #serverWindow = new OrderedRequests(() => this.#openStream(ORDERED));
  /** Bytes of the replies in `#slots`. */
  #heldBytes = 0;
  #openCount = 0;
  #queryCount = 0;
  #isNew = true;
  #isReadScheduled = false;
  /** No further request is executed. */
  #isClosing = false;
  #lingerTimer: Timer | undefined;

  constructor(socket: Socket, options: ServerConnectionOptions) {
    const { limits, timers, logger } = options;
    this.peer = { remoteAddress: addressOf(socket), ...NO_CERTIFICATE };
    this.#socket = socket;
    this.#options = options;
    this.#reader = new FrameReader(limits.maxInboundMessageBytes + ENVELOPE_MAX_BYTES);
    this.#writer = new FrameWriter(socket, timers, limits.sendBufferBytes);
    socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    socket.on('drain', () => this.#afterReply());
    socket.on('error', ({ message }) => {
      logger.log('debug', `connection from ${this.peer.remoteAddress} lost: ${message}`);
    });
    socket.on('close', () => this.#onClosed());
  }

  setPaused(stream: ServedStream, isPaused: boolean): void {
    if (isPaused) this.#paused.add(stream);
    else if (this.#paused.delete(stream)) this.#readSoon();
  }

  ended(stream: ServedStream): void {
    this.#streams.delete(stream);
    this.setPaused(stream, false);
  }

  handlerFailed(error: Error): void {
    this.#options.logger.log('error', `a request of ${this.peer.remoteAddress} failed`, { error });
  }

  /** Executes no further request, and closes once the others have their replies. */
  finish(): void {
    this.#isClosing = true;
    // Unread input would turn the close into a reset, which can lose the last replies.
    this.#socket.resume();
    if (this.#openCount > 0 || this.#lingerTimer !== undefined || this.#socket.destroyed) return;
    this.#socket.end();
    this.#lingerTimer = this.#options.timers.schedule(LINGER_MS, () => this.destroy());
  }

  destroy(): void {
    this.#isClosing = true;
    this.#socket.destroy();
  }

  refuse(reason: string): void {
    this.#options.refusals.warn(this.peer.remoteAddress, reason);
    this.destroy();
  }

  #onClosed(): void {
    this.#isClosing = true;
    this.#lingerTimer?.cancel();
    const status = local(StatusCode.CANCELLED, 'connection closed');
    for (const stream of this.#streams) stream.abort(status);
    this.#options.inbound.set(this, 0);
    this.#options.outbound.set(this, 0);
  }

  #onData(chunk: Buffer): void {
    if (this.#isClosing) return;
    if (this.#isNew && chunk.toString('latin1', 0, HTTP2_PREFACE.length) === HTTP2_PREFACE) {
      this.refuse('it speaks gRPC, but raft.rpc.type is NETTY here');
      return;
    }
    this.#isNew = false;
    this.#reader.push(chunk);
    this.#read();
  }

  get #hasCapacity(): boolean {
    return (
      this.#paused.size === 0 &&
      this.#openCount < OPEN_MAX &&
      this.#queryCount < QUERIES_MAX &&
      this.#heldBytes <= this.#options.limits.sendBufferBytes &&
      !this.#writer.isFull
    );
  }

  /** Not at once: the caller is a service, which must not get a request from inside of its call. */
  #readSoon(): void {
    if (this.#isReadScheduled || !this.#socket.isPaused()) return;
    this.#isReadScheduled = true;
    this.#options.timers.defer(() => {
      this.#isReadScheduled = false;
      this.#read();
    });
  }

  #read(): void {
    try {
      while (!this.#isClosing && this.#hasCapacity) {
        const frame = this.#reader.next();
        if (frame === undefined) break;
        if (frame instanceof Uint8Array) this.#execute(decodeEnvelope(frame));
        else this.#refuseOversized(frame);
      }
    } catch (error) {
      if (!(error instanceof MalformedMessageError)) throw error;
      this.refuse(`not Netty RPC, or corrupted: ${error.message}`);
    }
    if (this.#isClosing) return;
    if (this.#hasCapacity) this.#socket.resume();
    else this.#socket.pause();
    this.#options.inbound.set(this, this.#reader.heldBytes);
  }

  /** A Kontiki client is told why, so that it does not send the request again. */
  #refuseOversized({ sizeBytes, start }: OversizedFrame): void {
    const limit = this.#options.limits.maxInboundMessageBytes;
    const reason = `a request is larger than raft.grpc.message.size.max ${limit}`;
    const correlationId = correlationIdOfStart(start);
    const status = tooLarge(sizeBytes, limit, '');
    if (correlationId === 0 || status === undefined) {
      this.refuse(reason);
      return;
    }
    this.#options.refusals.warn(this.peer.remoteAddress, reason);
    this.#writer.write(encodeFrame(exceptionReplyOf(status, emptyHead(), correlationId)));
    this.finish();
  }

  #execute(envelope: Envelope): void {
    const { field, message } = envelope;
    const head = headOf(message);
    const method = METHOD_BY_FIELD.get(field);
    const request = this.#accept(envelope, head, method);
    if (method === undefined) {
      request.fail(local(StatusCode.UNIMPLEMENTED, `unknown kind of request: field ${field}`));
    } else if (method === UNORDERED && head.seqNum !== 0) {
      (head.toLeader ? this.#leaderWindow : this.#serverWindow).take(request, head, message);
    } else this.#openStream(method).take(request, message, true);
  }

  #openStream(method: Method): ServedStream {
    const stream = new ServedStream(this, this.#options.handlerOf(method) ?? notServed(method));
    this.#streams.add(stream);
    return stream;
  }

  #accept(envelope: Envelope, head: MessageHead, method: Method | undefined): OpenRequest {
    const { correlationId } = envelope;
    const slot: Slot | undefined = correlationId === 0 ? { frame: undefined } : undefined;
    const queries = Number(method === UNORDERED && head.seqNum === 0 && isQuery(head));
    const isRatisHeartbeat = correlationId === 0 && method === APPEND && isHeartbeat(head);
    const heartbeat = isRatisHeartbeat ? envelope.message : undefined;
    if (slot !== undefined) this.#slots.push(slot);
    this.#openCount++;
    this.#queryCount += queries;
    const send = (reply: Envelope<OutgoingMessage>) => {
      this.#openCount--;
      this.#queryCount -= queries;
      if (!this.#socket.destroyed) this.#send(encodeFrame(reply), slot);
    };
    const fail = (status: RpcStatus) => send(exceptionReplyOf(status, head, correlationId));
    const reply = (given: OutgoingMessage) => {
      const message = heartbeat === undefined ? given : heartbeatReplyForRatis(heartbeat, given);
      const limit = this.#options.limits.maxOutboundMessageBytes;
      const refusal = tooLarge(messageBytes(message), limit, 'sending ');
      if (refusal !== undefined) fail(refusal);
      else send({ correlationId, field: method?.replyField ?? 0, message });
    };
    return { reply, fail };
  }

  #send(frame: readonly Uint8Array[], slot: Slot | undefined): void {
    if (slot === undefined) this.#writer.write(frame);
    else {
      slot.frame = frame;
      this.#heldBytes += messageBytes(frame);
      for (let due = this.#slots.at(0)?.frame; due !== undefined; due = this.#slots.at(0)?.frame) {
        this.#slots.shift();
        this.#heldBytes -= messageBytes(due);
        this.#writer.write(due);
      }
    }
    this.#afterReply();
  }

  #afterReply(): void {
    // Only a buffer above the socket's own mark is followed by an event that corrects the count.
    const unread = this.#socket.writableNeedDrain ? this.#socket.writableLength : 0;
    this.#options.outbound.set(this, this.#heldBytes + unread);
    if (this.#isClosing) this.finish();
    else this.#readSoon();
  }
}

function notServed({ path }: Method): StreamHandler {
  return (stream) => {
    stream.end(local(StatusCode.UNIMPLEMENTED, `method not found: ${path}`));
    return { onMessage: () => undefined, onEnd: () => undefined };
  };
}
