import { equalBytes, unpinned } from '../../../common/bytes.js';
import { commitInfosFromWire, replyExceptionFromWire } from '../../../proto/convert/index.js';
import { decodeClientReply } from '../../../proto/wire/index.js';
import {
  IllegalStateException,
  NotReplicatedException,
  type RaftException,
} from '../../../protocol/exceptions.js';
import {
  type CallId,
  ClientId,
  memberIdText,
  RaftGroupId,
  type RaftPeerId,
} from '../../../protocol/ids.js';
import type { CommitInfo, RaftClientReply } from '../../../protocol/requests.js';

/** The client's own ids, reused to avoid creating them for each reply. */
export interface ReplyOwner {
  readonly clientId: ClientId;
  readonly groupId: RaftGroupId;
}

/** A reply from the wire. Commit infos are decoded on first use. */
class WireReply implements RaftClientReply {
  readonly clientId: ClientId;
  readonly serverId: RaftPeerId;
  readonly groupId: RaftGroupId;
  readonly callId: CallId;
  readonly success: boolean;
  readonly message: Uint8Array | undefined;
  readonly exception: RaftException | undefined;
  readonly logIndex: number;
  readonly #bytes: Uint8Array;
  #commitInfos: readonly CommitInfo[] | undefined;

  constructor(bytes: Uint8Array, owner: ReplyOwner) {
    const wire = decodeClientReply(bytes, false);
    const groupId = equalBytes(wire.raftGroupId, owner.groupId.bytes)
      ? owner.groupId
      : RaftGroupId.of(wire.raftGroupId);
    this.clientId = equalBytes(wire.requestorId, owner.clientId.bytes)
      ? owner.clientId
      : ClientId.of(wire.requestorId);
    this.serverId = wire.replyId;
    this.groupId = groupId;
    this.callId = wire.callId;
    this.success = wire.success;
    // Keeping this message must not pin the other replies that arrived with it.
    this.message = wire.content === undefined ? undefined : unpinned(wire.content);
    this.logIndex = Number(wire.logIndex);
    this.#bytes = bytes;
    this.exception =
      wire.exceptionCase === 0 || wire.exception === undefined
        ? undefined
        : replyExceptionFromWire(
            wire.exceptionCase,
            wire.exception,
            memberIdText(wire.replyId, groupId),
          );
    if (this.success && this.exception !== undefined) {
      throw new IllegalStateException(`reply of success with a ${this.exception.name}`);
    }
    if (this.exception instanceof NotReplicatedException) {
      this.exception.commitInfos = this.commitInfos;
    }
  }

  get commitInfos(): readonly CommitInfo[] {
    const commitInfos =
      this.#commitInfos ?? commitInfosFromWire(decodeClientReply(this.#bytes).commitInfos);
    this.#commitInfos = commitInfos;
    return commitInfos;
  }
}

/**
 * Decodes a reply, which keeps `bytes`. Throws MalformedMessageError if it cannot be read, and
 * IllegalStateException on success together with an exception.
 */
export function replyFromWire(bytes: Uint8Array, owner: ReplyOwner): RaftClientReply {
  return new WireReply(bytes, owner);
}
