/** The zone for leaders. */
import { scripted } from './scripted.js';

scripted(
  'all leaders move to their zone, and return there after an outage',
  { nodes: 3 },
  async (cluster, ...nodes) => {
    const start = (n: number) =>
      nodes[n].start({ peers: cluster.peers, zone: n === 2 ? 'east' : 'west', leaderZone: 'east' });
    const leadsAll = () =>
      Object.values(nodes[2].running.raftServers).every(
        (server) =>
          server.groupIds.length > 0 &&
          server.groupIds.every((id) => server.findDivision(id)?.isLeader),
      );
    await Promise.all([0, 1, 2].map(start));
    await cluster.objects.fill('before');
    await cluster.until('the leaders in the east', leadsAll);
    await nodes[2].stop();
    await cluster.objects.fill('meanwhile');
    await start(2);
    await cluster.until('the return of the leaders', leadsAll);
    await cluster.objects.verify();
  },
);
