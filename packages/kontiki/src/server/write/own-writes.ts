import { InvalidArgumentError } from '../../common/errors.js';
import type { Runtime } from '../../common/runtime.js';
import { ClientId, type RaftGroupId, type RaftPeerId } from '../../protocol/ids.js';
import {
  type RaftClientReply,
  type RaftClientRequest,
  ReplicationLevel,
} from '../../protocol/requests.js';

/** Whose writes they are, and who carries them out. */
export interface OwnWritesOptions {
  readonly runtime: Runtime;
  readonly selfId: RaftPeerId;
  readonly groupId: RaftGroupId;
  submit(request: RaftClientRequest): Promise<RaftClientReply>;
}

/** Writes that a state machine makes by itself: it is a client of its own server. */
export class OwnWrites {
  readonly #options: OwnWritesOptions;
  #clientId: ClientId | undefined;
  #nextCallId = 1;

  constructor(options: OwnWritesOptions) {
    this.#options = options;
  }

  /** The machine's answer. Rejects with the exception of the reply, and with what `submit` does. */
  async write(message: Uint8Array): Promise<Uint8Array | undefined> {
    const { runtime, selfId, groupId, submit } = this.#options;
    const given: unknown = message;
    if (!(given instanceof Uint8Array)) {
      throw new InvalidArgumentError(`a ${typeof given} can't be written: bytes are wanted`);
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
