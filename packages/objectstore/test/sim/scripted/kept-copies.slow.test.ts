/** No copy of a single node's metadata is given up or erased while it may be needed. */

import assert from 'node:assert/strict';
import { restoredRows } from '../invariants/restored-rows.js';
import type { Volume } from '../world/volume.js';
import type { ScriptedCluster } from './cluster.js';
import type { ScriptedNode } from './node.js';
import { BUCKET } from './objects.js';
import { scripted } from './scripted.js';

const TWO = { nodes: 1, disks: 2, hasOnlyDisks: true, redundancy: 'mirror-2' } as const;
const THREE = { ...TWO, disks: 3, redundancy: 'rs-2-1' } as const;
const FOUR = { ...TWO, disks: 4, redundancy: 'rs-2-2' } as const;

const pointOf = (folder: string): string => folder.replace(/\/metadata$/, '');

function killHosts({ machine }: ScriptedNode, folders: readonly string[]): void {
  for (const host of [...machine.hosts]) if (folders.includes(host.folder!)) host.end();
}

scripted('killed hosts cost no copy, and no write its protection', FOUR, async (cluster, node) => {
  const { objects, run } = cluster;
  const running = await node.start();
  await objects.fill('before');
  const { copies } = node.machine;
  run.isCalm = false;
  for (const spared of copies) {
    const others = copies.filter((one) => one !== spared);
    const filled = objects.fill(`beside ${spared}`);
    await run.sleep(20);
    killHosts(node, others);
    await filled;
    await run.sleep(1500);
  }
  await objects.verify();
  assert.ok(node.running === running && node.machine.copies === copies);
  assert.equal(cluster.logged(/a new one opens the same copy/).length, 6);
});

scripted('a copy whose hosts keep being killed runs in the node', FOUR, async (cluster, node) => {
  await node.start();
  const { copies } = node.machine;
  cluster.run.isCalm = false;
  for (let kills = 0; kills < 10; kills++) {
    killHosts(node, copies.slice(0, 1));
    await cluster.run.sleep(500);
  }
  await cluster.objects.fill('key');
  await cluster.untilFinding(/has no process of its own.* keep being killed/);
  assert.equal(node.machine.copies, copies);
});

/** Returns the mount points of the two copies. The first goes back to before the last writes. */
async function putBackImage(cluster: ScriptedCluster, node: ScriptedNode, end: () => unknown) {
  await node.start();
  await cluster.objects.fill('before');
  const [restored, late] = node.machine.copies.map(pointOf) as [string, string];
  const image = node.files.copy(restored);
  await cluster.objects.fill('later');
  await end();
  node.files.put(restored, image);
  node.machine.locate(restored)[0].hasLostMetadata = true;
  return { restored, late };
}

for (const [name, end] of [
  ['a stop', (_cluster, node) => node.stop()],
  ['a crash', ({ run }, node) => run.sleep(2000).then(() => node.kill())],
] as const) {
  scripted(`an image from before ${name} waits for a late copy`, THREE, async (cluster, node) => {
    const { restored, late } = await putBackImage(cluster, node, () => end(cluster, node));
    node.machine.mounts.delete(late);
    await assert.rejects(node.start(), new RegExp(`${restored}/metadata has gone back`));
    node.machine.mountAll();
    await node.start();
    await cluster.objects.verify();
    await cluster.untilStatus('two copies', () => node.machine.copies.length === 2);
  });
}

scripted('two drives start by themselves if one has gone back', TWO, async (cluster, node) => {
  await putBackImage(cluster, node, () => node.stop());
  await node.start();
  await cluster.objects.verify();
});

scripted(
  'a late copy that has come further is kept, and reported',
  THREE,
  async (cluster, node) => {
    const { run, objects } = cluster;
    const { machine } = node;
    await node.start();
    await objects.fill('before');
    await run.sleep(3000);
    const [restored, late] = machine.copies.map(pointOf) as [string, string];
    const [image, copiedAtMs] = [node.files.copy(restored), run.nowMs];
    await cluster.store.createBucket('later');
    node.kill();
    run.tolerance.rollBack(copiedAtMs);
    run.tolerance.damage(machine);
    node.files.put(restored, image);
    machine.mounts.delete(late);
    await node.start();
    machine.mountAll();
    const { what } = await cluster.untilFinding(/copy\.former-1/);
    assert.ok(what.includes(late), what);
    const logs = node.files.find(`${late}/metadata/copy.former-1/om/raft`, /log_/);
    assert.ok(logs.some((path) => node.files.read(path).includes('"later"')));
  },
);

/** The second drive misses some writes, and then has no space for a new copy beside its old one. */
async function withOutdatedCopy(cluster: ScriptedCluster, node: ScriptedNode): Promise<Volume> {
  const { machine } = node;
  await node.start();
  await cluster.objects.fill('before');
  await cluster.run.sleep(2000);
  const [volume] = machine.locate('/mnt/b');
  cluster.run.isCalm = false;
  volume.faults.add(({ path }) => (path.startsWith('/metadata') ? 'EIO' : undefined));
  await cluster.until('the loss of a copy', () => machine.copies.length === 1);
  volume.faults.clear();
  volume.faults.add(({ operation, path }) =>
    operation === 'create' && path.includes('/db/') ? 'ENOSPC' : undefined,
  );
  await cluster.untilStatus('the advice', ({ findings }) =>
    JSON.stringify(findings).includes('delete the outdated copy in /mnt/b/metadata/copy.outdated-'),
  );
  return volume;
}

scripted('an outdated copy stays until its successor is in use', TWO, async (cluster, node) => {
  const records = () => node.files.find('/mnt/b/metadata', /copy\.outdated-\d+\/node\.json$/);
  const volume = await withOutdatedCopy(cluster, node);
  assert.equal(records().length, 1);
  volume.faults.clear();
  await cluster.untilNoProblem(1);
  await cluster.until('its removal', () => records().length === 0);
});

scripted(
  'a restore continues from an outdated copy whose successor was never made',
  // The rows come from that copy, and from no backup or current member.
  { ...TWO, without: [restoredRows] },
  async (cluster, node) => {
    const volume = await withOutdatedCopy(cluster, node);
    node.kill();
    volume.faults.clear();
    cluster.run.tolerance.damage(node.machine);
    node.files.remove('/mnt/a/metadata');
    await assert.rejects(node.start(), /too many drives .*`kontiki-objectstore restore`/);
    await node.restore({ confirm: () => false });
    await node.restore({}, 'member');
    await node.start();
    assert.equal((await node.store.getBytes(BUCKET, 'before1')).length > 0, true);
    await cluster.objects.verify(node.store);
  },
);
