import { createGroup } from '../../../protocol/group.js';
import { RaftGroupId } from '../../../protocol/ids.js';
import type { Fault } from './fault.js';

const OTHER_GROUP = RaftGroupId.parse('the-other-group!');
const PRIORITY_MAX = 3;

/** Operator actions on a running group. */
export const LIFE = {
  transfer: {
    expected: 'Leadership moves to the named server or stays; nothing is lost meanwhile.',
    begin: ({ cluster, target }) => {
      const atUs = cluster.world.loop.nowUs;
      cluster.operate(async (admin) => {
        await admin.admin().transferLeadership(target.id, 1_000);
        cluster.onTransferred(target.id, atUs / 1000);
      });
      return undefined;
    },
  },
  stepDown: {
    expected: 'The leader steps down on request, and it or another server is elected.',
    begin: ({ cluster }) => {
      cluster.operate((admin) => admin.admin().transferLeadership(undefined, 1_000));
      return undefined;
    },
  },
  handOver: {
    expected: 'The leader transfers leadership to the best voter before a graceful shutdown.',
    begin: ({ target }) => {
      const { server } = target;
      if (server === undefined) return false;
      let isOver = false;
      void server.handOver().then(() => {
        if (!isOver && target.server === server) target.stopLater();
      });
      return () => {
        isOver = true;
        target.start();
      };
    },
  },
  noElections: {
    expected: 'A server with paused elections still votes, follows, and keeps any leadership.',
    begin: ({ cluster, target }) => {
      if (target.isHeldBack) return false;
      target.isHeldBack = true;
      cluster.operate((admin) => admin.leaderElectionManagement(target.id).pause());
      return () => {
        target.isHeldBack = false;
      };
    },
  },
  priorities: {
    expected: 'The voter with the highest priority becomes leader once it has all entries.',
    begin: ({ cluster, random }) => {
      cluster.change(({ voters, listeners }) => ({
        servers: voters.map((peer) => ({ ...peer, priority: random.below(PRIORITY_MAX) })),
        listeners,
      }));
      return undefined;
    },
  },
  addMember: {
    expected: 'A voter is added if the configuration is still the one that the operator saw.',
    begin: ({ cluster, target, random }) => {
      if (cluster.damaged.length > 0 || target.isLost) return false;
      cluster.change(({ voters, listeners }) =>
        random.chance(50)
          ? { mode: 'ADD', servers: [target.peer] }
          : {
              mode: 'COMPARE_AND_SET',
              currentServers: voters,
              currentListeners: listeners,
              servers: [...voters.filter(({ id }) => id !== target.id), target.peer],
              listeners: listeners.filter(({ id }) => id !== target.id),
            },
      );
      return undefined;
    },
  },
  snapshot: {
    expected: 'A snapshot changes nothing that clients could see.',
    begin: ({ cluster, target }) => {
      cluster.operate((admin) =>
        admin.snapshotManagement(target.id).create(1_000, { force: true }),
      );
      return undefined;
    },
  },
  members: {
    expected:
      'The membership changes through a joint configuration or not at all. New members catch up; ' +
      'removed ones do not disrupt the group.',
    begin: ({ cluster, random }) => {
      if (cluster.damaged.length > 0) return false;
      const peers = cluster.present.map(({ peer }) => peer);
      const next = random.shuffle(peers).slice(0, 1 + random.below(peers.length));
      if (!cluster.canBeFound(next)) return false;
      cluster.operate((admin) => admin.admin().setConfiguration(next));
      return undefined;
    },
  },
  listener: {
    expected: 'A voter becomes a listener: it receives all entries and counts in no quorum.',
    begin: ({ cluster, target, random }) => {
      if (cluster.damaged.length > 0 || target.isLost) return false;
      const peers = random.shuffle(cluster.present.map(({ peer }) => peer));
      const servers = peers.filter(({ id }) => id !== target.id);
      cluster.operate((admin) => admin.admin().setConfiguration(servers, [target.peer]));
      return undefined;
    },
  },
  otherGroup: {
    expected: 'Another group is added to the servers and removed; this group is unaffected.',
    begin: ({ cluster, random }) => {
      const { peers } = cluster.group;
      const group = createGroup(OTHER_GROUP, peers);
      const deleteDirectory = random.chance(50);
      for (const { id } of peers) {
        cluster.operate((admin) => admin.groupManagement(id).add(group));
      }
      return () => {
        for (const { id } of peers) {
          const options = { deleteDirectory, renameDirectory: !deleteDirectory };
          cluster.operate((admin) => admin.groupManagement(id).remove(OTHER_GROUP, options));
        }
      };
    },
  },
} satisfies Record<string, Fault>;
