import type { Division, RaftServer } from 'kontiki';
import { nodeAddressOf } from '../../model/address.js';
import type { NodeRef } from '../../model/blocks.js';

const ROLES = ['om', 'scm', 'datanode'] as const;

export type RaftRoles = {
  readonly [Name in (typeof ROLES)[number]]?: { readonly raft: RaftServer };
};

/** A Raft group of which this node has a member. */
export interface OwnGroup {
  readonly role: keyof RaftRoles;
  readonly port: `${keyof RaftRoles}Raft`;
  readonly division: Division;
  readonly voters: readonly NodeRef[];
}

export function groupsOf(roles: RaftRoles): OwnGroup[] {
  return ROLES.flatMap((role) => {
    const raft = roles[role]?.raft;
    const port = `${role}Raft` as const;
    return (raft?.groupIds ?? []).flatMap((groupId) => {
      const division = raft?.findDivision(groupId);
      const voters = (division?.configuration?.cur.voters ?? []).map(({ id, address }) => ({
        id,
        address: nodeAddressOf(address, port),
      }));
      return division === undefined ? [] : [{ role, port, division, voters }];
    });
  });
}
