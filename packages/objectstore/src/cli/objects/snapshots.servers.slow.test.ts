/** Snapshots as an operator meets them: real processes and the command. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { ObjectStore } from '../../client/object-store.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { startObjectStore } from '../../node/embedded.js';
import { untilCoded } from '../../node/test/redundancy.test-support.js';
import { clientOf } from '../../node/test/upgrade-members.test-support.js';
import { COMMAND_PATH } from '../../testing/node-process.js';
import { StoreCluster } from '../../testing/process-cluster.js';

const QUICK = [
  'scm.heartbeatMs=100',
  'scm.closeTimeoutMs=3000',
  'scm.syncRetryMs=200',
  'scm.trimDelayMs=300',
].flatMap((setting) => ['--set', setting]);

const commandFor = (address: string) => (line: string) =>
  new Promise<{ status: unknown; out: string }>((resolve) => {
    const args = [COMMAND_PATH, ...line.split(' '), '--node', address];
    execFile(process.execPath, args, (error, out, err) =>
      resolve({ status: error?.code ?? 0, out: out + err }),
    );
  });

async function keysOf(store: ObjectStore): Promise<string[]> {
  const keys = [];
  for await (const { key } of store.list('data')) keys.push(key);
  return keys;
}

test('one command undoes a bulk deletion of erasure-coded data', async () => {
  await using cluster = await StoreCluster.start({ args: [...QUICK, '--bucket', 'data'] });
  await using store = await ObjectStore.connect(cluster.addresses);
  const run = commandFor(cluster.nodes[0]!.address);
  const sizes = [1, 4096, 300_000, 6_000_000];
  const bodies = new Map(sizes.map((size) => [`photos/${size}`, randomBytes(size)]));
  for (const [key, body] of bodies) await store.put('data', key, body);
  const before = await keysOf(store);
  assert.match((await run('snapshot create data good')).out, /snapshot good of data \(4 keys/);
  assert.equal((await run('rm --recursive data/photos')).status, 0);
  await store.put('data', 'junk', 'x');
  // The blocks are converted while only the snapshot holds them.
  await store.admin.setRedundancy('rs-2-1');
  await untilCoded(store, 6_300_000, 1.7);

  const { status, out } = await run('snapshot restore data good --yes --json');
  const { restored, deleted, undoSnapshot } = JSON.parse(out);
  assert.deepEqual([status, restored, deleted], [0, 4, 1]);
  assert.deepEqual(await keysOf(store), before);
  assert.equal(`${await store.getBytes('data', `.snapshot/${undoSnapshot}/junk`)}`, 'x');
  await store.snapshots.delete('data', 'good');
  await cluster.nodes[2]!.kill();
  for (const [key, body] of bodies)
    assert.ok((await store.getBytes('data', key)).equals(body), key);
});

test('the commands change nothing without --yes, keep to a prefix, and escape names', async () => {
  await using embedded = await startObjectStore();
  const store = embedded.client;
  const run = commandFor(embedded.node.address);
  await store.createBucket('data');
  for (const key of ['a/\u001b[2J', 'b/1']) await store.put('data', key, 'old');
  await store.snapshots.create('data', { name: 'good' });
  for (const key of await keysOf(store)) await store.delete('data', key);

  assert.deepEqual(await run('snapshot diff data/a/ good'), {
    status: 0,
    out: 'delete  a/\\u001b[2J\n',
  });
  assert.match((await run('snapshot restore data/no* good')).out, /check the prefix/);
  for (const yes of ['', ' --yes']) {
    const pasted = await run(`snapshot restore data/.snapshot/good/b/ good${yes}`);
    assert.match(pasted.out, /leave out \.snapshot\/NAME\//);
  }
  for (const verb of ['restore', 'delete']) {
    const { status, out } = await run(`snapshot ${verb} data good`);
    assert.deepEqual([status, /Nothing was changed/.test(out)], [1, true], out);
  }
  assert.deepEqual(await keysOf(store), []);
  await assert.rejects(store.snapshots.restore('data', 'good', { prefix: '' }), {
    reason: 'InvalidArgument',
  });
  assert.equal((await run('snapshot restore data/b/ good --yes')).status, 0);
  assert.deepEqual(await keysOf(store), ['b/1']);
  assert.match(
    (await run('snapshot list data')).out,
    /^good .* manual +2 keys.*\n.* restore +0 keys/,
  );
  assert.equal((await run('snapshot delete data good --yes')).status, 0);
  await assert.rejects(store.snapshots.get('data', 'good'), { reason: 'NoSuchSnapshot' });

  const scheduled = async (flags: string) =>
    JSON.parse((await run(`snapshot schedule data ${flags} --json`)).out).schedule;
  assert.deepEqual(await scheduled('--every 1h --keep 24'), { intervalMs: 3_600_000, keep: 24 });
  assert.equal(await scheduled('--off'), null);
});

test('a restore points to the versions of a bucket that has some', async () => {
  await using embedded = await startObjectStore();
  const run = commandFor(embedded.node.address);
  for (const name of ['plain', 'data']) {
    await embedded.client.createBucket(name);
    await run(`snapshot create ${name} good`);
  }
  await embedded.client.updateBucket('data', { set: { versioning: 'enabled' } });
  assert.match((await run('snapshot restore data good')).out, /deleted-objects.md#from-versions/);
  assert.doesNotMatch((await run('snapshot restore plain good')).out, /versions/);
});

test('a restore names a file that is in its way, and leaves no difference', async () => {
  await using embedded = await startObjectStore();
  const store = embedded.client;
  const run = commandFor(embedded.node.address);
  await store.createBucket('data', { layout: 'directories' });
  await store.put('data', 'd/x', 'old');
  await store.snapshots.create('data', { name: 'good' });
  assert.equal((await run('rm --recursive data/d')).status, 0);
  await store.put('data', 'd', 'a file');
  const { status, out } = await run('snapshot restore data/d/ good --yes');
  assert.deepEqual([status, /"d" is a file now/.test(out)], [1, true], out);
  assert.equal((await store.snapshots.list('data')).length, 1);
  assert.equal((await run('snapshot restore data good --yes')).status, 0);
  assert.deepEqual(await run('snapshot diff data good'), { status: 0, out: '' });
});

test('a restore that leaves an open file alone says so, and fails', async () => {
  await using embedded = await startObjectStore();
  const store = embedded.client;
  const run = commandFor(embedded.node.address);
  await store.createBucket('data', { layout: 'directories' });
  await store.put('data', 'kept', 'x');
  await store.snapshots.create('data', { name: 'good' });
  await store.delete('data', 'kept');
  await using client = await clientOf(embedded.node.address);
  const target = { volume: S3_VOLUME, bucket: 'data', key: 'log' };
  const { openId } = await client.om.call('openKey', { blockCount: 1, target, isLongLived: true });
  await client.om.call('syncFile', { ...target, data: { openId, size: 0, blocks: [] } });
  const { status, out } = await run('snapshot restore data good --yes');
  assert.equal(status, 1, out);
  assert.match(out, /Not restored, because open or written meanwhile: 1 key\./);
  assert.deepEqual(await keysOf(store), ['kept', 'log']);
});
