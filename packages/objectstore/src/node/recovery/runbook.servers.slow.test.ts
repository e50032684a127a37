/**
 * The commands that `docs/objectstore/runbook.md` leads to, with real processes. The longer
 * procedures and their exceptions are in `test/sim/scripted`.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readdir, readFile, rm, stat } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { eventually } from 'kontiki/testing';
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
  assert.match(await book.offline(0, 0, 'restore', '--yes'), /metadata comes from \S+\.backup,/);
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

test('a cluster moves, loses its majority, and is recovered from one member', async () => {
  await using book = await runbook(3);
  await book.startAll();
  await book.fill(0, 'key', 8);
  const moved = (await Promise.all([0, 1, 2].map(book.move))).join();
  await book.startAll([...book.peers(), '--moved', moved]);
  await book.withStore(0, (store) => untilHealthy(store, 3));
  const [survivor, ...others] = book.nodes;
  await Promise.all(others.map((node) => node.kill()));
  assert.match(await book.on(0, 1, 'status'), /disks: unknown.*kontiki-objectstore recover/s);
  await survivor!.kill();
  assert.match(await book.offline(0, 0, 'recover', '--yes'), /1 bucket and 8 keys/);
  await survivor!.start(book.peers());
  await Promise.all(others.map((node) => node.start(book.peers())));
  await book.on(0, 0, 'unfreeze');
  assert.match(await book.on(0, 0, 'fsck', '--repair', '--yes'), /node2.om\.former-1/);
  await book.verify(2);
});

test('a node that was killed during a move finds the others at their new addresses', async () => {
  await using book = await runbook(3);
  await book.startAll();
  const moved = (await Promise.all([0, 1, 2].map(book.move))).join();
  const args = [...book.peers(), '--moved', moved];
  const [killed, ...others] = book.nodes;
  const start = assert.rejects(killed!.start(args));
  const record = () => readFile(join(killed!.directory, 'node.json'), 'utf8');
  await eventually('the move is stored', async () => (await record()).includes('moves'), WAIT_MS);
  await killed!.kill();
  await start;
  await Promise.all(others.map((node) => node.start(args)));
  assert.match(await book.offline(0, 1, 'recover', '--yes'), /the cluster is running/);
  await killed!.start(args);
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
