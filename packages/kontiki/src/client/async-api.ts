import type { RaftPeerId } from '../protocol/ids.js';
import { type RaftClientReply, ReplicationLevel } from '../protocol/requests.js';
import type { OrderedAsync } from './ordered-async.js';
import {
  type CallOptions,
  FORWARD,
  type MessageInput,
  messageBytes,
  READ,
  READ_AFTER_WRITE,
  READ_NON_LINEARIZABLE,
  READ_OPTIONS,
  signalOf,
  writeType,
} from './request-types.js';
import type { UnorderedAsync } from './unordered-async.js';

export interface WriteOptions extends CallOptions {
  /**
   * The replication level that the write must reach before the reply is sent. Default: MAJORITY.
   */
  readonly replication?: ReplicationLevel;
}

const WRITE_OPTIONS = { signal: 'signal', replication: 'number' } as const;

export interface ReadOptions extends CallOptions {
  /** Sends the read to this server only. */
  readonly serverId?: RaftPeerId;
}

/** @internal */
export interface PinnedRead {
  readonly isStale: boolean;
  readonly signal: AbortSignal | undefined;
  readonly callId?: number;
}

const STALE_READ = { kind: 'staleRead', minIndex: 0 } as const;

/**
 * Requests that share long-lived streams. Ordered requests are executed in call order. At most
 * `raft.client.async.outstanding-requests.max` are in flight and the rest are queued in memory, so
 * await some before you send more.
 *
 * A call rejects with the exception in its reply, with the error that ended its retries, or with
 * AlreadyClosedException when the client is closed.
 */
export class AsyncApi {
  readonly #ordered: OrderedAsync;
  readonly #unordered: UnorderedAsync;

  /** @internal */
  constructor(ordered: OrderedAsync, unordered: UnorderedAsync) {
    this.#ordered = ordered;
    this.#unordered = unordered;
  }

  /** @internal */
  get isClosed(): boolean {
    return this.#unordered.isClosed;
  }

  /** An ordered write. */
  send(message: MessageInput, options?: WriteOptions): Promise<RaftClientReply> {
    const type = writeType(options?.replication ?? ReplicationLevel.MAJORITY);
    return this.#ordered.send(
      type,
      messageBytes(message),
      undefined,
      signalOf('async().send', options, WRITE_OPTIONS),
    );
  }

  /**
   * An ordered read, which sees every write that has been acknowledged. To see this client's
   * writes in flight too, use `sendReadAfterWrite`.
   */
  sendReadOnly(message: MessageInput, options?: ReadOptions): Promise<RaftClientReply> {
    return this.#ordered.send(
      READ,
      messageBytes(message),
      options?.serverId,
      signalOf('async().sendReadOnly', options, READ_OPTIONS),
    );
  }

  /**
   * An ordered read that sees the client's own earlier writes. A message stream's write is visible
   * only after its reply, because its last part may wait for the other parts.
   */
  sendReadAfterWrite(message: MessageInput, options?: CallOptions): Promise<RaftClientReply> {
    const content = messageBytes(message);
    return this.#ordered.send(
      READ_AFTER_WRITE,
      content,
      undefined,
      signalOf('async().sendReadAfterWrite', options),
    );
  }

  /** Like `sendReadAfterWrite`, but it may reject with UnansweredRead. @internal */
  sendReadOnce(message: Uint8Array, signal: AbortSignal | undefined): Promise<RaftClientReply> {
    const call = this.#ordered.start(READ_AFTER_WRITE, message, undefined, signal);
    call.isSentOnce = true;
    return call.promise;
  }

  /**
   * Returns a function that makes one attempt of a read at one server. All attempts have one call
   * id, by default a new one.
   *
   * @internal
   */
  readerAt(
    serverId: RaftPeerId,
    message: Uint8Array,
    { isStale, signal, callId = this.#unordered.nextCallId() }: PinnedRead,
  ): () => Promise<RaftClientReply> {
    const type = isStale ? STALE_READ : READ_AFTER_WRITE;
    return () => this.#unordered.send(type, message, serverId, signal, { callId });
  }

  /** An ordered read at the leader that may be stale, regardless of the servers' read option. */
  sendReadOnlyNonLinearizable(
    message: MessageInput,
    options?: CallOptions,
  ): Promise<RaftClientReply> {
    const content = messageBytes(message);
    return this.#ordered.send(
      READ_NON_LINEARIZABLE,
      content,
      undefined,
      signalOf('async().sendReadOnlyNonLinearizable', options),
    );
  }

  /** A read that waits for no other request. */
  sendReadOnlyUnordered(message: MessageInput, options?: ReadOptions): Promise<RaftClientReply> {
    return this.#unordered.send(
      READ,
      messageBytes(message),
      options?.serverId,
      signalOf('async().sendReadOnlyUnordered', options, READ_OPTIONS),
    );
  }

  /** Reads the state of one server, which must have committed `minIndex`. */
  sendStaleRead(
    message: MessageInput,
    minIndex: number,
    serverId: RaftPeerId,
    options?: CallOptions,
  ): Promise<RaftClientReply> {
    const type = { kind: 'staleRead', minIndex } as const;
    return this.#ordered.send(
      type,
      messageBytes(message),
      serverId,
      signalOf('async().sendStaleRead', options),
    );
  }

  /**
   * Waits until the entry at `index` reaches the given replication level. Rejects with
   * NotReplicatedException on timeout.
   */
  watch(
    index: number,
    replication: ReplicationLevel,
    options?: CallOptions,
  ): Promise<RaftClientReply> {
    const type = { kind: 'watch', index, replication } as const;
    return this.#unordered.send(type, undefined, undefined, signalOf('async().watch', options));
  }

  /** Forwards a serialized data stream request to the leader. Used by the data stream client. */
  sendForward(request: Uint8Array, options?: CallOptions): Promise<RaftClientReply> {
    return this.#ordered.send(
      FORWARD,
      request,
      undefined,
      signalOf('async().sendForward', options),
    );
  }
}
