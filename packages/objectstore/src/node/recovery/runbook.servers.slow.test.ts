/** The procedures that `docs/objectstore/runbook.md` leads to, with their exceptions. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readdir, rm, stat } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { eventually } from 'kontiki/testing';
import { parseAddress } from '../../model/address.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { COMMAND_PATH } from '../../testing/index.js';
import { untilHealthy, WAIT_MS } from '../test/cluster.test-support.js';
import { clientOf } from '../test/upgrade-members.test-support.js';
import { command, runbook } from './runbook.test-support.js';

type Runbook = Awaited<ReturnType<typeof runbook>>;

const wipe = (path: string) => rm(path, { recursive: true });

function forget({ objects }: Runbook, prefix: string): void {
  for (const key of objects.keys()) if (key.startsWith(prefix)) objects.delete(key);
}

const untilFreed = (book: Runbook) =>
  book.withStore(0, async ({ admin }) => {
    const isFreed = async () => {
      const { om, storage } = await admin.status();
      return om?.pendingDeletions === 0 && storage?.pendingDeletions === 0;
    };
    await eventually('the space is freed', isFreed, WAIT_MS);
  });

test('a single node that has lost its directory comes back from its disk', async () => {
  await using book = await runbook(1);
  const [node] = book.nodes;
  await book.startAll([]);
  await book.fill(0, 'gone', 24);
  await book.fill(0, 'kept', 4);
  assert.match(await book.on(0, 0, 'backup'), new RegExp(`on the disks of ${node!.address}`));
  // Their deletion compacts the packs, which moves the blocks that stay.
  const packsOf = async () =>
    (await readdir(book.diskOf(0), { recursive: true })).filter((name) => name.endsWith('.pack'));
  const packs = await packsOf();
  // The freeze keeps a compaction from copying the blocks whose deletion comes last.
  await book.on(0, 0, 'freeze');
  await book.withStore(0, async (store) => {
    for (let n = 0; n < 24; n++) await store.delete('data', `gone${n}`);
  });
  await book.on(0, 0, 'unfreeze');
  const isCompacted = async () => !(await packsOf()).some((name) => packs.includes(name));
  await eventually('compaction', isCompacted, WAIT_MS);
  await book.fill(0, 'late', 4);
  await node!.kill();
  await wipe(node!.directory);
  await assert.rejects(node!.start(), /kontiki-objectstore restore/);

  assert.match(await book.offline(0, 1, 'restore'), /1 bucket and 28 keys.*Nothing was changed/s);
  assert.deepEqual(await readdir(node!.directory), ['in_use.lock']);
  await book.offline(0, 0, 'restore', '--yes');
  await node!.start();
  const report = JSON.parse(await book.on(0, 1, 'fsck', '--json'));
  assert.equal(report.lostKeyCount, 24);
  assert.match(await book.on(0, 1, 'fsck', '--repair', '--yes'), /frozen.*Nothing was deleted/);
  await book.on(0, 0, 'unfreeze');
  const isSetAside = async () => /set-aside/.test(await book.on(0, 1, 'fsck', '--repair'));
  await eventually('the late blocks are set aside', isSetAside, WAIT_MS);
  assert.match(await book.on(0, 0, 'fsck', '--repair', '--yes'), /lost key: data\/gone0\n/);
  forget(book, 'gone');
  forget(book, 'late');
  await book.fill(0, 'new', 4);
  await book.verify(0);
  await book.untilNoProblem(0, 1);
});

test('a snapshot comes back with the metadata, and a repair keeps its blocks', async () => {
  await using book = await runbook(1);
  const [node] = book.nodes;
  await book.startAll([]);
  await book.fill(0, 'held', 8);
  await book.on(0, 0, 'snapshot', 'create', 'data', 'good');
  await book.on(0, 0, 'rm', '--recursive', 'data/');
  await book.on(0, 0, 'backup');
  await node!.kill();
  await wipe(node!.directory);
  await book.offline(0, 0, 'restore', '--yes');
  await node!.start();
  await book.on(0, 0, 'unfreeze');
  await book.on(0, 0, 'fsck', '--repair', '--yes');
  await untilFreed(book);
  // The repair has removed the earlier backups, and must have made a new one.
  await node!.kill();
  await wipe(node!.directory);
  await book.offline(0, 0, 'restore', '--yes');
  await node!.start();
  await book.on(0, 0, 'snapshot', 'restore', 'data', 'good', '--yes');
  await book.verify(0);
});

test('a repair keeps the backups from before a restore until it can store new ones', async () => {
  await using book = await runbook(1, ['--set', 'om.backupIntervalMs=0']);
  const [node] = book.nodes;
  const folder = join(book.diskOf(0), 'backups');
  await book.startAll([]);
  await book.fill(0, 'key', 4);
  await book.on(0, 0, 'backup');
  const former = await readdir(folder);
  const formerLeft = async () => (await readdir(folder)).filter((name) => former.includes(name));
  await node!.kill();
  await wipe(node!.directory);
  await book.offline(0, 0, 'restore', '--yes');
  await node!.start();
  await book.on(0, 0, 'unfreeze');
  // Each backup is first written to a file with this name.
  await mkdir(join(folder, 'unfinished'));
  assert.match(await book.on(0, 1, 'fsck', '--repair', '--yes'), /has kept the backups/);
  assert.deepEqual(await formerLeft(), former);
  await wipe(join(folder, 'unfinished'));
  await book.on(0, 0, 'fsck', '--repair', '--yes');
  assert.deepEqual(await formerLeft(), []);
  await book.verify(0);
});

test('three nodes that have lost their directories come back as one store', async () => {
  await using book = await runbook(3, ['--set', 'om.backupIntervalMs=2000']);
  await book.startAll();
  await book.fill(0, 'key', 8);
  const filledMs = Date.now();
  await book.withStore(0, async (store) => {
    await untilHealthy(store, 3);
    const isBackedUp = async () => ((await store.admin.status()).backupMs ?? 0) > filledMs;
    await eventually('a backup is made by itself', isBackedUp, WAIT_MS);
  });
  await book.on(0, 0, 'backup');
  await Promise.all(book.nodes.map((node) => node.kill()));
  for (const { directory } of book.nodes) await wipe(directory);
  await Promise.all([0, 1, 2].map((n) => book.offline(n, 0, 'restore', '--yes')));
  const ready = await book.startAll();
  assert.equal(new Set(ready.map(({ clusterId }) => clusterId)).size, 1);
  await book.verify(1);
  // The node that started first may have had an earlier backup of the same keys.
  for (const { directory } of book.nodes) {
    await rm(join(directory, 'om.former-1'), { recursive: true, force: true });
  }
  await book.on(0, 0, 'unfreeze');
  await book.on(0, 0, 'fsck', '--repair', '--yes');
  await book.fill(2, 'new', 4);
  await book.untilNoProblem(0, 3);
  await book.nodes[0]!.kill();
  await book.verify(1);
});

test('a later backup that a restored cluster has passed over is reported, and kept', async () => {
  await using book = await runbook(3, ['--set', 'om.backupIntervalMs=0']);
  const [first, second] = book.nodes;
  await book.startAll();
  await book.fill(0, 'early', 2);
  await book.on(0, 0, 'backup');
  await first!.stop();
  await book.fill(1, 'late', 2);
  await book.on(1, 1, 'backup');
  await second!.stop();
  assert.match(await book.on(2, 1, 'status'), /disks: unknown.*kontiki-objectstore recover/s);
  await book.nodes[2]!.kill();
  for (const { directory } of book.nodes) await wipe(directory);
  const plans = await Promise.all([0, 1, 2].map((n) => book.offline(n, 0, 'restore', '--yes')));
  await first!.start();
  await Promise.all(book.nodes.slice(1).map((node) => node.start()));
  assert.match(await book.on(0, 1, 'status'), /error: \S+ has later metadata than the cluster/);
  assert.match(await book.on(0, 1, 'fsck', '--repair', '--yes'), /later metadata.*Nothing was/);

  await Promise.all(book.nodes.map((node) => node.stop()));
  const [, later = ''] = /metadata comes from (\S+),/.exec(plans[1]!) ?? [];
  await book.offline(1, 0, 'restore', '--from', later, '--yes');
  await second!.start();
  await Promise.all([0, 2].map((n) => book.nodes[n]!.start()));
  await book.verify(0);
});

test('a freeze and a backup undo a deletion', async () => {
  await using book = await runbook(1);
  const [node] = book.nodes;
  const file = join(book.folder, 'store.backup');
  await book.startAll([]);
  await book.fill(0, 'key', 4);
  await book.on(0, 0, 'backup', file);
  assert.equal((await stat(file)).mode & 0o777, 0o600);
  assert.match(await book.on(0, 2, 'backup', file), /exists: name a new file/);
  await book.on(0, 0, 'freeze');
  await book.withStore(0, async (store) => {
    for (const key of book.objects.keys()) await store.delete('data', key);
  });
  await book.fill(0, 'late', 4);
  assert.match(await book.on(0, 0, 'status'), /Deletion and expiry are frozen/);
  const elsewhere = ['--dir', join(book.folder, 'other'), '--address', '127.0.0.1:1'];
  const refusal = await command(1, 'restore', '--from', file, '--yes', ...elsewhere);
  assert.match(refusal, /the cluster is running/);
  await node!.stop();
  await book.offline(0, 0, 'restore', '--from', file, '--yes');
  await node!.start();
  forget(book, 'late');
  await book.verify(0);
  await book.on(0, 0, 'unfreeze');
  // The small ones had ids of a lease that the backup knows, and are freed when that expires.
  assert.match(await book.on(0, 0, 'fsck', '--repair', '--yes'), /[1-9] blocks? that no key names/);
  await untilFreed(book);
  await book.untilNoProblem(0, 1);
  await book.verify(0);
});

test('one surviving member revives the store, and the former ones join it', async () => {
  await using book = await runbook(3);
  const [survivor, ...others] = book.nodes;
  await book.startAll();
  await book.fill(0, 'key', 8);
  await book.withStore(0, (store) => untilHealthy(store, 3));
  await Promise.all(book.nodes.map((node) => node.kill()));
  assert.match(await book.offline(0, 0, 'recover', '--yes'), /1 bucket and 8 keys/);
  const { clusterId } = await survivor!.start(book.peers());
  await book.verify(0);
  assert.match(await book.on(0, 1, 'fsck', '--repair'), /must see every node and disk/);
  for (const ready of await Promise.all(others.map((node) => node.start(book.peers())))) {
    assert.equal(ready['clusterId'], clusterId);
  }
  await book.on(0, 0, 'unfreeze');
  assert.match(await book.on(0, 0, 'fsck', '--repair', '--yes'), /node2.om\.former-1/);
  await book.fill(1, 'new', 4);
  await book.untilNoProblem(0, 3);
  await survivor!.kill();
  await book.verify(2);
});

test('one node moves to a new address, and then the whole cluster', async () => {
  await using book = await runbook(3);
  await book.startAll();
  await book.fill(0, 'key', 4);
  const one = await book.move(2);
  await assert.rejects(book.nodes[2]!.start(), new RegExp(`give --moved ${one}`));
  const reversed = ['--moved', one.split('=').reverse().join('=')];
  await assert.rejects(book.nodes[2]!.start(reversed), /No pair in --moved begins with/);
  await book.nodes[2]!.start(['--moved', one]);
  await book.fill(2, 'second', 4);
  await book.untilNoProblem(0, 3);

  const all = (await Promise.all([0, 1, 2].map(book.move))).join();
  await book.startAll([...book.peers(), '--moved', all]);
  await book.fill(1, 'third', 4);
  await book.untilNoProblem(0, 3);
  await Promise.all(book.nodes.map((node) => node.stop()));
  await Promise.all([1, 2].map((n) => book.nodes[n]!.start(book.peers())));
  await book.verify(1);
});

test('during a move, clients get the new addresses, and no log has other advice', async () => {
  await using book = await runbook(3);
  await book.startAll();
  await book.fill(0, 'key', 4);
  await (await book.place(3)).start(['--join', book.nodes[0]!.address, '--roles', 'datanode,s3']);
  const moved = ['--moved', (await Promise.all([0, 1, 2, 3].map(book.move))).join()];
  const members = book.nodes.slice(0, 3);
  const peers = ['--peers', members.map(({ address }) => address).join()];
  await Promise.all(members.map((node) => node.start([...peers, ...moved])));
  await book.nodes[3]!.start(['--join', members[0]!.address, ...moved]);
  await book.verify(3);
  await book.nodes[0]!.stop();
  await book.nodes[0]!.start(peers);
  assert.doesNotMatch(book.nodes.flatMap(({ log }) => log).join('\n'), /kontiki storage move/);
});

test('a command that waits for the store ends when it is interrupted', async (t) => {
  await using book = await runbook(3);
  await book.startAll();
  await Promise.all([1, 2].map((n) => book.nodes[n]!.kill()));
  // The command handles no signal while it loads. It has loaded when it asks this second address.
  const witness = createServer((socket) => socket.destroy());
  await once(witness.listen(0, '127.0.0.1'), 'listening');
  t.after(() => witness.close());
  const { port } = witness.address() as AddressInfo;
  const args = [COMMAND_PATH, 'ls', '--node', `${book.nodes[0]!.address},127.0.0.1:${port}`];
  const listing = promisify(execFile)(process.execPath, args);
  witness.once('connection', () => setTimeout(() => listing.child.kill('SIGINT'), 4000));
  await assert.rejects(listing, { code: 1, stderr: /interrupted/ });
});

test('a finished move that stays in --moved skips a new node at the old address', async () => {
  await using book = await runbook(3);
  await book.startAll();
  await book.fill(0, 'key', 4);
  const { port } = parseAddress(book.nodes[2]!.address);
  const first = await book.move(2);
  await book.nodes[2]!.start(['--moved', first]);
  await book.untilNoProblem(0, 3);

  const flags = ['--join', book.nodes[0]!.address, '--moved', first];
  await (await book.place(3, undefined, port)).start(flags);
  await book.untilNoProblem(0, 3);
  await Promise.all(book.nodes.map((node) => node.stop()));
  await book.startAll(['--moved', first]);
  await book.untilNoProblem(0, 3);

  const second = await book.move(1);
  await book.nodes[1]!.start(['--moved', `${first},${second}`]);
  await book.fill(1, 'second', 4);
  await book.untilNoProblem(1, 3);
  await book.verify(3);
});

test('a lost part of an unfinished upload is named, and a repair deletes only that', async () => {
  await using book = await runbook(1);
  await book.startAll([]);
  await book.fill(0, 'key', 1);
  await using client = await clientOf(book.nodes[0]!.address);
  const key = { volume: S3_VOLUME, bucket: 'data', key: 'key0' };
  const { uploadId } = await client.om.call('createMultipartUpload', { ...key, owner: 'admin' });
  // No datanode ever gets this block.
  const { openId, blocks } = await client.om.call('openKey', { blockCount: 1 });
  const { containerId, localId } = blocks[0]!;
  const data = {
    openId,
    size: 9,
    blocks: [{ containerId, localId, length: 9, commitSequenceId: 1 }],
  };
  await client.om.call('commitPart', { ...key, uploadId, partNumber: 2, data });
  const report = await book.on(0, 1, 'fsck');
  assert.match(report, /lost part: data\/key0 \(part 2 of the unfinished.*Send a lost part again/s);
  const repaired = await book.on(0, 0, 'fsck', '--repair', '--yes');
  assert.match(repaired, /deletes 0 lost keys, 1 lost part of unfinished uploads/);
  assert.deepEqual((await client.om.call('listParts', { ...key, uploadId, limit: 9 })).items, []);
  await book.verify(0);
});
