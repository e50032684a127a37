import { allPeers } from '../../../protocol/configuration.js';
import { createGroup } from '../../../protocol/group.js';
import { createPeer } from '../../../protocol/peer.js';
import type { Fault } from './fault.js';
import { INSTALLATION_FAULTS } from './installation-faults.js';

/** Misconfigurations: mixed-up names, addresses and arguments. */
export const MISTAKES = {
  misroute: {
    expected:
      'The host name of a server resolves to another member. That member is not counted twice ' +
      'for a commit, an election or a read, and the right one is found again afterwards.',
    begin: ({ cluster, target, random }) => {
      const { network } = cluster.world;
      const other = random.pick(cluster.present.filter((member) => member !== target));
      if (other === undefined) return false;
      const isForAll = random.chance(50);
      const isMisled = (host: string) => isForAll || cluster.members.some(({ id }) => id === host);
      const end = network.route((from, name) => {
        return name === target.id && isMisled(from) ? other.id : undefined;
      });
      network.reset((client, { host }) => host === target.id && isMisled(client.host), 5_000);
      return end;
    },
  },
  otherPeers: {
    expected:
      'A member is restarted with a wrong peer list: itself alone, or servers that never were ' +
      'members. The configuration on its disk wins; it forms no group of its own.',
    begin: ({ cluster, target, random }) => {
      const { commitIndex = -1, configuration } = target.division ?? {};
      if (commitIndex < 0 || configuration === undefined) return false;
      // A removed server with such a list cannot be told from one on another member's directory.
      if (!allPeers(configuration).some(({ id }) => id === target.id)) return false;
      const unknown = createPeer({ id: 'unknown', address: 'unknown:1' });
      const others = [unknown, ...cluster.members.map(({ peer }) => peer)].filter(
        ({ id }) => id !== target.id,
      );
      const some = random.chance(50) ? [] : others.filter(() => random.chance(50));
      target.kill();
      target.start(createGroup(cluster.group.groupId, [target.peer, ...some]));
      return undefined;
    },
  },
  ...INSTALLATION_FAULTS,
} satisfies Record<string, Fault>;
