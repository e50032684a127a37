import { nodeAddressOf } from '../../model/address.js';
import type { NodeRef } from '../../model/blocks.js';
import type { Role } from '../../rpc/role.js';
import type { NodeNames } from './node-log.js';

const ROLES = ['om', 'scm', 'datanode'] as const;

/** The nodes and groups that a node knows through its Raft groups, at the time of each call. */
export function namesOf(
  self: NodeRef,
  roles: Readonly<Partial<Record<(typeof ROLES)[number], Role>>>,
): NodeNames {
  return {
    addressOf(nodeId) {
      if (nodeId === self.id) return self.address;
      for (const name of ROLES) {
        const raft = roles[name]?.raft;
        const peers = raft?.groupIds.flatMap((id) => raft.findDivision(id)?.group.peers ?? []);
        const peer = peers?.find(({ id }) => id === nodeId);
        if (peer !== undefined) return nodeAddressOf(peer.address, `${name}Raft`);
      }
      return undefined;
    },
    hasGroup: (group) =>
      ROLES.some((name) => roles[name]?.raft.groupIds.some((id) => `${id}` === group)),
  };
}
