/** What a node knows of its own members of the OM and the SCM. */
import type { NodeDescription } from '../../rpc/api/node-api.js';
import type { ServiceRole } from '../../rpc/role.js';
import { membersOf } from './inspection.js';

export const leads = ({ raft }: ServiceRole): boolean =>
  raft.groupIds.some((id) => raft.findDivision(id)?.isLeaderReady === true);

export function configurationOf(
  om: ServiceRole | undefined,
): Pick<NodeDescription, 'configurationIndex' | 'soleLeaderIndex'> {
  const [division] = om?.raft.groupIds.map((id) => om.raft.findDivision(id)) ?? [];
  const { index = -1 } = division?.configuration ?? {};
  if (division === undefined || index < 0) return {};
  const isSoleLeader = division.isLeaderReady && membersOf(om, 'om').length === 1;
  return { configurationIndex: index, ...(isSoleLeader && { soleLeaderIndex: index }) };
}
