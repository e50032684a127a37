import { toError } from '../../common/errors.js';
import type { Timers } from '../../common/runtime.js';
import { ConnectionError } from '../grpc/errors.js';
import { localStatus } from '../grpc/status.js';
import { messageBytes } from '../message-bytes.js';
import {
  type ClientStream,
  type OutgoingMessage,
  type RpcStatus,
  type StandIn,
  StatusCode,
  type StreamListener,
  type TransportLimits,
} from '../transport.js';
import { type StreamOptions, ToThread } from './protocol.js';
import type { ThreadLink } from './thread-link.js';
import { ThreadStream } from './thread-stream.js';

export interface ClientStreamOrigin {
  readonly link: ThreadLink;
  readonly channelId: number;
  readonly limits: TransportLimits;
  readonly timers: Timers;
}

/** A stream that this process opened over a thread's connection. */
export class ThreadClientStream extends ThreadStream implements ClientStream {
  #isHalfClosed = false;
  #nextStandIn = 1;

  constructor(
    { link, channelId, limits, timers }: ClientStreamOrigin,
    path: string,
    listener: StreamListener,
    options: StreamOptions,
  ) {
    super(link, limits, timers);
    this.setListener(listener);
    this.post([ToThread.OPEN, this.id, channelId, path, options]);
  }

  standIn(message: OutgoingMessage): StandIn {
    const key = this.#nextStandIn++;
    // Cloning a view would clone its whole underlying buffer.
    const copy = new Uint8Array(messageBytes(message));
    let offset = 0;
    for (const part of message instanceof Uint8Array ? [message] : message) {
      copy.set(part, offset);
      offset += part.length;
    }
    if (this.canSend) this.post([ToThread.STAND_IN, this.id, key, copy]);
    return { cancel: () => this.#endStandIn(key) };
  }

  halfClose(): void {
    if (!this.canSend) return;
    this.#isHalfClosed = true;
    this.post([ToThread.HALF_CLOSE, this.id]);
  }

  cancel(): void {
    this.#abort(localStatus(StatusCode.CANCELLED, 'cancelled by this end'));
  }

  protected override get canSend(): boolean {
    return !this.isOver && !this.#isHalfClosed;
  }

  protected override isBroken({ code }: RpcStatus): boolean {
    return code === StatusCode.UNAVAILABLE || code === StatusCode.CANCELLED;
  }

  protected override failSending(status: RpcStatus): void {
    this.#abort(status);
  }

  protected override failListener(thrown: unknown): void {
    const text = 'the listener of the stream failed';
    this.#abort(localStatus(StatusCode.INTERNAL, text, toError(thrown)));
  }

  /** Flushes immediately, because this thread may block from now on. */
  #endStandIn(key: number): void {
    if (!this.canSend) return;
    this.post([ToThread.STAND_IN_OVER, this.id, key]);
    this.link.outbox.flush();
  }

  #abort(status: RpcStatus): void {
    if (this.isOver) return;
    this.post([ToThread.CANCEL, this.id]);
    this.finishLater(status);
  }
}

/** A stream of a closed channel, which only ends. */
export function closedStream(
  target: string,
  listener: StreamListener,
  timers: Timers,
): ClientStream {
  const error = new ConnectionError(`${target}: channel closed`);
  let status = localStatus(StatusCode.UNAVAILABLE, error.message, error);
  timers.enqueue(() => listener.onEnd(status));
  return {
    send: () => true,
    bufferedBytes: 0,
    pause: () => undefined,
    resume: () => undefined,
    halfClose: () => undefined,
    cancel: () => {
      status = localStatus(StatusCode.CANCELLED, 'cancelled by this end');
    },
  };
}
