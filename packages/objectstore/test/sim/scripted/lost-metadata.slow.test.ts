/** A plain `restore`, and a start without a directory, keep all that is intact (O-90, O-91). */
import assert from 'node:assert/strict';
import { setReplicas } from '../operator.js';
import { HOME } from '../world/machine.js';
import { DISK } from './node.js';
import { scripted } from './scripted.js';

scripted(
  'a member that has lost its log replaces no other, and keeps its id and blocks',
  { nodes: 3 },
  async (cluster, first, second, third) => {
    await cluster.startAll();
    const { id, clusterId } = third.running;
    await cluster.objects.fill('key');
    await cluster.backUp();
    await cluster.stopAll();
    third.files.remove(`${HOME}/om/raft`);
    await assert.rejects(third.restore(), /the OM of this node cannot be used, and no leader/);
    await Promise.all([first.start(), second.start()]);
    const { action, setAside } = await third.restore();
    assert.deepEqual([action, setAside], ['rejoin', [`${HOME}/om`]]);
    const node = await third.start();
    assert.deepEqual([node.id, node.clusterId], [id, clusterId]);
    await first.stop();
    await cluster.objects.verify(third.store);
  },
);

scripted(
  'a node without its directory rejoins with its disk, and that may return',
  { nodes: 3 },
  async (cluster, _first, _second, third) => {
    const { objects } = cluster;
    await cluster.startAll();
    const { id } = third.running;
    await objects.fill('early');
    await cluster.untilHealthy(3);
    await cluster.backUp();
    await objects.fill('late');
    await third.stop();
    const { blockFiles } = third;
    const directory = third.loseDirectory();
    await assert.rejects(third.start({ address: `${third.machine.host}:1` }), /whose address is/);
    assert.deepEqual(third.files.list(HOME), ['in_use.lock']);

    // The backup on its disk names the other members.
    assert.notEqual((await third.start()).id, id);
    await objects.fill('meanwhile');
    const { storage } = await cluster.status();
    assert.deepEqual(
      storage?.nodes.flatMap(({ disks }) => disks.map(({ failure }) => failure)),
      [undefined, undefined, undefined],
    );
    assert.ok(third.blockFiles.length >= blockFiles.length);
    await third.stop();
    third.loseDirectory(directory);
    assert.equal((await third.start()).id, id);
    await objects.verify(third.store);
  },
);

scripted(
  'two of three nodes lose their directories, and join the recovered third',
  { nodes: 3 },
  async (cluster, first, second, third) => {
    const { objects, peers } = cluster;
    await cluster.startAll();
    await objects.fill('early');
    await cluster.backUp();
    await objects.fill('late');
    await cluster.untilHealthy(3);
    for (const node of [second, third]) node.loseDirectory();
    await assert.rejects(second.restore(), /still has the OM, .* run `recover` on it/);
    await first.stop();
    await first.recover();
    const { clusterId } = await first.start();
    assert.equal((await second.restore()).action, 'rejoin');
    third.files.remove(`${DISK}/backups`);
    for (const node of await Promise.all([second.start({ peers }), third.start({ peers })])) {
      assert.equal(node.clusterId, clusterId);
      await objects.verify(node.client);
    }
  },
);

scripted(
  'with one replica, only an operator gives up a directory',
  { nodes: 3 },
  async (cluster, first, _second, third) => {
    await cluster.startAll();
    await setReplicas(cluster.run, 1);
    await third.stop();
    third.loseDirectory();
    const join = [first.address];
    await assert.rejects(third.start({ join }), /keeps one replica\. Mount/);
    assert.equal((await third.restore({ join, address: third.address })).action, 'rejoin');
    assert.equal((await third.start()).clusterId, first.running.clusterId);
  },
);

scripted(
  'a node that once started without its directory votes again when that is back',
  { nodes: 3, disks: 0 },
  async (cluster, _first, second, third) => {
    const { objects, peers } = cluster;
    await cluster.startAll();
    const { id } = third.running;
    await objects.fill('key');
    await third.stop();
    const directory = third.loseDirectory();
    assert.notEqual((await third.start({ peers })).id, id);
    await third.stop();
    third.loseDirectory(directory);
    assert.equal((await third.start({ peers })).id, id);
    await cluster.untilFinding(/om\.former-1/);
    await cluster.until(
      'the gate',
      async () => (await cluster.admin.checkStop({ node: second.address })).isSafe,
    );
    await second.stop();
    await objects.fill('later', 1);
    await objects.verify();
  },
);
