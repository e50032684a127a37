import type { DatanodeRole, ServiceRole } from '../../rpc/role.js';
import type { NodeOptions } from '../config/options.js';
import type { Wish } from './upkeep.js';

interface Roles {
  readonly om?: ServiceRole;
  readonly scm?: ServiceRole;
  readonly datanode?: DatanodeRole;
}

/** With fewer than three voters, the group stops with any one of them. */
function isIndispensable({ raft }: ServiceRole): boolean {
  return raft.groupIds.some((id) => {
    const voters = raft.findDivision(id)?.configuration?.cur.voters ?? [];
    return voters.length < 3 && voters.some((voter) => voter.id === raft.id);
  });
}

/**
 * A node's metadata must survive as many losses of drives as the data that depends on it
 * (spec: O-87). Where other nodes have all of that, one copy in `--dir` is enough, and the logs
 * then wait for no slower drive.
 */
export function wishOf(
  { om, scm, datanode }: Roles,
  { directory }: NodeOptions,
  firstParity: number,
): Wish | undefined {
  if (datanode === undefined) return undefined;
  const isAlone = [om, scm].some((role) => role !== undefined && isIndispensable(role));
  const parity = datanode.parity?.[isAlone ? 'most' : 'own'] ?? firstParity;
  return { copies: Math.max(parity + 1, directory ? 1 : 2), disks: datanode.lastingDisks };
}
