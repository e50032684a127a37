import type { Http2Session, ServerHttp2Stream } from 'node:http2';
import { toError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime, Timer } from '../../common/runtime.js';
import { messageBytes } from '../message-bytes.js';
import {
  type OutgoingMessage,
  type PeerIdentity,
  type RpcStatus,
  StatusCode,
  type TransportLimits,
} from '../transport.js';
import { FrameReader } from './frame-reader.js';
import { FrameWriter, type WriteListener } from './frame-writer.js';
import { constants } from './http2.js';
import { NO_DATE } from './http2-options.js';
import type { ConnectionMemory } from './inbound-memory.js';
import type { ConnectionOutput, OutboundStream } from './outbound-memory.js';
import { releaseOutsideReads, resetOutsideReads } from './outside-reads.js';
import { encodeTrailers, localStatus, statusOfReset } from './status.js';
import { WindowShare } from './window-share.js';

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
  /** The caller's deadline, milliseconds from now. */
  readonly timeoutMs: number | undefined;
}

export interface ExchangeListener {
  onMessage(message: Uint8Array): void;
  onHalfClose(): void;
  /** The peer, the deadline or a failure ended the exchange. Never called after `end`. */
  onEnd(status: RpcStatus): void;
  onDrain(): void;
}

const ACCEPTED_ENCODINGS = { 'grpc-accept-encoding': 'identity' } as const;

/** Response headers in grpc-java's order, sent with the first message (spec: wire-grpc 3.1). */
const RESPONSE_HEADERS = {
  ':status': 200,
  'content-type': 'application/grpc',
  'grpc-encoding': 'identity',
  ...ACCEPTED_ENCODINGS,
} as const;

/** The server's end of one HTTP/2 stream, shared by unary calls and bidirectional streams. */
export class ServerExchange implements OutboundStream {
  readonly context: ExchangeContext;
  readonly #http2: ServerHttp2Stream;
  /** Kept because a destroyed stream forgets it. */
  readonly #session: Http2Session | undefined;
  readonly #writer: FrameWriter;
  readonly #deadlineTimer: Timer | undefined;
  #writeListener: WriteListener | undefined;
  #listener: ExchangeListener | undefined;
  #reader: FrameReader | undefined;
  /** The unsent bytes that are counted in the outbound memory. */
  #countedBytes = 0;
  #ended = false;
  #responded = false;

  constructor(http2: ServerHttp2Stream, context: ExchangeContext) {
    this.context = context;
    this.#http2 = http2;
    this.#session = http2.session;
    const { timers } = context.runtime;
    this.#writer = new FrameWriter({
      timers,
      sendBufferBytes: context.limits.sendBufferBytes,
      onDrain: () => this.#guard((listener) => listener.onDrain()),
      onWritten: (byteCount) => {
        this.#count();
        this.#writeListener?.onWritten?.(byteCount);
      },
    });
    context.output.streams.add(this);
    http2.once('close', () => this.#onClose());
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
  start(listener: ExchangeListener, paused: boolean, writeListener?: WriteListener): void {
    this.#writeListener = writeListener;
    if (this.#ended) return;
    const { limits, runtime, memory, isEncodingUnsupported } = this.context;
    this.#listener = listener;
    this.#attachWriter();
    this.#reader = new FrameReader(
      this.#http2,
      {
        maxMessageBytes: limits.maxInboundMessageBytes,
        timers: runtime.timers,
        isPaused: paused,
        isEncodingUnsupported,
        memory,
      },
      {
        onMessage: (message) => this.#guard((to) => to.onMessage(message)),
        onReadEnd: (truncated) => this.#onReadEnd(truncated),
        onReadFailure: (status) => this.#failLocally(status),
      },
    );
  }

  send(message: OutgoingMessage): boolean {
    if (this.#ended) return true;
    const size = messageBytes(message);
    const limit = this.context.limits.maxOutboundMessageBytes;
    if (size <= limit) {
      const hasCapacity = this.#writer.send(message);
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

  /** Ends the exchange: queued messages first, then the trailers. */
  end(status: RpcStatus): void {
    this.#sendEnd(status);
    this.#listener = undefined;
  }

  refuse(): void {
    const text = 'unread replies exceed the memory limit of the server';
    const status = localStatus(StatusCode.RESOURCE_EXHAUSTED, text);
    this.#abandon(constants.NGHTTP2_ENHANCE_YOUR_CALM, status);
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
    if (this.#reader === undefined) this.#attachWriter();
    const trailers = encodeTrailers(status);
    this.#writer.end((_sink, last) => this.#writeEnd(last, trailers));
  }

  #attachWriter(): void {
    this.#writer.attach(this.#http2, WindowShare.of(this.#session), () => this.#respond());
  }

  #respond(): void {
    if (this.#responded || !isWritable(this.#http2)) return;
    this.#responded = true;
    this.#http2.respond(RESPONSE_HEADERS, { waitForTrailers: true, ...NO_DATE });
  }

  #writeEnd(last: Uint8Array | undefined, trailers: Record<string, string>): void {
    const http2 = this.#http2;
    if (!isWritable(http2)) return;
    if (!this.#responded) {
      this.#responded = true;
      const { ':status': status, 'content-type': contentType } = RESPONSE_HEADERS;
      const accepted = this.context.isEncodingUnsupported ? ACCEPTED_ENCODINGS : {};
      http2.respond(
        { ':status': status, 'content-type': contentType, ...accepted, ...trailers },
        { endStream: true, ...NO_DATE },
      );
      releaseOutsideReads(http2, this.context.runtime.timers);
      return;
    }
    http2.once('wantTrailers', () => {
      if (isWritable(http2)) http2.sendTrailers(trailers);
      releaseOutsideReads(http2, this.context.runtime.timers);
    });
    if (last === undefined) http2.end();
    else http2.end(last);
  }

  #onReadEnd(truncated: boolean): void {
    // Node also ends the input of a reset stream; 'close' then follows with the cause.
    if (this.#http2.aborted || (this.#http2.rstCode ?? 0) !== constants.NGHTTP2_NO_ERROR) return;
    if (truncated) {
      this.#failLocally(localStatus(StatusCode.INTERNAL, 'peer half-closed inside a message'));
    } else {
      this.#guard((listener) => listener.onHalfClose());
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
    else this.#abandon(constants.NGHTTP2_CANCEL, status);
  }

  /** Ends the exchange and drops the data that the peer has not read. */
  #abandon(http2Code: number, status: RpcStatus): void {
    this.#writer.stop();
    this.#count();
    const http2 = this.#http2;
    resetOutsideReads(http2, this.context.runtime.timers, () => http2.close(http2Code));
    if (this.#ended) return;
    this.#ended = true;
    this.#reader?.stop();
    this.#notifyEndLater(status);
  }

  #onClose(): void {
    this.#deadlineTimer?.cancel();
    this.#writer.stop();
    this.#count();
    this.context.output.streams.delete(this);
    this.#writeListener?.onGone?.();
    if (this.#ended) return;
    this.#ended = true;
    this.#reader?.stop();
    this.#notifyEnd(this.#closeStatus());
  }

  #closeStatus(): RpcStatus {
    if (isLost(this.#session)) {
      const text = `connection to ${this.context.peer.remoteAddress} lost`;
      return localStatus(StatusCode.UNAVAILABLE, text);
    }
    return statusOfReset(this.#http2.rstCode ?? constants.NGHTTP2_CANCEL);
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

function isWritable(http2: ServerHttp2Stream): boolean {
  return !http2.destroyed && !http2.closed && !http2.aborted;
}

/** True when the connection broke, as opposed to a stream that the peer reset. */
function isLost(session: Http2Session | undefined): boolean {
  if (session === undefined || session.destroyed) return true;
  const socket: { readonly destroyed: boolean } | undefined = session.socket;
  return socket === undefined || socket.destroyed;
}
