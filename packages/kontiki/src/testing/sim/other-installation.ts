import { createGroup, type RaftGroup } from '../../protocol/group.js';
import type { RaftPeer } from '../../protocol/peer.js';
import { type MemberOptions, SimMember } from './sim-member.js';
import type { SimWorld } from './sim-world.js';

/** What the names of its machines begin with. */
const PREFIX = 'other';

/** Whether a machine belongs to another installation than the group that is simulated. */
export function isForeign(host: string): boolean {
  return host.startsWith(PREFIX);
}

/**
 * Servers on machines of their own that have the group id, member ids and addresses of the
 * simulated group, and another history. Their host names lead to their own machines.
 */
export class OtherInstallation {
  readonly members: readonly SimMember[];
  readonly #prefix: string;
  #users = 0;

  constructor(
    world: SimWorld,
    { groupId }: RaftGroup,
    peers: readonly RaftPeer[],
    { options, diskSpeed, stateMachine }: Omit<MemberOptions, 'group'>,
  ) {
    const prefix = `${PREFIX}(${peers.map(({ id }) => id).join('+')})-`;
    this.#prefix = prefix;
    const group = createGroup(groupId, peers);
    const shared = { group, options, diskSpeed, stateMachine };
    this.members = peers.map((peer) => {
      const own = { host: prefix + peer.id, hasDataBesideLog: false, sources: undefined };
      return new SimMember(world, peer, { ...shared, ...own });
    });
    world.network.route((from, name) => (this.has(from) ? prefix + name : undefined));
  }

  has(host: string): boolean {
    return host.startsWith(this.#prefix);
  }

  /** Runs its servers until what is returned is called. Their disks stay for the next time. */
  run(): () => void {
    this.#users++;
    for (const member of this.members) member.start();
    return () => {
      if (--this.#users > 0) return;
      for (const member of this.members) member.kill();
    };
  }
}
