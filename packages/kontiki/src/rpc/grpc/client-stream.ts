import type { ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2';
import { toError } from '../../common/errors.js';
import type { Runtime, Timer } from '../../common/runtime.js';
import { messageBytes } from '../message-bytes.js';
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
import { constants } from './http2.js';
import { addMetadata } from './metadata.js';
import { resetOutsideReads } from './outside-reads.js';
import type { ClientSession } from './session.js';
import { decodeTrailers, localStatus, statusOfHttp, statusOfReset } from './status.js';
import { formatTimeout } from './timeout.js';
import { WindowShare } from './window-share.js';

export interface ClientStreamContext {
  readonly target: string;
  readonly scheme: 'http' | 'https';
  readonly limits: TransportLimits;
  readonly runtime: Runtime;
}

/** The client side of one stream: waiting for a session, open, or ended. */
export class GrpcClientStream implements ClientStream {
  readonly #context: ClientStreamContext;
  readonly #listener: StreamListener & WriteListener;
  readonly #headers: Record<string, string>;
  readonly #writer: FrameWriter;
  readonly #deadlineMs: number | undefined;
  readonly #deadlineTimer: Timer | undefined;
  /**
   * Node's `close` half-closes a stream before resetting it, which a server could mistake for a
   * graceful end. An abort signal only resets.
   */
  readonly #cancel = new AbortController();
  #reader: FrameReader | undefined;
  #http2: ClientHttp2Stream | undefined;
  #session: ClientSession | undefined;
  #paused = false;
  #halfClosed = false;
  #trailers: IncomingHttpHeaders | undefined;
  #foreignReply: RpcStatus | undefined;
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
    this.#headers = requestHeaders(context, path, options);
    const { timers, clock } = context.runtime;
    this.#writer = new FrameWriter({
      timers,
      sendBufferBytes: context.limits.sendBufferBytes,
      onDrain: () => this.#guard(() => this.#listener.onDrain?.()),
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
      this.#halfClosed = true;
      const text = `message of ${size} bytes is larger than the sending limit of ${limit}`;
      this.#abortLater(localStatus(StatusCode.RESOURCE_EXHAUSTED, text));
      return true;
    }
    this.#session?.sent();
    return this.#writer.send(message);
  }

  halfClose(): void {
    if (this.#over || this.#halfClosed) return;
    this.#halfClosed = true;
    this.#writer.end((sink, last) => (last === undefined ? sink.end() : sink.end(last)));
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
    const http2 = session.request(this.#headers, this.#cancel.signal);
    this.#session = session;
    this.#http2 = http2;
    http2.on('error', () => undefined); // 'close' follows, with a more specific code
    http2.once('response', (headers, flags) => this.#onResponse(headers, flags));
    http2.on('trailers', (headers: IncomingHttpHeaders) => {
      this.#trailers = headers;
    });
    http2.once('close', () => this.#onClose(http2));
    this.#reader = new FrameReader(
      http2,
      {
        maxMessageBytes: limits.maxInboundMessageBytes,
        timers: runtime.timers,
        isPaused: this.#paused,
      },
      {
        onMessage: (message) => {
          session.heard();
          this.#guard(() => this.#listener.onMessage(message));
        },
        onReadEnd: (truncated) => this.#onReadEnd(truncated),
        onReadFailure: (status) => this.#abort(status),
      },
    );
    this.#listener.onAttached?.();
    this.#writer.attach(http2, WindowShare.of(http2.session));
  }

  /** Ends a stream that never got a session. */
  fail(status: RpcStatus): void {
    this.#finish(status);
  }

  #onResponse(
    headers: IncomingHttpHeaders & { ':status'?: number | undefined },
    flags: number,
  ): void {
    this.#session?.heard();
    const httpStatus = headers[':status'] ?? 0;
    const contentType = headers['content-type'];
    if (httpStatus !== 200 || contentType?.startsWith('application/grpc') !== true) {
      this.#foreignReply = decodeTrailers(headers) ?? statusOfHttp(httpStatus, contentType);
      this.#abort(this.#foreignReply);
      return;
    }
    if ((flags & constants.NGHTTP2_FLAG_END_STREAM) !== 0) this.#trailers = headers;
  }

  #onReadEnd(truncated: boolean): void {
    // 'close' has the cause
    if (this.#session?.isLost === true && this.#trailers === undefined) return;
    if (this.#http2 !== undefined && this.#trailers === undefined && this.#http2.rstCode !== 0)
      return;
    this.#abort(this.#endStatus(truncated));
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

  #onClose(http2: ClientHttp2Stream): void {
    if (this.#over) return;
    const session = this.#session;
    // The listener gets `onEnd` after the last message.
    if (this.#trailers !== undefined && this.#reader?.hasLeftovers === true) return;
    if (session?.isLost === true) {
      const error = session.error;
      const text = error?.message ?? `${this.#context.target}: connection closed`;
      this.#finish(localStatus(StatusCode.UNAVAILABLE, text, error));
      return;
    }
    this.#finish(this.#closeStatus(http2));
  }

  #closeStatus(http2: ClientHttp2Stream): RpcStatus {
    const trailers = this.#trailers === undefined ? undefined : decodeTrailers(this.#trailers);
    if (trailers !== undefined) return trailers;
    return statusOfReset(http2.rstCode ?? constants.NGHTTP2_INTERNAL_ERROR);
  }

  #abortLater(status: RpcStatus): void {
    if (this.#over) return;
    this.#context.runtime.timers.enqueue(() => this.#abort(status));
    this.#reader?.pause();
    this.#writer.stop();
  }

  /** Ends the stream locally, and resets it unless the peer has already ended it. */
  #abort(status: RpcStatus): void {
    if (this.#over) return;
    const http2 = this.#http2;
    this.#finish(status);
    if (http2 === undefined || (http2.readableEnded && http2.writableFinished)) return;
    resetOutsideReads(http2, this.#context.runtime.timers, () => this.#cancel.abort());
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
   * An exception from the listener must not reach Node's stream code; it ends this stream instead.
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
