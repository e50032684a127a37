import { InvalidArgumentError } from '../../common/errors.js';
import type { Runtime } from '../../common/runtime.js';
import { ClientId, type RaftGroupId, type RaftPeerId } from '../../protocol/ids.js';
import {
  type RaftClientReply,
  type RaftClientRequest,
  ReplicationLevel,
} from '../../protocol/requests.js';

/** What `OwnWrites` uses of its division. */
export interface OwnWritesOptions {
  readonly runtime: Runtime;
  readonly selfId: RaftPeerId;
  readonly groupId: RaftGroupId;
  submit(request: RaftClientRequest): Promise<RaftClientReply>;
}

/** Submits a state machine's own writes, as a client of its own server. */
export class OwnWrites {
  readonly #options: OwnWritesOptions;
  #clientId: ClientId | undefined;
  #nextCallId = 1;

  constructor(options: OwnWritesOptions) {
    this.#options = options;
  }

  /**
   * Resolves to the state machine's result. Rejects with the reply's exception or `submit`'s error.
   */
  async write(message: Uint8Array): Promise<Uint8Array | undefined> {
    const { runtime, selfId, groupId, submit } = this.#options;
    const given: unknown = message;
    if (!(given instanceof Uint8Array)) {
      throw new InvalidArgumentError(`a ${typeof given} can't be written: expected a Uint8Array`);
    }
    this.#clientId ??= ClientId.of(runtime.random.bytes(16));
    const reply = await submit({
      clientId: this.#clientId,
      serverId: selfId,
      groupId,
      callId: this.#nextCallId++,
      toLeader: true,
      repliedCallIds: [],
      timeoutMs: 0,
      message,
      type: { kind: 'write', replication: ReplicationLevel.MAJORITY },
      slidingWindowEntry: undefined,
      routingTable: undefined,
      spanContext: undefined,
    });
    if (reply.exception !== undefined) throw reply.exception;
    return reply.message;
  }
}
