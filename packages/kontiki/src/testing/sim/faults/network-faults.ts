import type { Link } from '../network/link.js';
import type { SimCluster } from '../sim-cluster.js';
import type { Fault, FaultContext } from './fault.js';

/** Cuts the links between machines that `isCut` selects. */
function cutBetween(cluster: SimCluster, isCut: (from: string, to: string) => boolean): () => void {
  const links: Link[] = [];
  for (const from of cluster.hosts) {
    for (const to of cluster.hosts) {
      if (from !== to && isCut(from, to)) links.push(cluster.world.network.link(from, to));
    }
  }
  for (const link of links) link.cut();
  return () => {
    for (const link of links) link.restore();
  };
}

/**
 * Draws the hosts that a server loses contact with: all, or only servers, so clients still reach
 * it.
 */
function drawLost({ cluster, random }: FaultContext): (host: string) => boolean {
  const servers = cluster.members.map(({ id }) => id);
  return random.chance(50) ? () => true : (host) => servers.includes(host);
}

export const NETWORK_FAULTS = {
  isolate: {
    expected:
      'An isolated leader steps down and serves no linearizable read; the others elect a new ' +
      'one. Messages in flight arrive late and do no harm.',
    begin: (context) => {
      const { cluster, target } = context;
      const isLost = drawLost(context);
      return cutBetween(cluster, (from, to) => {
        return (from === target.id && isLost(to)) || (to === target.id && isLost(from));
      });
    },
  },
  deaf: {
    expected:
      'A server that can send but not receive raises no term (pre-vote) and cannot stay leader.',
    begin: (context) => {
      const { cluster, target } = context;
      const isLost = drawLost(context);
      return cutBetween(cluster, (from, to) => to === target.id && isLost(from));
    },
  },
  mute: {
    expected:
      'A server that can receive but not send loses leadership, and accepts what it receives.',
    begin: (context) => {
      const { cluster, target } = context;
      const isLost = drawLost(context);
      return cutBetween(cluster, (from, to) => from === target.id && isLost(to));
    },
  },
  patchy: {
    expected:
      'A server reaches some peers and is reached by some, not always the same ones. Any new ' +
      'leader has a majority; a leader that has lost its majority serves no reads.',
    begin: ({ cluster, target, random }) =>
      cutBetween(cluster, (from, to) => {
        return (from === target.id || to === target.id) && random.chance(50);
      }),
  },
  halves: {
    expected: 'Only the side with a majority of voters makes progress; writes to the other wait.',
    begin: ({ cluster, random }) => {
      const side = new Map(cluster.hosts.map((host) => [host, random.chance(50)]));
      return cutBetween(cluster, (from, to) => side.get(from) !== side.get(to));
    },
  },
  ring: {
    expected:
      'Each server reaches only its neighbours. Leadership may be stable or change; nothing is ' +
      'lost.',
    begin: ({ cluster }) => {
      const ids = cluster.members.map(({ id }) => id);
      if (ids.length < 4) return false;
      return cutBetween(cluster, (from, to) => {
        const distance = Math.abs(ids.indexOf(from) - ids.indexOf(to));
        const isServer = ids.includes(from) && ids.includes(to);
        return isServer && distance !== 1 && distance !== ids.length - 1;
      });
    },
  },
  bridge: {
    expected: 'Only one server reaches both sides, and its vote decides; nothing is lost.',
    begin: ({ cluster, target }) => {
      const ids = cluster.members.map(({ id }) => id).filter((id) => id !== target.id);
      const left = ids.slice(0, ids.length / 2);
      const sideOf = (id: string): boolean => left.includes(id);
      return cutBetween(cluster, (from, to) => {
        return ids.includes(from) && ids.includes(to) && sideOf(from) !== sideOf(to);
      });
    },
  },
  slowLinks: {
    expected: 'A server behind slow links lags without disrupting the others.',
    begin: ({ cluster, target, random }) => {
      const { network } = cluster.world;
      const links = cluster.hosts
        .filter((host) => host !== target.id)
        .flatMap((host) => [network.link(host, target.id), network.link(target.id, host)]);
      const slow = { us: 1_000 * (1 + random.below(300)) };
      for (const link of links) link.slowUs.add(slow);
      return () => {
        for (const link of links) link.slowUs.delete(slow);
      };
    },
  },
  resetOne: {
    expected: 'The streams of one server break; messages in flight may be lost and are resent.',
    begin: ({ cluster, target, random }) => {
      const { network } = cluster.world;
      network.reset(
        (client, server) => client.host === target.id || server.host === target.id,
        1 + random.below(50_000),
      );
      return undefined;
    },
  },
  halfOpen: {
    expected:
      'The connections of one server are dead, and neither end notices for a long time. Messages ' +
      'are lost, and resent over new connections.',
    begin: ({ cluster, target, random, forMs }) => {
      const { network } = cluster.world;
      network.reset(
        (client, server) => client.host === target.id || server.host === target.id,
        1_000 * forMs * (1 + random.below(5)),
      );
      return undefined;
    },
  },
  resetAll: {
    expected: 'All connections break at once; everything is sent again, and applied once.',
    begin: ({ cluster, random }) => {
      cluster.world.network.reset(() => true, 1 + random.below(50_000));
      return undefined;
    },
  },
} satisfies Record<string, Fault>;
