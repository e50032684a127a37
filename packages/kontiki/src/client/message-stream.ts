import { InvalidArgumentError, toError } from '../common/errors.js';
import {
  AlreadyClosedException,
  StateMachineException,
  StreamException,
} from '../protocol/exceptions.js';
import { type RaftClientReply, ReplicationLevel } from '../protocol/requests.js';
import { warnAboutOptions } from '../runtime/option-warnings.js';
import { AbortableDeferred } from './abortable-deferred.js';
import type { ClientCore } from './client-core.js';
import type { OrderedAsync } from './ordered-async.js';
import type { OrderedCall } from './ordered-call.js';
import {
  type CallOptions,
  type MessageInput,
  messageBytes,
  problemOfContent,
  signalOf,
  writeType,
} from './request-types.js';

const WRITE = writeType(ReplicationLevel.MAJORITY);
const STREAM_EXCEPTION = new StreamException('').javaClass;

/**
 * Sends messages in parts. The leader joins the parts of each message and writes them as one entry.
 *
 * A Ratis leader starts a message at whichever part reaches it first, so the parts sent after a
 * leader change or restart would become a message without its beginning. The last part is therefore
 * sent only after all other parts were acknowledged over a single stream, which a leader closes
 * when it steps down. Otherwise the message and this stream fail, and nothing of the message is
 * written. Each message has its own stream id, so that its parts are numbered from 0: Kontiki
 * servers accept no other start.
 */
export class MessageOutputStream {
  readonly #ordered: OrderedAsync;
  readonly #newStreamId: () => number;
  /** The stream id of the open message, or else of the last one. */
  #streamId = 0;
  #nextMessageId = 0;
  #isClosed = false;
  /** Parts of the open message that await a reply. */
  readonly #open = new Set<Promise<unknown>>();
  /** The stream to the leader on which the open message's parts have been acknowledged so far. */
  #streamNumber: number | undefined;
  #failure: Error | undefined;
  /**
   * Resolves once a last part that waits for the other parts has been sent; nothing may overtake
   * it.
   */
  #barrier: Promise<void> | undefined;
  /**
   * The reply to the last completed message; undefined once parts of the next one have been sent.
   */
  #lastWrite: Promise<RaftClientReply> | undefined;

  /** @internal */
  constructor(ordered: OrderedAsync, newStreamId: () => number) {
    this.#ordered = ordered;
    this.#newStreamId = newStreamId;
  }

  /**
   * Sends the next part. With `endOfRequest`, the part is the last (or only) one of its message and
   * its reply is that of the write; the next part starts a new message.
   */
  sendAsync(
    message: MessageInput,
    options?: CallOptions & { readonly endOfRequest?: boolean },
  ): Promise<RaftClientReply> {
    const signal = signalOf('sendAsync', options, { signal: 'signal', endOfRequest: 'boolean' });
    return this.#send(messageBytes(message), options?.endOfRequest ?? false, signal);
  }

  /** Ends the open message and the stream. Resolves to the reply of the last write. */
  closeAsync(options?: CallOptions): Promise<RaftClientReply> {
    const reply = this.#lastWrite ?? this.#send(undefined, true, signalOf('closeAsync', options));
    this.#isClosed = true;
    return reply;
  }

  #send(
    content: Uint8Array | undefined,
    endOfRequest: boolean,
    signal: AbortSignal | undefined,
  ): Promise<RaftClientReply> {
    if (this.#isClosed) {
      const text = `message stream ${this.#streamId} was closed`;
      return Promise.reject(new AlreadyClosedException(text));
    }
    const reply = this.#sendInOrder(content, endOfRequest, signal);
    this.#lastWrite = endOfRequest ? reply : undefined;
    return reply;
  }

  async #sendInOrder(
    content: Uint8Array | undefined,
    endOfRequest: boolean,
    signal: AbortSignal | undefined,
  ): Promise<RaftClientReply> {
    while (this.#barrier !== undefined) await this.#barrier;
    return endOfRequest ? this.#sendLast(content, signal) : this.#sendPart(content, signal);
  }

  async #sendPart(
    content: Uint8Array | undefined,
    signal: AbortSignal | undefined,
  ): Promise<RaftClientReply> {
    const call = this.#submit(content, false, signal);
    const reply = call.promise.catch(rethrow);
    const recorded = reply.then(
      () => this.#recordStream(call.streamNumber),
      (error: Error) => this.#fail(error),
    );
    this.#open.add(recorded);
    void recorded.then(() => this.#open.delete(recorded));
    return reply;
  }

  #recordStream(number: number): void {
    this.#streamNumber ??= number;
    if (this.#streamNumber === number) return;
    const text = 'the leader, or the connection to it, changed between its parts';
    this.#fail(new StreamException(`message stream ${this.#streamId}: ${text}`));
  }

  async #sendLast(
    content: Uint8Array | undefined,
    signal: AbortSignal | undefined,
  ): Promise<RaftClientReply> {
    const isWaiting = this.#open.size > 0;
    const unblock = isWaiting ? this.#blockOtherParts() : undefined;
    try {
      if (isWaiting) await this.#awaitOtherParts(signal);
      this.#streamNumber = undefined;
      const { promise } = this.#submit(content, true, signal);
      unblock?.();
      return await promise.catch(rethrow);
    } catch (error) {
      this.#fail(toError(error));
      throw error;
    } finally {
      unblock?.();
    }
  }

  /**
   * Blocks other parts until the returned function is called. Waiting parts then go first: a caller
   * in the same tick still finds them waiting.
   */
  #blockOtherParts(): () => void {
    let unblock = (): void => undefined;
    const barrier = new Promise<void>((resolve) => {
      unblock = resolve;
    });
    void barrier.then(() => {
      // A later message may be blocking them by now.
      if (this.#barrier === barrier) this.#barrier = undefined;
    });
    this.#barrier = barrier;
    return unblock;
  }

  /** Rejects when the caller aborts, which leaves the message unfinished. */
  async #awaitOtherParts(signal: AbortSignal | undefined): Promise<void> {
    const replied = new AbortableDeferred<void>();
    if (signal !== undefined) replied.listenTo(signal, undefined);
    void Promise.all(this.#open).then(() => replied.resolve());
    await replied.promise;
  }

  #fail(error: Error): void {
    this.#failure ??= error;
  }

  /** Throws StreamException after a failure. */
  #submit(
    content: Uint8Array | undefined,
    endOfRequest: boolean,
    signal: AbortSignal | undefined,
  ): OrderedCall {
    if (this.#failure !== undefined) {
      const text = `message stream ${this.#streamId} is broken: ${this.#failure.message}`;
      throw new StreamException(text, { cause: this.#failure });
    }
    if (this.#nextMessageId === 0) {
      // Servers do not accept a streamed message whose first part is also its last.
      if (endOfRequest && content !== undefined) {
        return this.#ordered.start(WRITE, content, undefined, signal);
      }
      this.#streamId = this.#newStreamId();
    }
    const type = {
      kind: 'messageStream',
      streamId: this.#streamId,
      messageId: this.#nextMessageId++,
      endOfRequest,
    } as const;
    if (endOfRequest) this.#nextMessageId = 0;
    return this.#ordered.start(type, content, undefined, signal);
  }
}

/**
 * Kontiki servers report a StreamException in a reply, where every rejection takes the form of a
 * StateMachineException.
 */
function rethrow(error: unknown): never {
  if (!(error instanceof StateMachineException) || error.causeClass !== STREAM_EXCEPTION) {
    throw error;
  }
  throw new StreamException(error.causeMessage, { cause: error });
}

/**
 * Sends large messages in parts. If one part fails, the whole message fails. Parts that were
 * already sent are lost on a leader change.
 */
export class MessageStreamApi {
  readonly #core: ClientCore;
  readonly #ordered: OrderedAsync;
  #nextStreamId = 1;

  /** @internal */
  constructor(core: ClientCore, ordered: OrderedAsync) {
    this.#core = core;
    this.#ordered = ordered;
  }

  stream(): MessageOutputStream {
    return new MessageOutputStream(this.#ordered, () => this.#nextStreamId++);
  }

  /**
   * Sends `message` in parts of `submessageBytes` (default
   * `raft.client.message-stream.submessage-size`). Rejects with the first error of a part, or with
   * the error of the write.
   */
  async streamAsync(
    message: MessageInput,
    options?: CallOptions & { readonly submessageBytes?: number },
  ): Promise<RaftClientReply> {
    warnAboutOptions('streamAsync', options, { signal: 'signal', submessageBytes: 'number' });
    const size = options?.submessageBytes ?? this.#core.settings.submessageBytes;
    if (!Number.isInteger(size) || size <= 0) {
      throw new InvalidArgumentError(`submessage size ${size} is not a positive whole number`);
    }
    const bytes = messageBytes(message);
    const problem = problemOfContent(bytes);
    if (problem !== undefined) throw new InvalidArgumentError(problem);
    const stream = this.stream();
    const call = options?.signal === undefined ? {} : { signal: options.signal };
    if (bytes.length === 0) return stream.sendAsync(bytes, { ...call, endOfRequest: true });
    const parts: Promise<RaftClientReply>[] = [];
    for (let offset = 0; offset < bytes.length; offset += size) {
      parts.push(stream.sendAsync(bytes.subarray(offset, offset + size), call));
    }
    parts.push(stream.closeAsync(call));
    const replies = await Promise.all(parts);
    return replies[replies.length - 1] as RaftClientReply;
  }
}
