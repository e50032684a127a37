/** Nodes get new addresses. */
import assert from 'node:assert/strict';
import type { ScriptedCluster } from './cluster.js';
import { scripted } from './scripted.js';

async function moveAll({ nodes }: ScriptedCluster): Promise<Record<string, string>> {
  return Object.assign({}, ...(await Promise.all(nodes.map((node) => node.move()))));
}

scripted(
  'one node moves to a new address, and then the whole cluster',
  { nodes: 3 },
  async (cluster, _first, second, third) => {
    const { objects } = cluster;
    await cluster.startAll();
    await objects.fill('key');
    const old = third.address;
    const one = await third.move();
    await assert.rejects(third.start(), new RegExp(`give --moved ${old}=${third.address}`));
    const reversed = { [third.address]: old };
    await assert.rejects(third.start({ moved: reversed }), /No pair in --moved begins with/);
    await third.start({ moved: one });
    await objects.fill('second');
    await cluster.untilNoProblem(3);

    const moved = await moveAll(cluster);
    const { peers } = cluster;
    await cluster.startAll({ peers, moved });
    await objects.fill('third');
    await cluster.untilNoProblem(3);
    await cluster.stopAll();
    await Promise.all([second.start({ peers }), third.start({ peers })]);
    await objects.verify();
  },
);

scripted(
  'during a move, clients get the new addresses, and no log has other advice',
  { nodes: 3 },
  async (cluster, first, second, third) => {
    await cluster.startAll();
    await cluster.objects.fill('key');
    const fourth = cluster.addNode();
    await fourth.start({ join: [first.address], roles: ['datanode', 's3'] });
    const moved = await moveAll(cluster);
    const { peers } = cluster;
    await Promise.all([first, second, third].map((node) => node.start({ peers, moved })));
    await fourth.start({ join: [first.address], moved });
    await cluster.objects.verify();
    await first.stop();
    await first.start({ peers });
    assert.deepEqual(cluster.logged(/kontiki storage move/), []);
  },
);

scripted(
  'a finished move that stays in --moved skips a new node at the old address',
  { nodes: 3 },
  async (cluster, first, second, third) => {
    await cluster.startAll();
    await cluster.objects.fill('key');
    const vacated = third.address;
    const moved = await third.move();
    await third.start({ moved });
    await cluster.untilNoProblem(3);

    const fourth = cluster.addNode();
    // It is a second node on the host of the third.
    Object.assign(fourth.machine, { host: third.machine.host, address: vacated });
    await fourth.start({ join: [first.address], moved });
    await cluster.untilNoProblem(3);
    await cluster.stopAll();
    await cluster.startAll({ moved });
    await cluster.untilNoProblem(3);

    await second.start({ moved: { ...moved, ...(await second.move()) } });
    await cluster.objects.fill('second');
    await cluster.untilNoProblem(3);
    await cluster.objects.verify(fourth.store);
  },
);
