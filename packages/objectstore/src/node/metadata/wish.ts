import type { Mirror } from '../../mirror/mirror.js';
import type { ServiceRole } from '../../rpc/role.js';

type Member = Pick<ServiceRole, 'raft'>;

function votesAmongAtMost(count: number, { raft }: Member): boolean {
  return raft.groupIds.some((id) => {
    const voters = raft.findDivision(id)?.configuration?.cur.voters ?? [];
    return voters.length <= count && voters.some((voter) => voter.id === raft.id);
  });
}

/** With fewer than three voters, the group stops with any one of them. */
export const isIndispensable = (member: Member): boolean => votesAmongAtMost(2, member);

export const isSoleVoter = (member: Member): boolean => votesAmongAtMost(1, member);

export const copiesFor = (parity: number, { places }: Mirror): number =>
  Math.max(parity + 1, places.directory ? 1 : 2);
