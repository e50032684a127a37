import type { RaftPeer } from '../../protocol/peer.js';
import { joinSerialized } from './merge.js';
import { decodePeer, encodePeer } from './peer.js';
import { Reader } from './reader.js';
import { lengthFieldSize, Writer } from './writer.js';

/**
 * NotLeaderExceptionProto. It is on the hot path after a leader is lost, when every server sends it
 * to every client.
 */
export interface NotLeaderMessage {
  readonly suggestedLeader: RaftPeer | undefined;
  readonly peers: readonly RaftPeer[];
}

export function encodeNotLeader({ suggestedLeader, peers }: NotLeaderMessage): Uint8Array {
  const leader = suggestedLeader === undefined ? undefined : encodePeer(suggestedLeader);
  const others = peers.map(encodePeer);
  let size = leader === undefined ? 0 : lengthFieldSize(leader.length);
  for (const peer of others) size += lengthFieldSize(peer.length);
  const writer = new Writer(size);
  if (leader !== undefined) writer.lengthField(0x0a, leader);
  for (const peer of others) writer.lengthField(0x12, peer);
  return writer.bytes;
}

/** Throws MalformedMessageError, including for invalid peers. */
export function decodeNotLeader(bytes: Uint8Array): NotLeaderMessage {
  const reader = new Reader(bytes);
  const peers: RaftPeer[] = [];
  let leader: Uint8Array | undefined;
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === 0x0a) leader = joinSerialized(leader, reader.view());
    else if (tag === 0x12) peers.push(decodePeer(reader.view()));
    else reader.skip(tag);
  }
  return { suggestedLeader: leader === undefined ? undefined : decodePeer(leader), peers };
}
