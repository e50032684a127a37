import type { Mirror } from '../../mirror/mirror.js';
import type { Wish } from '../../mirror/upkeep.js';
import type { DatanodeRole, ServiceRole } from '../../rpc/role.js';

interface Roles {
  readonly om?: ServiceRole;
  readonly scm?: ServiceRole;
  readonly datanode?: DatanodeRole;
}

/** With fewer than three voters, the group stops with any one of them. */
export function isIndispensable({ raft }: Pick<ServiceRole, 'raft'>): boolean {
  return raft.groupIds.some((id) => {
    const voters = raft.findDivision(id)?.configuration?.cur.voters ?? [];
    return voters.length < 3 && voters.some((voter) => voter.id === raft.id);
  });
}

export const copiesFor = (parity: number, { places }: Mirror): number =>
  Math.max(parity + 1, places.directory ? 1 : 2);

/**
 * A node's metadata must survive as many losses of drives as the data that depends on it
 * (spec: O-87). Where other nodes have all of that, one copy in `--dir` is enough, and the logs
 * then wait for no slower drive. While neither the start nor a shard shows the policy, the node
 * keeps what it has.
 */
export function wishOf(
  { om, scm, datanode }: Roles,
  mirror: Mirror,
  firstParity = mirror.copies.wanted - 1,
): Wish | undefined {
  if (datanode === undefined) return undefined;
  const isAlone = [om, scm].some((role) => role !== undefined && isIndispensable(role));
  const parity = datanode.parity?.[isAlone ? 'most' : 'own'] ?? firstParity;
  return { copies: copiesFor(parity, mirror), disks: datanode.lastingDisks };
}
