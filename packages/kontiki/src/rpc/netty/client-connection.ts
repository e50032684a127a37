import { connect, type Socket } from 'node:net';
import { equalBytes } from '../../common/bytes.js';
import { messageOf, toError } from '../../common/errors.js';
import type { Runtime, Timer } from '../../common/runtime.js';
import { MalformedMessageError } from '../../proto/wire/errors.js';
import { withFacts } from '../connection-facts.js';
import { dial } from '../dial.js';
import { ConnectionError } from '../grpc/errors.js';
import type { Target } from '../grpc/target.js';
import { local, tooLarge } from '../memory/stream.js';
import {
  type OutgoingMessage,
  type RpcStatus,
  StatusCode,
  type TransportLimits,
} from '../transport.js';
import {
  correlationIdOfStart,
  decodeEnvelope,
  ENVELOPE_MAX_BYTES,
  type Envelope,
  encodeFrame,
} from './envelope.js';
import { statusOfExceptionReply } from './exception-reply.js';
import { FrameReader, type OversizedFrame } from './frame-reader.js';
import { FrameWriter } from './frame-writer.js';
import { encodeHead, headOf, type MessageHead } from './message-head.js';
import {
  APPEND,
  ELECTION,
  GROUP_LIST,
  type Method,
  READ_INDEX,
  ReplyField,
  SNAPSHOT,
  VOTE,
} from './methods.js';

/** An idle connection is probed by TCP after this long. */
export const TCP_KEEPALIVE_MS = 10_000;

const NO_READ_INDEX = local(
  StatusCode.UNIMPLEMENTED,
  'a Ratis leader gives no read index over Netty; read at the leader',
);
/** The bytes that a reply of Ratis can start with. */
const REPLY_TAGS = new Set(Object.values(ReplyField).map((field) => field * 8 + 2));
/** Any id will do but that of zeros, which Ratis reserves. */
const SOME_CLIENT_ID = new Uint8Array(16).fill(1);
const SKIPPED = local(StatusCode.UNKNOWN, 'the server did not reply; see its log');

/** The reply message, or why there is none. */
export type Outcome = Uint8Array | RpcStatus;

/** A request that awaits its reply. */
export interface Request {
  readonly method: Method;
  readonly head: MessageHead;
  /** Called once, unless the request is abandoned, and never from inside of `send`. */
  onOutcome(outcome: Outcome): void;
}

export interface ClientConnectionOptions {
  readonly target: string;
  readonly address: Target;
  readonly limits: TransportLimits;
  readonly runtime: Runtime;
  onConnected(): void;
  /** The socket is closed, and every request has its outcome. */
  onClosed(status: RpcStatus): void;
}

/** The status of a request whose connection failed. */
export function unavailable(target: string, reason: string, cause?: Error): RpcStatus {
  const message = `${target}: ${reason}`;
  const error = new ConnectionError(message, cause === undefined ? undefined : { cause });
  return { ...local(StatusCode.UNAVAILABLE, message), cause: error };
}

/** Whether a reply of Ratis can belong to the request (spec: wire-netty A3). */
function belongsTo({ method, head }: Request, field: number, reply: MessageHead): boolean {
  if (field === ReplyField.EXCEPTION) return reply.callId === head.callId;
  if (field !== (method === READ_INDEX ? GROUP_LIST : method).replyField) return false;
  const mayLackCallId = method === VOTE || method === SNAPSHOT || method === ELECTION;
  if (reply.callId !== head.callId && !(mayLackCallId && reply.callId === 0)) return false;
  // Groups share the connection, and count their calls on their own.
  return !(mayLackCallId || method === APPEND) || equalBytes(reply.groupId, head.groupId);
}

/**
 * One TCP connection to a server. A Kontiki server repeats the correlation id of each request, and
 * replies in any order. A Ratis server replies in the order of the requests, but may skip some.
 */
export class ClientConnection {
  readonly #options: ClientConnectionOptions;
  readonly #socket: Socket;
  readonly #reader: FrameReader;
  readonly #writer: FrameWriter;
  /** By correlation id, oldest first. Abandoned ones stay, so that no other gets their reply. */
  readonly #pending = new Map<number, Request>();
  readonly #awaited = new Set<Request>();
  readonly #onDrain = new Set<() => void>();
  readonly #connectTimer: Timer;
  #silenceTimer: Timer | undefined;
  #hasHeard = false;
  #nextId = 1;
  #server: 'unknown' | 'kontiki' | 'ratis' = 'unknown';
  #isConnected = false;
  #isRetired = false;
  /** Set once the connection is closing. */
  #failure: RpcStatus | undefined;

  constructor(options: ClientConnectionOptions) {
    const { address, limits, runtime } = options;
    this.#options = options;
    const keepAlive = { keepAlive: true, keepAliveInitialDelay: TCP_KEEPALIVE_MS };
    this.#socket = dial(address, (to) => connect({ ...to, ...keepAlive, noDelay: true }));
    this.#reader = new FrameReader(limits.maxInboundMessageBytes + ENVELOPE_MAX_BYTES);
    this.#writer = new FrameWriter(this.#socket, runtime.timers, limits.sendBufferBytes);
    this.#connectTimer = runtime.timers.schedule(limits.connectTimeoutMs, () =>
      this.#fail(`connect failed: timed out after ${limits.connectTimeoutMs} ms`),
    );
    this.#socket.on('connect', () => {
      this.#isConnected = true;
      this.#connectTimer.cancel();
      options.onConnected();
    });
    this.#socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    this.#socket.on('drain', () => this.#drained());
    this.#socket.on('error', (error: NodeJS.ErrnoException) => {
      const step = this.#isConnected ? 'connection lost' : 'connect failed';
      this.#fail(`${step}: ${error.message || error.code}`, error);
    });
    this.#socket.on('end', () => this.#fail('connection closed by the server'));
    this.#socket.on('close', () => this.#onClosed());
  }

  get isConnected(): boolean {
    return this.#isConnected;
  }

  /** False once new requests belong on another connection. */
  get isUsable(): boolean {
    return !this.#isRetired && this.#failure === undefined;
  }

  /** The number of requests whose replies somebody waits for. */
  get awaitedCount(): number {
    return this.#awaited.size;
  }

  /** True once the server has proved to be Kontiki. */
  get isKontiki(): boolean {
    return this.#server === 'kontiki';
  }

  get isFull(): boolean {
    return this.#failure === undefined && this.#writer.isFull;
  }

  get bufferedBytes(): number {
    return this.#socket.writableLength;
  }

  /** Calls `callback` once, when the connection is no longer full. */
  whenDrained(callback: () => void): void {
    this.#onDrain.add(callback);
  }

  send(request: Request, message: OutgoingMessage): void {
    const { method, head } = request;
    const correlationId = this.#nextId++;
    this.#pending.set(correlationId, request);
    this.#awaited.add(request);
    // Ratis would not reply to a read index request at all, so it gets a harmless one instead.
    const fallback =
      method === READ_INDEX
        ? {
            field: GROUP_LIST.requestField,
            message: encodeHead({ ...head, requestorId: SOME_CLIENT_ID }),
          }
        : undefined;
    const envelope = { correlationId, field: method.requestField, message };
    this.#writer.write(encodeFrame(envelope, fallback));
    if (this.#silenceTimer === undefined) this.#watchSilence();
  }

  /** Nobody waits for the reply any more. The server may still execute the request. */
  abandon(request: Request): void {
    this.#awaited.delete(request);
    this.#closeIfRetired();
  }

  /** Takes no new requests, and closes when no reply is awaited. */
  retire(): void {
    this.#isRetired = true;
    this.#closeIfRetired();
  }

  /** Closes the socket. Awaited requests then fail with `status`. */
  close(status: RpcStatus): void {
    this.#failure ??= status;
    this.#socket.destroy();
  }

  #fail(reason: string, cause?: Error): void {
    if (this.#failure !== undefined) return;
    const status = unavailable(this.#options.target, reason, cause);
    if (!this.#isConnected) withFacts(status.cause as Error, { wasNeverOpen: true });
    this.close(status);
  }

  #closeIfRetired(): void {
    if (this.#isRetired && this.#awaited.size === 0) this.#fail('connection closed');
  }

  #onClosed(): void {
    const status = this.#failure ?? unavailable(this.#options.target, 'connection closed');
    this.#failure = status;
    this.#connectTimer.cancel();
    this.#silenceTimer?.cancel();
    for (const id of this.#pending.keys()) this.#settle(id, status);
    this.#drained();
    this.#options.onClosed(status);
  }

  #drained(): void {
    const callbacks = [...this.#onDrain];
    this.#onDrain.clear();
    for (const callback of callbacks) callback();
  }

  /**
   * The protocol has no ping, and TCP needs many minutes to give up on unacknowledged data. Silence
   * counts only against appends and abandoned requests: all others have a timeout of their own.
   */
  #watchSilence(): void {
    const { limits, runtime } = this.#options;
    this.#hasHeard = false;
    const check = () => {
      this.#silenceTimer = undefined;
      if (this.#pending.size === 0 || this.#failure !== undefined) return;
      const isSilent = !this.#hasHeard;
      this.#watchSilence();
      if (!isSilent) return;
      if ([...this.#pending.values()].some(({ method }) => method === APPEND)) {
        this.#fail(`connection lost: no reply for ${limits.keepaliveTimeoutMs} ms`);
      } else if (this.#awaited.size < this.#pending.size) this.retire();
    };
    this.#silenceTimer = runtime.timers.schedule(limits.keepaliveTimeoutMs, check, true);
  }

  #onData(chunk: Buffer): void {
    this.#hasHeard = true;
    this.#reader.push(chunk);
    try {
      while (this.#failure === undefined) {
        const frame = this.#reader.next();
        if (frame === undefined) return;
        if (frame instanceof Uint8Array) this.#onReply(decodeEnvelope(frame));
        else this.#onOversized(frame);
      }
    } catch (error) {
      if (!(error instanceof MalformedMessageError)) throw error;
      const what =
        this.#server === 'unknown'
          ? 'peer does not speak Netty RPC; check its raft.rpc.type'
          : `malformed reply: ${messageOf(error)}`;
      this.#fail(what, toError(error));
    }
  }

  #onOversized({ sizeBytes, start }: OversizedFrame): void {
    const status = tooLarge(sizeBytes, this.#options.limits.maxInboundMessageBytes, '');
    const id = correlationIdOfStart(start);
    if (id === 0 && this.#server === 'unknown' && !REPLY_TAGS.has(start[0] ?? 0)) {
      throw new MalformedMessageError(`a frame of ${sizeBytes} bytes`);
    }
    const [oldest = 0] = this.#pending.keys();
    this.#fail(`a reply of ${sizeBytes} bytes exceeds raft.grpc.message.size.max`);
    if (status !== undefined) this.#settle(id === 0 ? oldest : id, status);
  }

  #onReply(reply: Envelope): void {
    const { correlationId, field, message } = reply;
    const outcome = field === ReplyField.EXCEPTION ? statusOfExceptionReply(reply) : message;
    if (correlationId === 0) {
      this.#onReplyOfRatis(field, headOf(message), outcome);
      return;
    }
    const expected = this.#pending.get(correlationId)?.method.replyField ?? field;
    if (field !== expected && field !== ReplyField.EXCEPTION) {
      throw new MalformedMessageError('the reply is not of the kind of the request');
    }
    this.#server = 'kontiki';
    this.#settle(correlationId, outcome);
  }

  /** A reply that belongs to no request is ignored. */
  #onReplyOfRatis(field: number, head: MessageHead, outcome: Outcome): void {
    this.#server = 'ratis';
    const skipped: number[] = [];
    for (const [id, request] of this.#pending) {
      if (belongsTo(request, field, head)) {
        for (const earlier of skipped) this.#settle(earlier, SKIPPED);
        this.#settle(id, request.method === READ_INDEX ? NO_READ_INDEX : outcome);
        return;
      }
      skipped.push(id);
    }
  }

  #settle(correlationId: number, outcome: Outcome): void {
    const request = this.#pending.get(correlationId);
    this.#pending.delete(correlationId);
    if (request === undefined || !this.#awaited.delete(request)) return;
    this.#closeIfRetired();
    request.onOutcome(outcome);
  }
}
