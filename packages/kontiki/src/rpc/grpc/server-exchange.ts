import { toError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime, Timer } from '../../common/runtime.js';
import { messageBytes } from '../message-bytes.js';
import type { MessagePool } from '../message-pool.js';
import {
  type OutgoingMessage,
  type PeerIdentity,
  type RpcStatus,
  StatusCode,
  type StreamListener,
  type TransportLimits,
} from '../transport.js';
import { FrameReader, type MayRead } from './frame-reader.js';
import { FrameWriter, type WriteListener } from './frame-writer.js';
import type { BulkMeter } from './http2/bulk-meter.js';
import { ErrorCode } from './http2/frames.js';
import type { Http2Stream } from './http2/stream.js';
import type { ConnectionMemory } from './inbound-memory.js';
import type { ConnectionOutput, OutboundStream } from './outbound-memory.js';
import { encodeTrailers, localStatus, statusOfReset } from './status.js';

export interface ExchangeContext {
  readonly limits: TransportLimits;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly path: string;
  /** The request named a `grpc-encoding` other than identity; uncompressed messages still work. */
  readonly isEncodingUnsupported: boolean;
  readonly peer: PeerIdentity;
  readonly memory: ConnectionMemory;
  readonly output: ConnectionOutput;
  readonly pool: MessagePool;
  /** Whether the stream begins by lending its large messages from the pool. */
  readonly isLending: boolean;
  readonly bulk: BulkMeter;
  /** The caller's deadline, milliseconds from now. */
  readonly timeoutMs: number | undefined;
}

type ExchangeListener = StreamListener & WriteListener & { mayRead?: MayRead };

const ACCEPTED_ENCODINGS = { 'grpc-accept-encoding': 'identity' } as const;

/** Response headers in grpc-java's order, sent with the first message (spec: wire-grpc 3.1). */
const RESPONSE_HEADERS = {
  ':status': '200',
  'content-type': 'application/grpc',
  'grpc-encoding': 'identity',
  ...ACCEPTED_ENCODINGS,
} as const;

/** The server's end of one HTTP/2 stream, shared by unary calls and bidirectional streams. */
export class ServerExchange implements OutboundStream {
  readonly context: ExchangeContext;
  readonly #http2: Http2Stream;
  readonly #writer: FrameWriter;
  readonly #deadlineTimer: Timer | undefined;
  #writeListener: WriteListener | undefined;
  #listener: ExchangeListener | undefined;
  #reader: FrameReader | undefined;
  /** The unsent bytes that are counted in the outbound memory. */
  #countedBytes = 0;
  #ended = false;
  #responded = false;

  constructor(http2: Http2Stream, context: ExchangeContext) {
    this.context = context;
    this.#http2 = http2;
    const { timers } = context.runtime;
    this.#writer = new FrameWriter({
      sendBufferBytes: context.limits.sendBufferBytes,
      onDrain: () => this.#guard((listener) => listener.onDrain?.()),
      onWritten: (byteCount) => {
        this.#count();
        this.#writeListener?.onWritten?.(byteCount);
      },
    });
    context.output.streams.add(this);
    http2.source = this.#writer;
    http2.listener = {
      onData: (chunk) => this.#reader?.push(chunk),
      onRemoteEnd: () => this.#reader?.end(),
      onMoveRequested: () => this.#guard((listener) => listener.onMoveRequested?.()),
      onClose: (code) => this.#onClose(code),
    };
    if (context.timeoutMs !== undefined) {
      this.#deadlineTimer = timers.schedule(context.timeoutMs, () => this.#onDeadline(), true);
    }
  }

  get bufferedBytes(): number {
    return this.#writer.bufferedBytes;
  }

  get isEnded(): boolean {
    return this.#ended;
  }

  /** Starts to read and write. */
  start(listener: ExchangeListener, paused: boolean): void {
    this.#writeListener = listener;
    if (this.#ended) return;
    const { limits, runtime, memory, isEncodingUnsupported } = this.context;
    this.#listener = listener;
    this.#reader = new FrameReader(
      this.#http2,
      {
        maxMessageBytes: limits.maxInboundMessageBytes,
        timers: runtime.timers,
        isPaused: paused,
        isEncodingUnsupported,
        memory,
        mayRead: listener.mayRead?.bind(listener),
        pacer: this.context.pool.pacer,
      },
      {
        onMessage: (message) => {
          this.context.bulk.count(message.length);
          this.#guard((to) => to.onMessage(message));
        },
        onReadEnd: (truncated) => this.#onReadEnd(truncated),
        onReadFailure: (status) => this.#failLocally(status),
      },
    );
    this.lendMessages(this.context.isLending);
  }

  send(message: OutgoingMessage): boolean {
    if (this.#ended) return true;
    const size = messageBytes(message);
    const limit = this.context.limits.maxOutboundMessageBytes;
    if (size <= limit) {
      if (!this.#responded) this.#http2.respond(RESPONSE_HEADERS);
      this.#responded = true;
      this.context.bulk.count(size);
      const hasCapacity = this.#writer.send(message);
      this.#http2.wake();
      this.#count();
      return hasCapacity;
    }
    const text = `message of ${size} bytes is larger than the sending limit of ${limit}`;
    const status = localStatus(StatusCode.RESOURCE_EXHAUSTED, text);
    this.#sendEnd(status);
    this.#notifyEndLater(status);
    return true;
  }

  pause(): void {
    this.#reader?.pause();
  }

  resume(): void {
    this.#reader?.resume();
  }

  keep(byteCount: number): void {
    this.#reader?.keep(byteCount);
  }

  lendMessages(isLending: boolean): void {
    this.#reader?.lendFrom(isLending ? this.context.pool : undefined);
  }

  /** Ends the exchange: queued messages first, then the trailers. */
  end(status: RpcStatus): void {
    this.#sendEnd(status);
    this.#listener = undefined;
  }

  refuse(): void {
    const text = 'unread replies exceed the memory limit of the server';
    const status = localStatus(StatusCode.RESOURCE_EXHAUSTED, text);
    this.#abandon(ErrorCode.ENHANCE_YOUR_CALM, status);
  }

  #count(): void {
    const { bufferedBytes } = this.#writer;
    const addedBytes = bufferedBytes - this.#countedBytes;
    this.#countedBytes = bufferedBytes;
    this.context.output.change(addedBytes);
  }

  #sendEnd(status: RpcStatus): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#reader?.stop();
    const trailers = encodeTrailers(status);
    if (this.#responded) {
      this.#http2.end(trailers);
      return;
    }
    const { ':status': httpStatus, 'content-type': contentType } = RESPONSE_HEADERS;
    const accepted = this.context.isEncodingUnsupported ? ACCEPTED_ENCODINGS : {};
    const front = { ':status': httpStatus, 'content-type': contentType, ...accepted };
    this.#http2.end({ ...front, ...trailers });
  }

  #onReadEnd(truncated: boolean): void {
    if (truncated) {
      this.#failLocally(localStatus(StatusCode.INTERNAL, 'peer half-closed inside a message'));
    } else {
      this.#guard((listener) => listener.onHalfClose?.());
    }
  }

  #failLocally(status: RpcStatus): void {
    if (this.#ended) return;
    this.#sendEnd(status);
    this.#notifyEnd(status);
  }

  /**
   * Applies even after a local `end`: a caller that never reads would keep its reply here forever.
   */
  #onDeadline(): void {
    const status = localStatus(StatusCode.DEADLINE_EXCEEDED, 'deadline exceeded');
    if (this.#writer.bufferedBytes === 0) this.#failLocally(status);
    else this.#abandon(ErrorCode.CANCEL, status);
  }

  /** Ends the exchange and drops the data that the peer has not read. */
  #abandon(http2Code: number, status: RpcStatus): void {
    this.#writer.stop();
    this.#count();
    this.#http2.reset(http2Code);
    if (this.#ended) return;
    this.#ended = true;
    this.#reader?.stop();
    this.#notifyEndLater(status);
  }

  /** `code` is that of a reset; undefined if the connection was lost. */
  #onClose(code: number | undefined): void {
    this.#deadlineTimer?.cancel();
    this.#writer.stop();
    this.#count();
    this.context.output.streams.delete(this);
    this.#writeListener?.onGone?.();
    if (this.#ended) return;
    this.#ended = true;
    this.#reader?.stop();
    const lost = `connection to ${this.context.peer.remoteAddress} lost`;
    this.#notifyEnd(
      code === undefined ? localStatus(StatusCode.UNAVAILABLE, lost) : statusOfReset(code),
    );
  }

  #notifyEndLater(status: RpcStatus): void {
    this.context.runtime.timers.enqueue(() => this.#notifyEnd(status));
  }

  #notifyEnd(status: RpcStatus): void {
    const listener = this.#listener;
    this.#listener = undefined;
    try {
      listener?.onEnd(status);
    } catch (error) {
      this.#logFailure(error);
    }
  }

  /**
   * An exception from a handler ends its stream, like an unchecked exception in Ratis (spec:
   * wire-grpc 4.5).
   */
  #guard(callback: (listener: ExchangeListener) => void): void {
    const listener = this.#listener;
    if (listener === undefined || this.#ended) return;
    try {
      callback(listener);
    } catch (error) {
      this.#logFailure(error);
      this.#failLocally(localStatus(StatusCode.UNKNOWN, 'Application error processing RPC'));
    }
  }

  #logFailure(error: unknown): void {
    const { logger, path, peer } = this.context;
    const fields = { error: toError(error), remoteAddress: peer.remoteAddress };
    logger.log('error', `handler of ${path} failed`, fields);
  }
}
