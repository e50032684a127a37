/** Writes wait for the copies of the metadata that a node never had. `protectedWrites` judges. */
import assert from 'node:assert/strict';
import type { ScriptedNode } from './node.js';
import { scripted } from './scripted.js';

const FOUR_DISKS = { nodes: 1, disks: 4, hasOnlyDisks: true } as const;

/** Makes each new copy take many seconds, as that of a large store does. */
function slowDownCopying({ machine }: ScriptedNode): void {
  for (const volume of machine.disks) {
    const drawUs = volume.drawUs.bind(volume);
    volume.drawUs = (use) => {
      const hasCopy = machine.copies.some((path) => machine.locate(path)[0] === volume);
      const isCopying = !hasCopy && /^\/metadata\/(om\/db|scm\/db|datanode\/index)/.test(use.path);
      return drawUs(use) + (isCopying ? 200_000 : 0);
    };
  }
}

scripted(
  'a restored node has all its copies before it is ready',
  FOUR_DISKS,
  async (cluster, node) => {
    await node.start();
    await cluster.objects.fill('before');
    await cluster.backUp();
    node.kill();
    for (const path of node.machine.blockPaths) node.machine.delete(`${path}/metadata`);
    await node.restore();
    slowDownCopying(node);
    await node.start();
    await cluster.objects.fill('after');
    assert.equal(cluster.logged(/the start and all writes wait/).length, 1);
    await cluster.objects.verify();
  },
);

for (const isKilled of [false, true]) {
  scripted(
    `writes wait for the copy that more parity needs${isKilled ? ', also after a kill' : ''}`,
    { ...FOUR_DISKS, redundancy: 'rs-3-1', options: { om: { settings: { leaseMs: 60_000 } } } },
    async (cluster, node) => {
      await node.start();
      await cluster.objects.fill('before');
      slowDownCopying(node);
      await cluster.store.admin.setRedundancy('rs-2-2');
      await cluster.objects.verify();
      if (isKilled) await cluster.run.sleep(2000);
      assert.equal(node.machine.copies.length, 2);
      if (isKilled) node.kill();
      if (isKilled) await node.start();
      await cluster.objects.put('small', 10);
      assert.equal(node.machine.copies.length, 3);
    },
  );
}

scripted(
  'writes do not wait for the copy that replaces a lost one',
  FOUR_DISKS,
  async (cluster, node) => {
    await node.start();
    await cluster.objects.fill('before');
    await node.stop();
    node.files.remove(node.machine.copies[1]!);
    slowDownCopying(node);
    await node.start();
    await cluster.objects.put('small', 10);
    assert.equal(node.machine.copies.length, 2);
  },
);
