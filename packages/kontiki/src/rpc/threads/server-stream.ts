import { toError } from '../../common/errors.js';
import { loanOf } from '../../common/loans.js';
import type { Logger } from '../../common/logger.js';
import type { Timers } from '../../common/runtime.js';
import { localStatus } from '../grpc/status.js';
import {
  type PeerIdentity,
  type RpcStatus,
  type ServerStream,
  StatusCode,
  type StreamHandler,
  type StreamListener,
  type TransportLimits,
} from '../transport.js';
import { packStatus } from './packed-errors.js';
import { type AcceptedStream, ToThread } from './protocol.js';
import { PACKED_BYTES, type ThreadLink } from './thread-link.js';
import { ThreadStream } from './thread-stream.js';

export interface ServerStreamOrigin {
  readonly link: ThreadLink;
  readonly limits: TransportLimits;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** A placeholder. Nothing can arrive before the handler returns its listener, in the same tick. */
const NO_LISTENER: StreamListener = { onMessage: () => undefined, onEnd: () => undefined };

/** Whether the sender of this part of a message may release its loan as soon as `send` returns. */
export function isRetainedBy(stream: ServerStream, part: Uint8Array): boolean {
  return stream instanceof ThreadServerStream && stream.retains(part);
}

/** A stream that a peer opened over a thread's connection. */
export class ThreadServerStream extends ThreadStream implements ServerStream {
  readonly #accepted: AcceptedStream;
  readonly #logger: Logger;
  #isEnded = false;

  constructor(origin: ServerStreamOrigin, id: number, accepted: AcceptedStream) {
    super(origin.link, origin.limits, origin.timers, id);
    this.#accepted = accepted;
    this.#logger = origin.logger;
    this.setListener(NO_LISTENER);
  }

  get peer(): PeerIdentity {
    return this.#accepted.peer;
  }

  /** Passes the stream to `handler`. */
  start(handler: StreamHandler): void {
    try {
      const listener = handler(this);
      if (!this.isOver) this.setListener(listener);
    } catch (error) {
      this.#logFailure(error);
      this.end(localStatus(StatusCode.UNKNOWN, 'Application error processing RPC'));
    }
  }

  lendMessages(isLending = true): void {
    this.post([ToThread.LEND_MESSAGES, this.id, isLending]);
  }

  /** A server may end a stream right after its last message, and then hears no more of it. */
  override retains(part: Uint8Array): boolean {
    const isShared = part.buffer instanceof SharedArrayBuffer;
    return isShared && part.length > PACKED_BYTES && loanOf(part) !== undefined;
  }

  end(status: RpcStatus): void {
    this.#sendEnd(status);
    this.setListener(undefined);
  }

  protected override get canSend(): boolean {
    return !this.#isEnded && !this.isOver;
  }

  /** Only an end that this side sends is graceful. */
  protected override isBroken(): boolean {
    return true;
  }

  protected override failSending(status: RpcStatus): void {
    this.#sendEnd(status);
    this.finishLater(status);
  }

  /** Ends the stream like an unchecked exception in Ratis (spec: wire-grpc 4.5). */
  protected override failListener(thrown: unknown): void {
    this.#logFailure(thrown);
    const status = localStatus(StatusCode.UNKNOWN, 'Application error processing RPC');
    this.#sendEnd(status);
    this.finish(status);
  }

  protected override notifyEnd(listener: StreamListener, status: RpcStatus): void {
    try {
      listener.onEnd(status);
    } catch (error) {
      this.#logFailure(error);
    }
  }

  #sendEnd(status: RpcStatus): void {
    if (this.#isEnded || this.isOver) return;
    this.#isEnded = true;
    this.post([ToThread.END, this.id, packStatus(status)]);
  }

  #logFailure(thrown: unknown): void {
    const { path, peer } = this.#accepted;
    const fields = { error: toError(thrown), remoteAddress: peer.remoteAddress };
    this.#logger.log('error', `handler of ${path} failed`, fields);
  }
}
