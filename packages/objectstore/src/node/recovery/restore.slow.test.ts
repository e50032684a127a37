/** A plain `restore`, and a start without a directory, keep all that is intact (O-90, O-91). */
import assert from 'node:assert/strict';
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { createTlsIssuer } from 'kontiki/testing';
import type { NodeOptions } from '../config/options.js';
import { machinePlatform } from '../platform.js';
import { inProcessCluster } from '../test/cluster.test-support.js';
import { fill } from '../test/mistakes.test-support.js';
import { restoreNode } from './restore.js';
import type { RestoreRequest } from './restore-plan.js';

const wipe = (path: string) => rm(path, { recursive: true });

/** Each node has one disk outside its directory. */
async function store(size: number, common: Partial<NodeOptions> = {}) {
  const cluster = await inProcessCluster(size, common);
  const diskOf = (n: number) => `${cluster.directoryOf(n)}-disk`;
  const start = (n: number, options: Partial<NodeOptions> = {}) =>
    cluster.start(n, { disks: [diskOf(n)], ...options });
  return {
    ...cluster,
    diskOf,
    start,
    form: () => Promise.all([0, 1, 2].map((n) => start(n, { peers: cluster.addresses }))),
    pathOf: (n: number, name: string) => join(cluster.directoryOf(n), name),
    restore: (n: number, more: Partial<RestoreRequest> = {}) =>
      restoreNode(machinePlatform(), {
        source: 'backup',
        directory: cluster.directoryOf(n),
        disks: [diskOf(n)],
        signal: new AbortController().signal,
        onProgress: () => undefined,
        confirm: () => true,
        ...more,
      }),
  };
}

test('the plan names a damaged `node.json`', async () => {
  await using nodes = await store(1);
  const { client } = await nodes.start(0);
  await client.admin.backUpToDisks();
  await nodes.stop(0);
  await writeFile(nodes.pathOf(0, 'node.json'), '{');
  const { warnings } = await nodes.restore(0, { confirm: () => false });
  assert.match(warnings.join(), /node\.json is unreadable: it is not JSON in UTF-8$/);
});

test('an intact node is left alone, and a lost block index is restored alone', async () => {
  await using nodes = await store(1);
  const { client, clusterId } = await nodes.start(0);
  const check = await fill(client, 'early');
  await client.admin.backUpToDisks();
  await client.createBucket('late');
  await nodes.stop(0);
  const record = await readFile(nodes.pathOf(0, 'node.json'), 'utf8');
  const replacement = `${nodes.diskOf(0)}-new`;
  const disks = [replacement, nodes.diskOf(0)];
  await assert.rejects(nodes.restore(0, { disks }), /not a disk of .*without the --disk/);
  await mkdir(replacement);
  const idle = await nodes.restore(0, { disks, confirm: () => assert.fail('nothing to confirm') });
  assert.deepEqual([idle.action, idle.isDone, idle.setAside], ['none', true, []]);
  assert.match(idle.warnings.join(), /-new is empty, and is taken for a new disk/);
  assert.equal(await readFile(nodes.pathOf(0, 'node.json'), 'utf8'), record);

  await wipe(nodes.pathOf(0, 'datanode/index'));
  await assert.rejects(nodes.restore(0, { disks: [] }), /block index .* no --disk was named/);
  const { action, setAside } = await nodes.restore(0);
  assert.deepEqual([action, setAside], ['keep-cluster', [nodes.pathOf(0, 'datanode')]]);
  const node = await nodes.start(0);
  assert.equal(node.clusterId, clusterId);
  await check(node.client);
  await assert.rejects(node.client.createBucket('late'), { reason: 'BucketExists' });
});

test('a node without its block index and any disk is told to join as a new one', async () => {
  await using nodes = await store(3);
  const [{ client }] = await nodes.form();
  const check = await fill(client, 'early');
  await nodes.stop(2);
  await wipe(nodes.pathOf(2, 'datanode/index'));
  await wipe(nodes.diskOf(2));
  await mkdir(nodes.diskOf(2));
  await assert.rejects(nodes.restore(2), /no data on .*-disk\. Mount .* --dir aside.* --join/);
  await rename(nodes.directoryOf(2), `${nodes.directoryOf(2)}-former`);
  await check((await nodes.start(2, { join: [nodes.addresses[0]!] })).client);
});

test('a single node gets no empty block index while its disk may be unmounted', async () => {
  await using nodes = await store(1);
  await fill((await nodes.start(0)).client, 'early');
  await nodes.stop(0);
  await wipe(nodes.pathOf(0, 'datanode/index'));
  const mountPoint = `${nodes.diskOf(0)}-unmounted`;
  await mkdir(mountPoint);
  await assert.rejects(
    nodes.restore(0, { disks: [mountPoint] }),
    /no data on .*-unmounted.* first$/,
  );
});

test('a lost database is rebuilt from its log, and a lost log costs no database', async () => {
  await using nodes = await store(1);
  const checks = [await fill((await nodes.start(0)).client, 'first')];
  for (const [lost, hasBackup, sources] of [
    ['om/db', false, [false, false]],
    ['scm/db', true, [false, true]],
    ['om/db', true, [true, false]],
    ['om/raft', true, [false, false]],
  ] as const) {
    const { client } = nodes.nodes[0]!;
    if (hasBackup) await client.admin.backUpToDisks();
    checks.push(await fill(client, `after${checks.length}-`));
    await nodes.stop(0);
    await wipe(nodes.pathOf(0, lost));
    const { metadata } = await nodes.restore(0);
    assert.deepEqual([metadata?.backup, metadata?.scmBackup].map(Boolean), sources, lost);
    assert.equal((await nodes.restore(0)).action, 'none');
    const node = await nodes.start(0);
    for (const check of checks) await check(node.client);
  }
});

test('without TLS, a recovery does not take running nodes with TLS for lost', async () => {
  await using nodes = await store(3, { tls: createTlsIssuer()('node') });
  await nodes.form();
  await nodes.stop(2);
  await assert.rejects(nodes.restore(2, { source: 'member' }), /seems to need TLS.*--tls-ca/);
});
