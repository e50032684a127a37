import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ModelCluster } from '../model-cluster.test-support.js';

test('settled deletions share rows, and a node that returns still gets them all (O-9)', () => {
  const cluster = new ModelCluster(1, 3, 3, { containerBytes: 2 ** 40 });
  const node = cluster.nodes[0];
  cluster.run(5000);
  while (cluster.blocks.size < 700) assert.ok(cluster.write());
  cluster.run(5000);
  const blocks = [...cluster.blocks].map(([localId, containerId]) => ({ localId, containerId }));
  for (const { containerId } of blocks)
    cluster.call((scm) => scm.cluster.closeContainer(containerId));
  for (const block of blocks.splice(0, 10)) cluster.delete([block]);
  cluster.run(10_000);
  node.isUp = false;
  for (const block of blocks.slice(30)) cluster.delete([block]);
  cluster.run(60_000);
  assert.ok(cluster.loggedDeletions < 200, `${cluster.loggedDeletions} rows`);
  cluster.changeLeader();
  node.restart();
  node.isUp = true;
  cluster.run(60_000);
  cluster.assertSettled();
});
