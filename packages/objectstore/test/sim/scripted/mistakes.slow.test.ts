/** What operators do by mistake, and what the store then tells them. */
import assert from 'node:assert/strict';
import { setReplicas } from '../operator.js';
import { DISK_PATHS, HOME } from '../world/machine.js';
import { DISK } from './node.js';
import { LARGE } from './objects.js';
import { scripted } from './scripted.js';

scripted(
  'a replaced disk needs no write-off for containers that were deleted since',
  { nodes: 3, disks: 0, options: { scm: { settings: { containerBytes: 1 } } } },
  async (cluster, _first, _second, third) => {
    const disk = `${HOME}/blocks`;
    await cluster.startAll();
    await cluster.objects.fill('key');
    await cluster.untilHealthy(3);
    await third.stop();
    third.files.remove(disk);
    await third.start();
    await cluster.untilFinding(/lacks \d+ containers? of its disk/);
    await cluster.objects.delete('key');
    await cluster.untilStorage(
      'the deletion of the containers',
      ({ containers }) => containers.total === containers.open,
    );
    third.files.makeFolder(disk);
    await cluster.untilNoProblem(3);
  },
);

scripted(
  'a path that has had several disks, and now has none, is reported as missing',
  { nodes: 1, options: { disks: [`${DISK}/store`] } },
  async (cluster, node) => {
    const disk = `${DISK}/store`;
    for (const name of ['first', 'second']) {
      node.files.makeFolder(disk);
      await node.start();
      await cluster.objects.fill(name);
      await node.stop();
      node.files.remove(disk);
    }
    await node.start();
    await cluster.untilFinding(/^The disk .* failed/);
    const lacks = (await cluster.status()).findings.filter(({ what }) => / lacks /.test(what));
    assert.deepEqual(
      lacks.map(({ what }) => what.split(': ').at(-1)),
      ['it is missing', 'it is missing'],
    );
    const { admin } = cluster;
    await admin.writeOffDisk(node.address, disk);
    const message = /restart the node without that --disk/;
    await assert.rejects(admin.writeOffDisk(node.address, disk), { message });
    await assert.rejects(admin.repair({ confirm: () => false }), { message });
  },
);

scripted(
  'the gate and `removeNode` refuse while another member is down',
  { nodes: 3 },
  async (cluster, _first, second, third) => {
    await cluster.startAll();
    const { admin } = cluster;
    await cluster.objects.fill('key');
    await cluster.until('the gate', async () => (await admin.checkStop()).isSafe);
    await third.stop();
    const { isSafe, reasons } = await admin.checkStop({ node: second.address });
    assert.equal(isSafe, false);
    const reason = `without ${second.address}, the OM would be left with 1 of its 3 voters`;
    assert.ok(reasons.includes(reason), reasons.join());
    await cluster.untilFinding(new RegExp(`^${third.address}, a member of .* does not answer`));
    await assert.rejects(admin.removeNode(second.address), {
      reason: 'PreconditionFailed',
      message: new RegExp(`${third.address} does not serve`),
    });

    await third.start({ replicas: 1 });
    assert.equal((await cluster.status()).storage?.replicas, 3);
  },
);

scripted(
  'lowering the replica count keeps every block, although each replica is corrupt',
  // All blocks must share one container.
  { nodes: 3, options: { scm: { settings: { containerBytes: 10 * LARGE } } } },
  async (cluster, ...nodes) => {
    await cluster.startAll();
    await cluster.objects.fill('key', 6);
    await cluster.untilHealthy(3);
    for (const [n, { files, blockFiles }] of nodes.entries()) files.flipBit(blockFiles[n]!, 1000);
    await setReplicas(cluster.run, 1);
    await cluster.until('one replica', () => nodes.flatMap((node) => node.blockFiles).length === 3);
    await cluster.objects.verify();
  },
);

scripted(
  'block files that were deleted or truncated are found without a read',
  { nodes: 3 },
  async (cluster, _first, second, third) => {
    await cluster.startAll();
    await cluster.objects.fill('key', 8);
    await cluster.untilHealthy(3);
    await second.stop();
    for (const path of second.blockFiles) second.files.remove(path);
    await second.start();
    for (const path of third.blockFiles) third.files.truncate(path, 1000);
    await cluster.untilStatus('the files', () =>
      [second, third].every(
        ({ files, blockFiles }) =>
          blockFiles.filter((path) => files.read(path).length >= LARGE).length === 4,
      ),
    );
    await cluster.objects.verify();
  },
);

scripted(
  'a key whose block returns while a repair awaits its confirmation stays',
  { nodes: 1 },
  async (cluster, node) => {
    await node.start();
    await cluster.objects.fill('key');
    await node.stop();
    const removed = new Map(node.blockFiles.map((path) => [path, node.files.remove(path)]));
    await node.start();
    await cluster.untilFinding(/Every replica of \d+ containers? is corrupt/);
    const report = await cluster.admin.repair({
      confirm({ lostKeys }) {
        assert.ok(lostKeys.some(({ key }) => key === 'key1'));
        for (const [path, file] of removed) node.files.put(path, file);
        return true;
      },
    });
    assert.deepEqual(report.lostKeys, []);
    await cluster.objects.verify();
  },
);

scripted(
  'disks that two nodes have swapped are to be given back, not emptied',
  { nodes: 3 },
  async (cluster, _first, second, third) => {
    await cluster.startAll();
    await cluster.objects.fill('key');
    await Promise.all([second.stop(), third.stop()]);
    const [, path] = DISK_PATHS;
    second.machine.mounts.set(path, third.machine.disks[0]!);
    third.machine.mounts.set(path, second.machine.disks[0]!);
    await Promise.all([second, third].map((node) => node.start({ disks: [path, `${path}/`] })));
    const owned = new RegExp(`failed: it belongs to the node ${third.address}$`);
    assert.match((await cluster.untilFinding(owned)).next, /^Give it back to that node/);
    assert.deepEqual(
      (await cluster.status()).storage?.nodes.filter(({ disks }) => disks.length > 2),
      [],
    );
  },
);

scripted(
  'corrupt pieces are restored from copies of their folders',
  { nodes: 1, disks: 3, hasOnlyDisks: true, redundancy: 'rs-2-1' },
  async (cluster, node) => {
    const { files } = node;
    await node.start();
    await cluster.objects.fill('key');
    await node.stop();
    for (const disk of DISK_PATHS) {
      files.put(`${disk}/set-aside`, files.copy(`${disk}/containers`));
      for (const file of files.find(`${disk}/containers`, /\.(pack|block)$/)) {
        if (files.read(file).length > 50_000) files.flipBit(file, 50_000);
      }
    }
    await node.start();
    await cluster.admin.fsck({ verify: true });
    await cluster.run.sleep(20_000);
    await cluster.objects.verify();
  },
);
