import { createGroup, createPeer, type RaftGroup, RaftGroupId } from 'kontiki';
import { addressOf } from '../../model/address.js';
import type { Pipeline } from '../../model/blocks.js';

/** The Raft group of a pipeline. Its elections prefer the pipeline's `leaderId`. */
export function groupOf({ id, members, leaderId }: Pipeline): RaftGroup {
  const peers = members.map((member) =>
    createPeer({
      id: member.id,
      address: addressOf(member.address, 'datanodeRaft'),
      dataStreamAddress: addressOf(member.address, 'dataStream'),
      priority: member.id === leaderId ? 1 : 0,
    }),
  );
  return createGroup(RaftGroupId.parse(id), peers);
}
