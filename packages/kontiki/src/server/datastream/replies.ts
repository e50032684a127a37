/** Reply packets of the data stream port (spec: wire-netty B8, B14). */
import { clientReplyToWire } from '../../proto/convert/index.js';
import { encodeClientReply } from '../../proto/wire/index.js';
import type { RaftException } from '../../protocol/exceptions.js';
import { ClientId, RaftGroupId, type RaftPeerId } from '../../protocol/ids.js';
import type { RaftClientReply, RaftClientRequest } from '../../protocol/requests.js';
import { createHead } from '../../rpc/datastream/packet-codec.js';
import type { Packet, PacketConnection, PacketHead } from '../../rpc/datastream/types.js';

export type ReplyIds = Pick<RaftClientRequest, 'clientId' | 'serverId' | 'groupId' | 'callId'>;

/** The ids of an error reply that belongs to no stream. */
export function idsWithoutStream(serverId: RaftPeerId): ReplyIds {
  const zero = new Uint8Array(16);
  return { clientId: ClientId.of(zero), serverId, groupId: RaftGroupId.of(zero), callId: 0 };
}

/** A reply without a message; a failure when there is an exception. */
export function replyOf(ids: ReplyIds, exception?: RaftException): RaftClientReply {
  const { clientId, serverId, groupId, callId } = ids;
  return {
    ...{ clientId, serverId, groupId, callId, exception },
    success: exception === undefined,
    message: undefined,
    logIndex: 0,
    commitInfos: [],
  };
}

/** Answers the packet `to` with a client reply as the data. */
export function sendReply(
  connection: PacketConnection,
  to: PacketHead,
  reply: RaftClientReply,
  onWritten: () => void,
): void {
  const data = encodeClientReply(clientReplyToWire(reply));
  const head = createHead(to, to.isHeader, to.offset, data.length);
  head.success = reply.success;
  connection.send(head, [data], onWritten);
}

/**
 * Answers a packet with a failure, and releases it once the reply is written: a sender that does
 * not read its replies is not read either.
 */
export function refuse(
  connection: PacketConnection,
  packet: Packet,
  ids: ReplyIds,
  exception: RaftException,
): void {
  sendReply(connection, packet.head, replyOf(ids, exception), () => packet.release());
}
