/** A plain `restore`, and a start without a directory, keep all that is intact (O-90, O-91). */
import assert from 'node:assert/strict';
import { mkdir, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { createTlsIssuer } from 'kontiki/testing';
import type { NodeOptions } from '../config/options.js';
import { machinePlatform } from '../platform.js';
import { inProcessCluster, untilHealthy } from '../test/cluster.test-support.js';
import { blockFilesIn, fill } from '../test/mistakes.test-support.js';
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
  await assert.rejects(nodes.restore(0, { disks }), /is not a disk of the store/);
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

test('a member that has lost its log replaces no other, and keeps its id and blocks', async () => {
  await using nodes = await store(3);
  const [first, , { id, clusterId }] = await nodes.form();
  const check = await fill(first!.client, 'key');
  await first!.client.admin.backUpToDisks();
  await Promise.all([0, 1, 2].map(nodes.stop));
  await wipe(nodes.pathOf(2, 'om/raft'));
  await assert.rejects(nodes.restore(2), /the OM of this node cannot be used, and no leader/);
  await Promise.all([0, 1].map((n) => nodes.start(n)));
  const { action, setAside } = await nodes.restore(2);
  assert.deepEqual([action, setAside], ['rejoin', [nodes.pathOf(2, 'om')]]);
  const node = await nodes.start(2);
  assert.deepEqual([node.id, node.clusterId], [id, clusterId]);
  await nodes.stop(0);
  await check(node.client);
});

test('without TLS, a recovery does not take running nodes with TLS for lost', async () => {
  await using nodes = await store(3, { tls: createTlsIssuer()('node') });
  await nodes.form();
  await nodes.stop(2);
  await assert.rejects(nodes.restore(2, { source: 'member' }), /seems to need TLS.*--tls-ca/);
});

test('a node without its directory rejoins with its disk, and that may return', async () => {
  await using nodes = await store(3);
  const [first, , { id }] = await nodes.form();
  const { client } = first!;
  const checks = [await fill(client, 'early')];
  await untilHealthy(client, 3);
  await client.admin.backUpToDisks();
  checks.push(await fill(client, 'late'));
  await nodes.stop(2);
  const directory = nodes.directoryOf(2);
  const files = await blockFilesIn(nodes.diskOf(2));
  await rename(directory, `${directory}-real`);
  await assert.rejects(nodes.start(2, { address: '127.0.0.1:1' }), /whose address is/);
  assert.deepEqual(await readdir(directory), ['in_use.lock']);

  // The backup on its disk names the other members.
  assert.notEqual((await nodes.start(2)).id, id);
  checks.push(await fill(client, 'meanwhile'));
  const { storage } = await client.admin.status();
  assert.deepEqual(
    storage?.nodes.flatMap(({ disks }) => disks.map(({ failure }) => failure)),
    [undefined, undefined, undefined],
  );
  assert.ok((await blockFilesIn(nodes.diskOf(2))).length >= files.length);
  await nodes.stop(2);
  await wipe(directory);
  await rename(`${directory}-real`, directory);
  const node = await nodes.start(2);
  assert.equal(node.id, id);
  for (const check of checks) await check(node.client);
});

test('two of three nodes lose their directories, and join the recovered third', async () => {
  await using nodes = await store(3);
  const [first] = await nodes.form();
  const checks = [await fill(first!.client, 'early')];
  await first!.client.admin.backUpToDisks();
  checks.push(await fill(first!.client, 'late'));
  await untilHealthy(first!.client, 3);
  await Promise.all([1, 2].map(nodes.stop));
  for (const n of [1, 2]) await wipe(nodes.directoryOf(n));
  await assert.rejects(nodes.restore(1), /still has the OM, .* run `recover` on it/);
  await nodes.stop(0);
  await nodes.restore(0, { source: 'member' });
  const { clusterId } = await nodes.start(0);
  assert.equal((await nodes.restore(1)).action, 'rejoin');
  await wipe(join(nodes.diskOf(2), 'backups'));
  const others = await Promise.all([1, 2].map((n) => nodes.start(n, { peers: nodes.addresses })));
  for (const node of others) {
    assert.equal(node.clusterId, clusterId);
    for (const check of checks) await check(node.client);
  }
});

test('with one replica, only an operator gives up a directory', async () => {
  await using nodes = await store(3);
  const [first] = await nodes.form();
  await first!.client.admin.setReplicas(1);
  await nodes.stop(2);
  await wipe(nodes.directoryOf(2));
  const join = nodes.addresses.slice(0, 1);
  await assert.rejects(nodes.start(2, { join }), /keeps one replica\. Mount/);
  assert.equal((await nodes.restore(2, { join, address: nodes.addresses[2] })).action, 'rejoin');
  assert.equal((await nodes.start(2)).clusterId, first!.clusterId);
});
