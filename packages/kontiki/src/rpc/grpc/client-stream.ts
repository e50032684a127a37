import { toError } from '../../common/errors.js';
import type { Runtime, Timer } from '../../common/runtime.js';
import { messageBytes } from '../message-bytes.js';
import type { MessagePool } from '../message-pool.js';
import {
  type CallOptions,
  type ClientStream,
  type OutgoingMessage,
  type RpcStatus,
  StatusCode,
  type StreamListener,
  type TransportLimits,
} from '../transport.js';
import { FrameReader } from './frame-reader.js';
import { FrameWriter, type WriteListener } from './frame-writer.js';
import type { BulkMeter } from './http2/bulk-meter.js';
import { ErrorCode } from './http2/frames.js';
import type { Headers } from './http2/hpack.js';
import type { Http2Stream } from './http2/stream.js';
import { addMetadata } from './metadata.js';
import type { ClientSession } from './session.js';
import { decodeTrailers, localStatus, statusOfHttp, statusOfReset } from './status.js';
import { formatTimeout } from './timeout.js';

export interface ClientStreamContext {
  readonly target: string;
  readonly scheme: 'http' | 'https';
  readonly limits: TransportLimits;
  readonly runtime: Runtime;
  readonly bulk: BulkMeter;
}

/** The client side of one stream: waiting for a session, open, or ended. */
export class GrpcClientStream implements ClientStream {
  readonly forgetsMessages = true;
  readonly #context: ClientStreamContext;
  readonly #listener: StreamListener & WriteListener;
  readonly #headers: Record<string, string>;
  readonly #writer: FrameWriter;
  readonly #deadlineMs: number | undefined;
  readonly #deadlineTimer: Timer | undefined;
  readonly #pool: MessagePool | undefined;
  #reader: FrameReader | undefined;
  #http2: Http2Stream | undefined;
  #session: ClientSession | undefined;
  #paused = false;
  #halfClosed = false;
  #hasResponse = false;
  #trailers: Headers | undefined;
  #isAborting = false;
  #over = false;

  /** Throws InvalidArgumentError when the metadata cannot be sent. */
  constructor(
    context: ClientStreamContext,
    path: string,
    listener: StreamListener & WriteListener,
    options: CallOptions,
  ) {
    this.#context = context;
    this.#listener = listener;
    this.#pool = options.pool;
    this.#headers = requestHeaders(context, path, options);
    const { timers, clock } = context.runtime;
    this.#writer = new FrameWriter({
      sendBufferBytes: context.limits.sendBufferBytes,
      onDrain: () => {
        if (!this.#halfClosed) this.#guard(() => this.#listener.onDrain?.());
      },
      onWritten: (byteCount) => this.#listener.onWritten?.(byteCount),
    });
    const timeoutMs = options.timeoutMs;
    if (timeoutMs !== undefined) {
      this.#deadlineMs = clock.nowMs() + timeoutMs;
      const text = `deadline of ${timeoutMs} ms exceeded`;
      this.#deadlineTimer = timers.schedule(timeoutMs, () => {
        // Data that arrived during a process pause is read first.
        timers.defer(() => this.#abort(localStatus(StatusCode.DEADLINE_EXCEEDED, text)));
      });
    }
  }

  get isOver(): boolean {
    return this.#over;
  }

  get bufferedBytes(): number {
    return this.#writer.bufferedBytes;
  }

  send(message: OutgoingMessage): boolean {
    if (this.#over || this.#halfClosed) return true;
    const size = messageBytes(message);
    const limit = this.#context.limits.maxOutboundMessageBytes;
    if (size > limit) {
      const text = `message of ${size} bytes is larger than the sending limit of ${limit}`;
      this.#abortLater(localStatus(StatusCode.RESOURCE_EXHAUSTED, text));
      return true;
    }
    this.#session?.sent();
    this.#context.bulk.count(size);
    const hasCapacity = this.#writer.send(message);
    this.#http2?.wake();
    return hasCapacity;
  }

  halfClose(): void {
    if (this.#over || this.#halfClosed) return;
    this.#halfClosed = true;
    this.#http2?.end();
  }

  cancel(): void {
    this.#abortLater(localStatus(StatusCode.CANCELLED, 'cancelled by this end'));
  }

  pause(): void {
    this.#paused = true;
    this.#reader?.pause();
  }

  resume(): void {
    this.#paused = false;
    this.#reader?.resume();
  }

  /** Starts the stream on `session`. Throws if the session accepts no more streams. */
  open(session: ClientSession): void {
    const { limits, runtime } = this.#context;
    if (this.#deadlineMs !== undefined) {
      const leftMs = this.#deadlineMs - runtime.clock.nowMs();
      this.#headers['grpc-timeout'] = formatTimeout(Math.max(leftMs, 0.001));
    }
    const http2 = session.request(this.#headers);
    this.#session = session;
    this.#http2 = http2;
    const reader = new FrameReader(
      http2,
      {
        maxMessageBytes: limits.maxInboundMessageBytes,
        timers: runtime.timers,
        isPaused: this.#paused,
      },
      {
        onMessage: (message) => {
          session.heard();
          this.#context.bulk.count(message.length);
          this.#guard(() => this.#listener.onMessage(message));
        },
        onReadEnd: (truncated) => this.#abort(this.#endStatus(truncated)),
        onReadFailure: (status) => this.#abort(status),
      },
    );
    this.#reader = reader;
    if (this.#pool !== undefined) reader.lendFrom(this.#pool);
    http2.listener = {
      onHeaders: (headers, isLast) => this.#onHeaders(headers, isLast),
      onData: (chunk) => reader.push(chunk),
      onRemoteEnd: () => reader.end(),
      onMoveRequested: () => this.#guard(() => this.#listener.onMoveRequested?.()),
      onClose: (code) => this.#onClose(code),
    };
    http2.source = this.#writer;
    if (this.#halfClosed && !this.#isAborting) http2.end();
    else http2.wake();
  }

  /** Ends a stream that never got a session. */
  fail(status: RpcStatus): void {
    this.#finish(status);
  }

  #onHeaders(headers: Headers, isLast: boolean): void {
    if (isLast) this.#trailers = headers;
    if (this.#hasResponse) return;
    this.#hasResponse = true;
    this.#session?.heard();
    const httpStatus = Number(headers[':status'] ?? 0);
    const contentType = headers['content-type'];
    if (httpStatus === 200 && contentType?.startsWith('application/grpc') === true) return;
    this.#abort(decodeTrailers(headers) ?? statusOfHttp(httpStatus, contentType));
  }

  #endStatus(truncated: boolean): RpcStatus {
    const status = this.#trailers === undefined ? undefined : decodeTrailers(this.#trailers);
    if (status === undefined) {
      return localStatus(StatusCode.INTERNAL, 'peer ended the stream without a status');
    }
    if (truncated && status.code === StatusCode.OK) {
      return localStatus(StatusCode.INTERNAL, 'peer ended the stream inside a message');
    }
    return status;
  }

  /** `code` is that of a reset; undefined if the connection was lost. */
  #onClose(code: number | undefined): void {
    // The listener gets `onEnd` after the last message.
    if (this.#over || this.#isAborting || this.#reader?.hasLeftovers === true) return;
    if (code !== undefined) {
      this.#finish(statusOfReset(code));
      return;
    }
    const error = this.#session?.error;
    const text = error?.message ?? `${this.#context.target}: connection closed`;
    this.#finish(localStatus(StatusCode.UNAVAILABLE, text, error));
  }

  /** Resets the stream now, without half-closing it, which a server would take for a normal end. */
  #abortLater(status: RpcStatus): void {
    if (this.#over || this.#isAborting) return;
    this.#isAborting = true;
    this.#halfClosed = true;
    this.#context.runtime.timers.enqueue(() => this.#abort(status));
    this.#reader?.pause();
    this.#writer.stop();
    this.#http2?.reset(ErrorCode.CANCEL);
  }

  /** Ends the stream locally, and resets it unless both sides have ended it. */
  #abort(status: RpcStatus): void {
    this.#http2?.reset(ErrorCode.CANCEL);
    this.#finish(status);
  }

  #finish(status: RpcStatus): void {
    if (this.#over) return;
    this.#over = true;
    this.#deadlineTimer?.cancel();
    this.#writer.stop();
    this.#reader?.stop();
    this.#listener.onEnd(status);
  }

  /**
   * An exception from the listener must not reach the connection; it ends this stream instead.
   */
  #guard(callback: () => void): void {
    if (this.#over) return;
    try {
      callback();
    } catch (error) {
      const text = 'the listener of the stream failed';
      this.#abortLater(localStatus(StatusCode.INTERNAL, text, toError(error)));
    }
  }
}

/** Request headers in grpc-java's order (spec: wire-grpc 3.1). */
function requestHeaders(
  context: ClientStreamContext,
  path: string,
  options: CallOptions,
): Record<string, string> {
  const headers: Record<string, string> = {
    ':authority': context.target,
    ':path': path,
    ':method': 'POST',
    ':scheme': context.scheme,
    'content-type': 'application/grpc',
    te: 'trailers',
    'user-agent': 'grpc-node-kontiki',
    'grpc-accept-encoding': 'identity',
  };
  if (options.metadata !== undefined) addMetadata(headers, options.metadata);
  return headers;
}
