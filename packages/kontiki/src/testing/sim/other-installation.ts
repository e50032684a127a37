import { createGroup, type RaftGroup } from '../../protocol/group.js';
import type { RaftPeer } from '../../protocol/peer.js';
import { type MemberOptions, SimMember } from './sim-member.js';
import type { SimWorld } from './sim-world.js';

/** The prefix of the other installation's machine names. */
const PREFIX = 'other';

/** Whether a machine belongs to an installation other than the simulated group. */
export function isForeign(host: string): boolean {
  return host.startsWith(PREFIX);
}

/**
 * Servers on separate machines with the same group id, member ids and addresses as the simulated
 * group, but a different history. Their host names resolve to their own machines.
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

  /**
   * Runs the servers until the returned function is called. Their disks are kept for the next run.
   */
  run(): () => void {
    this.#users++;
    for (const member of this.members) member.start();
    return () => {
      if (--this.#users > 0) return;
      for (const member of this.members) member.kill();
    };
  }
}
