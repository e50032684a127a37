import type { RaftPeer } from '../protocol/peer.js';
import { createPeer } from '../protocol/peer.js';
import { parsePeer } from '../protocol/peer-syntax.js';
import { idOfAddress } from './shell/shell-peers.js';

export const PEER_FORM = 'name:host:port[:dataStreamPort[:clientPort[:adminPort]]]';
export const MEMBER_FORM = `host:port, or ${PEER_FORM}`;

const ADDRESS = /^(?:\[[^\]]+\]|[^:[\]\s]+):\d{1,5}$/;

/** Parses a client's peer list, which may also contain bare addresses, as in Ratis' shell. */
export function parseMembers(text: string): RaftPeer[] {
  return text.split(',').map((part) => {
    const member = part.trim();
    if (!ADDRESS.test(member)) return parsePeer(member);
    return createPeer({ id: idOfAddress(member), address: member });
  });
}
