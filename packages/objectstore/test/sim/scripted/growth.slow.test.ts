/** The procedures of `docs/objectstore/growing.md`, and those for planned work. */
import assert from 'node:assert/strict';
import { placementLines } from '#src/cli/admin/placement-text.js';
import { retire } from '../operator.js';
import type { ScriptedCluster } from './cluster.js';
import { DISK } from './node.js';
import { LARGE } from './objects.js';
import { scripted } from './scripted.js';

async function fillUp(cluster: ScriptedCluster): Promise<void> {
  const { objects } = cluster;
  for (let n = 0; n < 100; n++) {
    await objects.put(`large${n}`, LARGE);
    // Uploads that outrun the heartbeats overfill the nodes by more than one node can relieve.
    await cluster.untilStorage('the report of the upload', ({ nodes }) =>
      nodes.some(({ disks }) => disks[0]!.usedBytes >= objects.totalBytes),
    );
  }
}

scripted(
  'a full cluster gets a node and zones, and a node is paused for maintenance',
  { nodes: 3, options: { scm: { settings: { containerBytes: 500_000 } } } },
  async (cluster, first, paused, third) => {
    const { objects, peers } = cluster;
    await cluster.startAll({ peers, datanode: { settings: { diskCapacityBytes: 3_500_000 } } });
    await objects.fill('key');
    await assert.rejects(fillUp(cluster), /too few datanodes have free space/);

    const fourth = cluster.addNode();
    await fourth.start({ join: [first.address] });
    await cluster.untilStorage('space on all nodes', ({ nodes }) =>
      nodes.every(({ takesWrites }) => takesWrites),
    );
    await objects.put('later', LARGE);
    await objects.verify(fourth.store);

    await cluster.stopAll();
    await Promise.all(cluster.nodes.map((node, n) => node.start({ zone: 'abcc'[n] })));
    const folder = `${DISK}/containers`;
    const twiceInZoneC = () =>
      third.files.list(folder).filter((id) => fourth.files.list(folder).includes(id));
    // No finding tells of a container that is still to be closed, or of a replica that is to go.
    await cluster.until('the moves', () => twiceInZoneC().length === 0);
    await cluster.untilNoProblem(3);
    const names = ['any one node', 'the zone a', 'the zone b', 'the zone c'];
    assert.deepEqual(
      placementLines(await cluster.status()).filter((line) => line.startsWith('Loss of')),
      names.map((name) => `Loss of ${name}: survived`),
    );

    await cluster.admin.pauseNode(paused.address, { durationMs: 3_600_000 });
    await cluster.until(
      'the gate',
      async () => (await cluster.admin.checkStop({ node: paused.address })).isSafe,
    );
    await paused.stop();
    await cluster.untilStorage('its absence', ({ nodes }) =>
      nodes.some(({ health }) => health === 'dead'),
    );
    await objects.verify();
    // Without the maintenance, its replicas would be replaced in this time.
    await cluster.run.sleep(5000);
    const status = await cluster.status();
    assert.deepEqual(
      status.findings.filter(({ severity }) => severity === 'error'),
      [],
    );
    assert.match(JSON.stringify(status.findings), /during its maintenance they are not replaced/);
    assert.match(
      placementLines(status).join('\n'),
      /Loss of the zone a: no block is lost, but service stops/,
    );
    // An empty container may close before the paused node has a replica, and gets one elsewhere.
    const hasData = (id: string) =>
      [third, fourth].some(({ files }) => files.find(`${folder}/${id}`, /block$|pack$/).length > 0);
    const ofPaused = paused.files.list(folder);
    const replaced = twiceInZoneC().filter((id) => ofPaused.includes(id) || hasData(id));
    assert.deepEqual(replaced, []);
    await paused.start();
    await cluster.admin.resumeNode(paused.address);
    await cluster.untilNoProblem(3);
    await objects.verify(paused.store);
  },
);

scripted(
  'a single node grows to three, and can then be replaced by a fourth',
  { nodes: 1 },
  async (cluster, first) => {
    const join = [first.address];
    await first.start();
    await cluster.objects.fill('early');
    await cluster.addNode().start({ join });
    await cluster.addNode().start({ join });
    assert.equal((await cluster.untilHealthy(3)).blocks, 2);
    // This client must find out about the changes by itself.
    const { admin, store } = cluster;
    assert.equal((await admin.status()).om?.members.length, 3);

    await cluster.addNode().start({ join, roles: ['om', 'scm', 'datanode'] });
    await admin.decommissionNode(first.address);
    await cluster.untilStorage('the decommission', ({ nodes }) =>
      nodes.some(({ service }) => service === 'decommissioned'),
    );
    await admin.removeNode(first.address);
    retire(cluster.run, first.machine);
    await cluster.objects.verify(store);
    await cluster.untilHealthy(3);
    assert.deepEqual(
      (await admin.status()).om?.members.map(({ address }) => address).sort(),
      cluster.nodes.slice(1).map(({ address }) => address),
    );
  },
);
