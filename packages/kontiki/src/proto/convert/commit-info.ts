import { create } from '@bufbuild/protobuf';
import type { RaftPeer } from '../../protocol/peer.js';
import type { CommitInfo } from '../../protocol/requests.js';
import { type CommitInfoProto, CommitInfoProtoSchema } from '../gen/ratis/common/peers_pb.js';
import { MalformedMessageError } from '../wire/errors.js';
import { decodePeer, encodePeer } from '../wire/peer.js';
import type { CommitInfoMessage } from '../wire/types.js';
import { toInteger, toUint64 } from './numbers.js';
import { peerFromProto, peerToProto } from './peer.js';

/** Throws MalformedMessageError on an invalid peer. */
export function commitInfosFromWire(messages: readonly CommitInfoMessage[]): CommitInfo[] {
  return messages.map(({ server, commitIndex }) => ({ server: decodePeer(server), commitIndex }));
}

/** Caches encoded peers: commit indices change with each write, but their peers rarely do. */
const encodedPeers = new WeakMap<RaftPeer, Uint8Array>();

function encoded(peer: RaftPeer): Uint8Array {
  let bytes = encodedPeers.get(peer);
  if (bytes === undefined) {
    bytes = encodePeer(peer).slice(); // not a view that keeps a whole slab
    encodedPeers.set(peer, bytes);
  }
  return bytes;
}

export function commitInfosToWire(infos: readonly CommitInfo[]): CommitInfoMessage[] {
  return infos.map(({ server, commitIndex }) => ({ server: encoded(server), commitIndex }));
}

/** Throws MalformedMessageError when the peer is missing or invalid. */
export function commitInfoFromProto(proto: CommitInfoProto): CommitInfo {
  if (proto.server === undefined) throw new MalformedMessageError('commit info without a server');
  return { server: peerFromProto(proto.server), commitIndex: toInteger(proto.commitIndex) };
}

export function commitInfoToProto(info: CommitInfo): CommitInfoProto {
  return create(CommitInfoProtoSchema, {
    server: peerToProto(info.server),
    commitIndex: toUint64(info.commitIndex),
  });
}
