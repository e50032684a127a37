import { toError } from '../../../common/errors.js';
import { AlreadyClosedException, type RaftException } from '../../../protocol/exceptions.js';
import type {
  ClientStream,
  OutgoingMessage,
  RpcChannel,
  RpcStatus,
  StreamListener,
} from '../../transport.js';
import { StatusCode } from '../../transport.js';
import { failureOf, streamFailure } from './status-error.js';

/** The events of a request stream. Nothing is called after `onFailed`. */
export interface RequestStreamListener {
  /** One reply message, undecoded. */
  onReply(bytes: Uint8Array): void;
  /** The stream was ended by either side. Requests without a reply may have been executed. */
  onFailed(error: RaftException): void;
  /** There is capacity again after `send` returned false. */
  onDrain?(): void;
  /** The listener should finish its requests in flight, and continue on a new stream. */
  onMoveRequested?(): void;
}

/** Notified by its streams of the peer's behavior, for back-off and to close them together. */
export interface StreamOwner {
  onAlive(): void;
  onStreamOver(stream: RequestStream, status: RpcStatus | undefined): void;
}

/** One `ordered` or `unordered` stream to a server. */
export class RequestStream implements StreamListener {
  readonly #listener: RequestStreamListener;
  readonly #owner: StreamOwner;
  readonly #stream: ClientStream;
  readonly #target: string;
  #over = false;

  constructor(
    channel: RpcChannel,
    path: string,
    owner: StreamOwner,
    listener: RequestStreamListener,
  ) {
    this.#listener = listener;
    this.#owner = owner;
    this.#target = channel.target;
    this.#stream = channel.openStream(path, this);
  }

  get isOver(): boolean {
    return this.#over;
  }

  /** See `ClientStream.forgetsMessages`. */
  get forgetsMessages(): boolean {
    return this.#stream.forgetsMessages === true;
  }

  /** Returns false to ask the caller to wait for `onDrain`; the message is accepted either way. */
  send(message: OutgoingMessage): boolean {
    return this.#stream.send(message);
  }

  /**
   * Ends the stream locally without notifying the listener. A stream that is `inUse` is cancelled,
   * an idle one is half-closed.
   */
  abandon(inUse: boolean): void {
    if (this.#over) return;
    this.#end(undefined);
    if (inUse) this.#stream.cancel();
    else this.#stream.halfClose();
  }

  /** Ends the stream locally, like `abandon`, and notifies the listener. */
  fail(error: RaftException, inUse: boolean): void {
    if (this.#over) return;
    this.abandon(inUse);
    this.#listener.onFailed(error);
  }

  onMessage(message: Uint8Array): void {
    if (this.#over) return;
    this.#owner.onAlive();
    try {
      this.#listener.onReply(message);
    } catch (thrown) {
      this.fail(streamFailure(`unusable reply from ${this.#target}`, toError(thrown)), true);
    }
  }

  onDrain(): void {
    if (!this.#over) this.#listener.onDrain?.();
  }

  onMoveRequested(): void {
    if (!this.#over) this.#listener.onMoveRequested?.();
  }

  onEnd(status: RpcStatus): void {
    if (this.#over) return;
    this.#end(status);
    const error =
      status.code === StatusCode.OK
        ? new AlreadyClosedException(`stream to ${this.#target} was completed by the server`)
        : failureOf(status, this.#target);
    this.#listener.onFailed(error);
  }

  #end(status: RpcStatus | undefined): void {
    this.#over = true;
    this.#owner.onStreamOver(this, status);
  }
}
