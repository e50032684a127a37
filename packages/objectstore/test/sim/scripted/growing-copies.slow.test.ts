/** Writes wait for the copies of the metadata that a node never had. `protectedWrites` judges. */
import assert from 'node:assert/strict';
import { VOLUME_BYTES, type Volume } from '../world/volume.js';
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

/** Leaves the drive's space to pieces, so that only the metadata can be the reason to refuse. */
function fillUp(volume: Volume): () => void {
  const fault = ({ operation, path }) =>
    operation === 'write' && /^\/metadata\/(om|scm|datanode)\//.test(path) ? 'ENOSPC' : undefined;
  volume.faults.add(fault);
  volume.availableBytes = VOLUME_BYTES / 4;
  return () => {
    volume.faults.delete(fault);
    volume.availableBytes = VOLUME_BYTES;
  };
}

const drivesOfCopies = ({ machine }: ScriptedNode) =>
  machine.copies.map((path) => machine.locate(path)[0]);
const spareDrives = (node: ScriptedNode) =>
  node.machine.disks.filter((one) => !drivesOfCopies(node).includes(one));

const SHORTAGES = {
  'that more parity needs': ['rs-3-1', spareDrives],
  'that a full drive has lost': [
    'rs-2-2',
    (node) => [...spareDrives(node), drivesOfCopies(node)[1]],
  ],
} as const;

for (const [name, [redundancy, choose]] of Object.entries(SHORTAGES)) {
  scripted(
    `without space for the copy ${name}, a node starts and deletes, and takes no upload`,
    { ...FOUR_DISKS, redundancy },
    async (cluster, node) => {
      const { objects, run } = cluster;
      await node.start();
      await objects.fill('before');
      await objects.put('small', 10);
      const frees = choose(node).map(fillUp);
      if (redundancy !== 'rs-2-2') await cluster.store.admin.setRedundancy('rs-2-2');
      const refusal = { reason: 'ClusterFull', message: /fewer copies/ };
      await assert.rejects(objects.put('small', 10), refusal);
      node.kill();
      await node.start();
      await assert.rejects(objects.put('small', 10), refusal);
      assert.ok((await cluster.status()).findings.some(({ code }) => code === 'ClusterFull'));
      await objects.delete('small');
      await objects.verify();
      await run.sleep(70_000);
      for (const free of frees) free();
      await run.sleep(12_000);
      await objects.put('small', 10);
      assert.equal(node.machine.copies.length, 3);
    },
  );
}

scripted(
  'the operator can allow uploads with fewer copies',
  { ...FOUR_DISKS, options: { scm: { settings: { allowsLessProtection: true } } } },
  async ({ objects }, node) => {
    await node.start();
    await objects.fill('before');
    [...spareDrives(node), drivesOfCopies(node)[1]].map(fillUp);
    await objects.fill('after');
    assert.equal(node.machine.copies.length, 2);
  },
);

for (const isKilled of [false, true]) {
  scripted(
    `uploads wait while a copy leaves a full drive${isKilled ? ', also after a kill' : ''}`,
    { ...FOUR_DISKS, options: { om: { settings: { leaseMs: 60_000 } } } },
    async ({ objects }, node) => {
      await node.start();
      await objects.fill('before');
      await objects.put('first', 10);
      slowDownCopying(node);
      const free = fillUp(drivesOfCopies(node)[1]);
      if (isKilled) {
        await objects.delete('first');
        node.kill();
        free();
        await node.start();
        assert.equal(node.machine.copies.length, 2);
      }
      await objects.put('small', 10);
      assert.equal(node.machine.copies.length, 3);
    },
  );
}

scripted(
  'drives that are too full for the parity are an error',
  FOUR_DISKS,
  async (cluster, node) => {
    await node.start();
    await cluster.objects.fill('before');
    for (const volume of node.machine.disks.slice(2)) volume.availableBytes = 0;
    await cluster.run.sleep(5000);
    await assert.rejects(cluster.objects.fill('after'), { reason: 'ClusterFull' });
    const { findings } = await cluster.status();
    assert.equal(findings.find(({ what }) => what.includes('the parity'))?.severity, 'error');
  },
);
