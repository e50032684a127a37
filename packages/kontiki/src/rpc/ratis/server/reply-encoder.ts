import { clientReplyToWire, commitInfosToWire } from '../../../proto/convert/index.js';
import { encodeClientReply } from '../../../proto/wire/index.js';
import type { CommitInfoMessage } from '../../../proto/wire/types.js';
import { RaftIOException, StateMachineException } from '../../../protocol/exceptions.js';
import { memberIdText } from '../../../protocol/ids.js';
import type { CommitInfo, RaftClientReply } from '../../../protocol/requests.js';

/** Encodes client replies. Commit infos that consecutive replies share are encoded once. */
export class ReplyEncoder {
  readonly #maxBytes: number;
  #last: readonly CommitInfo[] = [];
  #encoded: readonly CommitInfoMessage[] = [];

  /**
   * A reply larger than `maxBytes`, which the stream would reject, is replaced by an error reply.
   */
  constructor(maxBytes = Number.POSITIVE_INFINITY) {
    this.#maxBytes = maxBytes;
  }

  encode(reply: RaftClientReply): Uint8Array {
    if (reply.commitInfos !== this.#last) {
      this.#last = reply.commitInfos;
      this.#encoded = commitInfosToWire(reply.commitInfos);
    }
    const bytes = encodeClientReply(clientReplyToWire(reply, this.#encoded));
    if (bytes.length <= this.#maxBytes || reply.message === undefined) return bytes;
    return this.encode(tooLarge(reply, bytes.length, this.#maxBytes));
  }
}

/**
 * The oversized reply would end the stream, and the client would retry forever, along with every
 * request that waits behind it.
 */
function tooLarge(reply: RaftClientReply, sizeBytes: number, maxBytes: number): RaftClientReply {
  const text = `the reply has ${sizeBytes} bytes, above raft.grpc.message.size.max ${maxBytes}`;
  const cause = new RaftIOException(text);
  const memberId = memberIdText(reply.serverId, reply.groupId);
  const exception = new StateMachineException(memberId, cause.javaClass, text, { cause });
  return { ...reply, success: false, message: undefined, exception };
}
