/** Nodes that come back as an earlier state of themselves. */
import assert from 'node:assert/strict';
import { HOME } from '../world/machine.js';
import type { ScriptedCluster } from './cluster.js';
import { scripted } from './scripted.js';

/** Leaves the first two nodes as they were before the keys `late*`, and all three stopped. */
async function restoreTwo(cluster: ScriptedCluster): Promise<void> {
  await cluster.startAll();
  await cluster.objects.fill('early');
  await cluster.stopAll();
  const copiedAtMs = cluster.run.nowMs;
  const copies = cluster.nodes.slice(0, 2).map((node) => [node, node.files.copy(HOME)] as const);
  await cluster.startAll();
  await cluster.objects.fill('late');
  await cluster.untilHealthy(3);
  await cluster.stopAll();
  cluster.run.tolerance.rollBack(copiedAtMs);
  for (const [node, copy] of copies) node.loseDirectory(copy);
}

scripted(
  'a node with another history than a restored majority stops and keeps its data',
  { nodes: 3, disks: 0 },
  async (cluster, first, second, third) => {
    await restoreTwo(cluster);
    const { files } = third;
    const paths = files.find(`${HOME}/blocks`, /\.(block|pack)$/);
    const before = new Map(paths.map((path) => [path, files.read(path)]));
    assert.equal(paths.filter((path) => path.endsWith('.block')).length, 2);
    await Promise.all([first.start(), second.start()]);
    cluster.objects.forget('late');
    await cluster.objects.fill('new');
    await assert.rejects(third.start(), { reason: 'WrongCluster', message: /different histories/ });
    // Until the node stops, a pipeline whose history has not forked may add blocks to it.
    for (const [path, bytes] of before) {
      assert.ok(files.read(path).subarray(0, bytes.length).equals(bytes), `${path} has changed`);
    }
    await cluster.objects.verify();
    await cluster.untilFinding(new RegExp(`^${third.address}, a member .* does not answer`));
  },
);

scripted(
  'the newer data wins if the node that has it starts first',
  { nodes: 3, disks: 0 },
  async (cluster, first, second, third) => {
    await restoreTwo(cluster);
    await Promise.all([third.start(), first.start()]);
    await second.start();
    await cluster.untilHealthy(3);
    await third.stop();
    await cluster.objects.verify(second.store);
  },
);

scripted(
  'a datanode that is an old copy of itself is an error, and fsck names its keys',
  { nodes: 1, disks: 0 },
  async (cluster, node) => {
    await node.start();
    await cluster.objects.fill('early', 8);
    await node.stop();
    const paths = [`${HOME}/datanode`, `${HOME}/blocks`];
    const copies = new Map(paths.map((path) => [path, node.files.copy(path)]));
    const copiedAtMs = cluster.run.nowMs;
    await node.start();
    await cluster.objects.fill('late');
    await node.stop();
    cluster.run.tolerance.rollBack(copiedAtMs);
    for (const [path, copy] of copies) node.files.put(path, copy);
    await node.start();
    assert.equal((await cluster.untilFinding(/^No running node has/)).severity, 'error');
    const { lostKeys } = await cluster.admin.fsck();
    assert.deepEqual(
      lostKeys.map(({ key }) => key),
      ['late0', 'late1'],
    );
  },
);
