/** A store comes back from its backups or from one member (`docs/objectstore/runbook.md`). */
import assert from 'node:assert/strict';
import { restoredRows } from '../invariants/restored-rows.js';
import { HOME } from '../world/machine.js';
import { DISK } from './node.js';
import { BUCKET } from './objects.js';
import { scripted } from './scripted.js';

scripted(
  'a snapshot comes back with the metadata, and a repair keeps its blocks',
  { nodes: 1 },
  async (cluster, node) => {
    await node.start();
    await cluster.objects.fill('held', 8);
    await cluster.store.snapshots.create(BUCKET, { name: 'good' });
    for (const key of cluster.objects.bodies.keys()) await cluster.store.delete(BUCKET, key);
    await cluster.backUp();
    node.loseDirectory();
    await node.restore();
    await node.start();
    await cluster.unfreeze();
    await cluster.repair();
    await cluster.untilStatus(
      'the deletions',
      ({ om, storage }) => om?.pendingDeletions === 0 && storage?.pendingDeletions === 0,
    );
    // The repair has removed the earlier backups, and must have made a new one.
    node.loseDirectory();
    await node.restore();
    await node.start();
    await cluster.store.snapshots.restore(BUCKET, 'good');
    await cluster.objects.verify();
  },
);

scripted(
  'a repair keeps the backups from before a restore until it can store new ones',
  { nodes: 1 },
  async (cluster, node) => {
    const folder = `${DISK}/backups`;
    await node.start();
    await cluster.objects.fill('key', 4);
    await cluster.backUp();
    const former = node.files.list(folder);
    const formerLeft = () => node.files.list(folder).filter((name) => former.includes(name));
    node.loseDirectory();
    await node.restore();
    await node.start();
    await cluster.unfreeze();
    const [{ faults }] = node.machine.locate(folder);
    faults.add(({ operation, path }) =>
      operation === 'write' && path.includes('/unfinished') ? 'ENOSPC' : undefined,
    );
    await assert.rejects(cluster.repair(), /has kept the backups/);
    assert.deepEqual(formerLeft(), former);
    faults.clear();
    await cluster.repair();
    assert.deepEqual(formerLeft(), []);
    await cluster.objects.verify();
  },
);

scripted(
  'three nodes that have lost their directories come back as one store',
  { nodes: 3, options: { om: { settings: { backupIntervalMs: 2000 } } } },
  async (cluster, first, second) => {
    const { nodes, objects } = cluster;
    await cluster.startAll();
    await objects.fill('key', 8);
    const filledMs = cluster.client.process.clock.wallTimeMs();
    await cluster.untilHealthy(3);
    await cluster.untilStatus('a scheduled backup', ({ backupMs = 0 }) => backupMs > filledMs);
    await cluster.backUp();
    for (const node of nodes) node.loseDirectory();
    await Promise.all(nodes.map((node) => node.restore()));
    const ready = await cluster.startAll();
    assert.equal(new Set(ready.map(({ clusterId }) => clusterId)).size, 1);
    await objects.verify(second.store);
    // The node that started first may have had an earlier backup of the same keys.
    for (const { machine } of nodes) machine.delete(`${HOME}/om.former-1`);
    await cluster.unfreeze();
    await cluster.repair();
    await objects.fill('new', 4);
    await cluster.untilNoProblem(3);
    first.kill();
    await objects.verify(second.store);
  },
);

scripted(
  'a later backup that a restored cluster has passed over is reported, and kept',
  { nodes: 3 },
  async (cluster, first, second, third) => {
    const { nodes, objects } = cluster;
    await cluster.startAll();
    await objects.fill('early');
    await cluster.backUp();
    await first.stop();
    await objects.fill('late');
    const { failures } = await cluster.admin.backUpToDisks();
    assert.deepEqual(new Set(failures.map(({ node }) => node)), new Set([first.address]));
    await second.stop();
    assert.match(JSON.stringify((await cluster.status()).findings), /kontiki-objectstore recover/);
    for (const node of nodes) node.loseDirectory();
    const plans = await Promise.all(nodes.map((node) => node.restore()));
    await first.start();
    await Promise.all([second.start(), third.start()]);
    const { findings } = await cluster.status();
    const finding = findings.find(({ what }) =>
      /^\S+ has later metadata than the cluster/.test(what),
    );
    assert.equal(finding?.severity, 'error');
    await assert.rejects(cluster.repair(), /later metadata.*Nothing was/);

    await cluster.stopAll();
    await second.restore({ from: plans[1]!.metadata!.backup!.path });
    await second.start();
    await Promise.all([first.start(), third.start()]);
    await objects.verify(first.store);
  },
);

scripted(
  'one surviving member revives the store, and the former ones join it',
  { nodes: 3 },
  async (cluster, survivor, second, third) => {
    const { objects, peers } = cluster;
    await cluster.startAll();
    await objects.fill('key', 8);
    await cluster.untilHealthy(3);
    for (const node of cluster.nodes) node.kill();
    const { metadata } = await survivor.recover();
    assert.deepEqual([metadata?.buckets, metadata?.keys], [1, 8]);
    const { clusterId } = await survivor.start({ peers });
    await objects.verify();
    await assert.rejects(
      cluster.admin.repair({ confirm: () => false }),
      /must see every node and disk/,
    );
    for (const ready of await Promise.all([second.start({ peers }), third.start({ peers })])) {
      assert.equal(ready.clusterId, clusterId);
    }
    await cluster.unfreeze();
    assert.ok(third.machine.has(`${HOME}/om.former-1`));
    assert.match(JSON.stringify((await cluster.repair()).paths), /om\.former-1/);
    assert.ok(!third.machine.has(`${HOME}/om.former-1`));
    await objects.fill('new', 4);
    await cluster.untilNoProblem(3);
    survivor.kill();
    await objects.verify(third.store);
  },
);

scripted(
  'a backup from before a freeze outlasts three rounds, and brings deleted keys back (O-97a)',
  // That invariant expects the rows of the newest backup, and the script goes back to another.
  {
    nodes: 1,
    options: { om: { settings: { deletionGraceMs: 900_000 } } },
    without: [restoredRows],
  },
  async (cluster, node) => {
    const { admin } = (await node.start()).client;
    await cluster.objects.fill('key', 6);
    await admin.backUpToDisks();
    const name = node.files.list(`${DISK}/backups`).findLast((one) => one.includes('metadata'));
    const sinceMs = cluster.run.nowMs;
    for (const key of cluster.objects.bodies.keys()) await cluster.store.delete(BUCKET, key);
    await admin.freeze();
    for (let round = 0; round < 3; round++) await admin.backUpToDisks();
    await node.stop();
    cluster.run.tolerance.undoSince(sinceMs);
    await node.restore({ from: `${DISK}/backups/${name}` });
    await node.start();
    await cluster.objects.verify();
  },
);
