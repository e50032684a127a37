import { InvalidArgumentError, toError } from '../common/errors.js';
import {
  AlreadyClosedException,
  StateMachineException,
  StreamException,
} from '../protocol/exceptions.js';
import { type RaftClientReply, ReplicationLevel } from '../protocol/requests.js';
import { AbortableDeferred } from './abortable-deferred.js';
import type { ClientCore } from './client-core.js';
import type { OrderedAsync } from './ordered-async.js';
import type { OrderedCall } from './ordered-call.js';
import {
  type CallOptions,
  type MessageInput,
  messageBytes,
  problemOfContent,
  writeType,
} from './request-types.js';

const WRITE = writeType(ReplicationLevel.MAJORITY);
const STREAM_EXCEPTION = new StreamException('').javaClass;

/**
 * Messages that are sent in parts; the leader joins the parts of each and writes the sum as one.
 *
 * A leader of Java takes the parts of a message from whichever comes first there, so what follows a
 * change of the leader, or its restart, would become a message of its own, without its beginning.
 * That is why the last part leaves only when the others are answered, all over one stream: a leader
 * ends it when it loses the office. Otherwise the message fails, and this stream with it: nothing
 * of the message is written. Each message has a stream id of its own, so that its parts always
 * count from 0: servers of this kind take no other beginning.
 */
export class MessageOutputStream {
  readonly #ordered: OrderedAsync;
  readonly #newStreamId: () => number;
  /** That of the message that is open, or else of the last one. */
  #streamId = 0;
  #nextMessageId = 0;
  #isClosed = false;
  /** Parts of the open message that are not answered yet. */
  readonly #open = new Set<Promise<unknown>>();
  /** Over which stream to the leader the parts of the open message were answered so far. */
  #streamNumber: number | undefined;
  #failure: Error | undefined;
  /** Resolves when a last part has left that waits for the others: nothing may overtake it. */
  #leaving: Promise<void> | undefined;
  /** Reply of the write that the last part completed; undefined while parts of the next are out. */
  #lastWrite: Promise<RaftClientReply> | undefined;

  constructor(ordered: OrderedAsync, newStreamId: () => number) {
    this.#ordered = ordered;
    this.#newStreamId = newStreamId;
  }

  /**
   * Sends the next part. With `endOfRequest` it is the last one of its message, maybe the only one,
   * and its reply that of the write; the next part begins another message.
   */
  sendAsync(
    message: MessageInput,
    options?: CallOptions & { readonly endOfRequest?: boolean },
  ): Promise<RaftClientReply> {
    return this.#send(messageBytes(message), options?.endOfRequest ?? false, options?.signal);
  }

  /** Ends the message that is open, and the stream; resolves to the reply of the last write. */
  closeAsync(options?: CallOptions): Promise<RaftClientReply> {
    const reply = this.#lastWrite ?? this.#send(undefined, true, options?.signal);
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
    const reply = this.#sendInTurn(content, endOfRequest, signal);
    this.#lastWrite = endOfRequest ? reply : undefined;
    return reply;
  }

  async #sendInTurn(
    content: Uint8Array | undefined,
    endOfRequest: boolean,
    signal: AbortSignal | undefined,
  ): Promise<RaftClientReply> {
    while (this.#leaving !== undefined) await this.#leaving;
    return endOfRequest ? this.#sendLast(content, signal) : this.#sendPart(content, signal);
  }

  async #sendPart(
    content: Uint8Array | undefined,
    signal: AbortSignal | undefined,
  ): Promise<RaftClientReply> {
    const call = this.#submit(content, false, signal);
    const reply = call.promise.catch(rethrow);
    const noted = reply.then(
      () => this.#noteStream(call.streamNumber),
      (error: Error) => this.#fail(error),
    );
    this.#open.add(noted);
    void noted.then(() => this.#open.delete(noted));
    return reply;
  }

  #noteStream(number: number): void {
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
    const leave = isWaiting ? this.#holdOthers() : undefined;
    try {
      if (isWaiting) await this.#othersAnswered(signal);
      this.#streamNumber = undefined;
      const { promise } = this.#submit(content, true, signal);
      leave?.();
      return await promise.catch(rethrow);
    } catch (error) {
      this.#fail(toError(error));
      throw error;
    } finally {
      leave?.();
    }
  }

  /**
   * Nothing else leaves until the result is called, and then those who wait are first: whoever
   * calls in the same moment finds them still waiting.
   */
  #holdOthers(): () => void {
    let left = (): void => undefined;
    const leaving = new Promise<void>((resolve) => {
      left = resolve;
    });
    void leaving.then(() => {
      // A later message may hold them by now.
      if (this.#leaving === leaving) this.#leaving = undefined;
    });
    this.#leaving = leaving;
    return left;
  }

  /** Rejects when the caller gives up: the message has no end then. */
  async #othersAnswered(signal: AbortSignal | undefined): Promise<void> {
    const answered = new AbortableDeferred<void>();
    if (signal !== undefined) answered.listenTo(signal, undefined);
    void Promise.all(this.#open).then(() => answered.resolve());
    await answered.promise;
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
      // Servers know no message whose first part is its last.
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

/** Servers of this kind say so in a reply, which has one form for all that they refuse. */
function rethrow(error: unknown): never {
  if (!(error instanceof StateMachineException) || error.causeClass !== STREAM_EXCEPTION) {
    throw error;
  }
  throw new StreamException(error.causeMessage, { cause: error });
}

/**
 * Large messages in parts. A part that fails makes the whole message fail; what
 * was sent vanishes with the leader.
 */
export class MessageStreamApi {
  readonly #core: ClientCore;
  readonly #ordered: OrderedAsync;
  #nextStreamId = 1;

  constructor(core: ClientCore, ordered: OrderedAsync) {
    this.#core = core;
    this.#ordered = ordered;
  }

  stream(): MessageOutputStream {
    return new MessageOutputStream(this.#ordered, () => this.#nextStreamId++);
  }

  /**
   * Sends `message` in parts of `submessageBytes` (default
   * `raft.client.message-stream.submessage-size`). Rejects with the first failure of a part, or
   * with that of the write.
   */
  async streamAsync(
    message: MessageInput,
    options?: CallOptions & { readonly submessageBytes?: number },
  ): Promise<RaftClientReply> {
    const size = options?.submessageBytes ?? this.#core.settings.submessageBytes;
    if (!Number.isInteger(size) || size <= 0) {
      throw new InvalidArgumentError(`submessage size ${size} is not a positive whole number`);
    }
    const bytes = messageBytes(message);
    const problem = problemOfContent(bytes);
    if (problem !== undefined) throw new InvalidArgumentError(problem);
    const stream = this.stream();
    if (bytes.length === 0) return stream.sendAsync(bytes, { ...options, endOfRequest: true });
    const parts: Promise<RaftClientReply>[] = [];
    for (let offset = 0; offset < bytes.length; offset += size) {
      parts.push(stream.sendAsync(bytes.subarray(offset, offset + size), options));
    }
    parts.push(stream.closeAsync(options));
    const replies = await Promise.all(parts);
    return replies[replies.length - 1] as RaftClientReply;
  }
}
