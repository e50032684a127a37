import { createGroup } from '../../../protocol/group.js';
import { RaftGroupId } from '../../../protocol/ids.js';
import type { Fault } from './fault.js';

const OTHER_GROUP = RaftGroupId.parse('the-other-group!');
const PRIORITY_MAX = 3;

/** Operator actions on a running group. */
export const LIFE = {
  transfer: {
    expected: 'The office goes to the server that was named, or stays; nothing is lost meanwhile.',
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
    expected: 'A leader that is asked to goes, and somebody else leads, or it leads again.',
    begin: ({ cluster }) => {
      cluster.operate((admin) => admin.admin().transferLeadership(undefined, 1_000));
      return undefined;
    },
  },
  handOver: {
    expected: 'A leader hands its office to the best voter, before its server is closed in order.',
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
    expected: 'A server that may not campaign votes, follows, and goes on leading if it does.',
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
    expected: 'The voter of the highest priority comes to lead, once it has all entries.',
    begin: ({ cluster, random }) => {
      cluster.change(({ voters, listeners }) => ({
        servers: voters.map((peer) => ({ ...peer, priority: random.below(PRIORITY_MAX) })),
        listeners,
      }));
      return undefined;
    },
  },
  addMember: {
    expected: 'One more voter, if the members are still those that the operator knows.',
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
      'Other members, by a joint configuration or not at all. Who is new gets all there is; ' +
      'who has left disturbs nobody.',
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
    expected: 'A voter becomes a listener: it gets all there is, and counts for nothing.',
    begin: ({ cluster, target, random }) => {
      if (cluster.damaged.length > 0 || target.isLost) return false;
      const peers = random.shuffle(cluster.present.map(({ peer }) => peer));
      const servers = peers.filter(({ id }) => id !== target.id);
      cluster.operate((admin) => admin.admin().setConfiguration(servers, [target.peer]));
      return undefined;
    },
  },
  otherGroup: {
    expected: 'Another group comes to the servers, and leaves them. This one does not notice.',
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
