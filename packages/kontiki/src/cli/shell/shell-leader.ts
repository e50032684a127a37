import { type RaftPeer, RaftPeerRole } from '../../protocol/peer.js';
import type { GroupInfoReply, RoleInfo } from '../../protocol/requests.js';

/** The leader as a server knows it: itself, or the one that it follows. */
export function leaderOf(role: RoleInfo): RaftPeer | undefined {
  return role.role === RaftPeerRole.LEADER ? role.self : role.followerInfo?.leader.peer;
}

/**
 * The leader's group info, found by following one server's reply. That server may have been removed
 * and know only an old configuration, so its reply is used only if no leader is found.
 */
export async function infoOfLeader(
  first: GroupInfoReply,
  ask: (peer: RaftPeer) => Promise<GroupInfoReply>,
): Promise<GroupInfoReply> {
  const asked = new Set([first.role.self.id]);
  const others = [...first.group.peers];
  let info: GroupInfoReply | undefined = first;
  for (;;) {
    if (info?.role.role === RaftPeerRole.LEADER) return info;
    const leader = info === undefined ? undefined : leaderOf(info.role);
    if (leader !== undefined && leader.address !== '') others.unshift(leader);
    const next = others.find(({ id }) => !asked.has(id));
    if (next === undefined) return first;
    asked.add(next.id);
    info = await ask(next).catch(() => undefined);
  }
}
