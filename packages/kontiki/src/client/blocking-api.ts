import type { RaftPeerId } from '../protocol/ids.js';
import type { RaftClientReply } from '../protocol/requests.js';
import { ReplicationLevel } from '../protocol/requests.js';
import type { ReadOptions } from './async-api.js';
import { sendBlocking } from './blocking.js';
import type { ClientCore } from './client-core.js';
import {
  type CallOptions,
  type MessageInput,
  messageBytes,
  READ,
  READ_AFTER_WRITE,
  READ_NON_LINEARIZABLE,
  READ_OPTIONS,
  signalOf,
  writeType,
} from './request-types.js';

/**
 * Ratis' blocking calls: each request has its own stream, and requests are not ordered. An abort
 * cancels the attempt in flight. Calls reject like those of AsyncApi.
 */
export class BlockingApi {
  readonly #core: ClientCore;

  /** @internal */
  constructor(core: ClientCore) {
    this.#core = core;
  }

  /** A write that resolves once a majority has replicated it. */
  send(message: MessageInput, options?: CallOptions): Promise<RaftClientReply> {
    const type = writeType(ReplicationLevel.MAJORITY);
    return sendBlocking(
      this.#core,
      type,
      messageBytes(message),
      undefined,
      signalOf('io().send', options),
    );
  }

  sendReadOnly(message: MessageInput, options?: ReadOptions): Promise<RaftClientReply> {
    const content = messageBytes(message);
    return sendBlocking(
      this.#core,
      READ,
      content,
      options?.serverId,
      signalOf('io().sendReadOnly', options, READ_OPTIONS),
    );
  }

  /** A read at the leader that may be stale, regardless of the servers' read option. */
  sendReadOnlyNonLinearizable(
    message: MessageInput,
    options?: CallOptions,
  ): Promise<RaftClientReply> {
    const content = messageBytes(message);
    return sendBlocking(
      this.#core,
      READ_NON_LINEARIZABLE,
      content,
      undefined,
      signalOf('io().sendReadOnlyNonLinearizable', options),
    );
  }

  /** A read that sees the client's own earlier writes. */
  sendReadAfterWrite(message: MessageInput, options?: CallOptions): Promise<RaftClientReply> {
    const content = messageBytes(message);
    return sendBlocking(
      this.#core,
      READ_AFTER_WRITE,
      content,
      undefined,
      signalOf('io().sendReadAfterWrite', options),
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
    return sendBlocking(
      this.#core,
      type,
      messageBytes(message),
      serverId,
      signalOf('io().sendStaleRead', options),
    );
  }

  /**
   * Waits until the entry at `index` reaches the given replication level. A watch that times out at
   * the server is retried according to the retry policy.
   */
  watch(
    index: number,
    replication: ReplicationLevel,
    options?: CallOptions,
  ): Promise<RaftClientReply> {
    const type = { kind: 'watch', index, replication } as const;
    return sendBlocking(this.#core, type, undefined, undefined, signalOf('io().watch', options));
  }
}
