/**
 * What operators do by mistake. The simulator has these among its faults; here they meet real
 * disks.
 */
import assert from 'node:assert/strict';
import { cp, mkdir, readdir, rename, rm, symlink } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Logger } from 'kontiki';
import { eventually } from 'kontiki/testing';
import { logEventOf } from '../../common/log-events.js';
import { inProcessCluster, WAIT_MS } from './cluster.test-support.js';
import { copyWhileInUse, fill, replace, untilFinding } from './mistakes.test-support.js';

test('a disk stays in use when a start leaves it out, and a missing one is named', async () => {
  await using cluster = await inProcessCluster(1);
  const [first, second] = ['first', 'second'].map((name) => `${cluster.directoryOf(0)}-${name}`);
  const check = await fill((await cluster.start(0, { disks: [first!] })).client, 'key');
  for (const options of [{}, { disks: [second!] }]) {
    await cluster.stop(0);
    await check((await cluster.start(0, options)).client);
  }
  await cluster.stop(0);
  await rename(first!, `${first}.away`);
  const { client, address } = await cluster.start(0, { disks: [second!] });
  const { severity, next } = await untilFinding(
    client,
    /lacks \d+ containers? of its disk .*-first/,
  );
  assert.equal(severity, 'error');
  assert.ok(next.includes(`disk write-off ${address} ${first}`));
  await assert.rejects(client.admin.writeOffDisk(address, second!), { reason: 'InvalidArgument' });
  assert.ok((await client.admin.writeOffDisk(address, first!)) > 0);
  const { lostKeys } = await client.admin.fsck();
  assert.deepEqual(
    lostKeys.map(({ bucket, key }) => `${bucket}/${key}`),
    ['data/key0', 'data/key1'],
  );
  await cluster.stop(0);
  await rename(`${first}.away`, first!);
  await check((await cluster.start(0, { disks: [second!] })).client);
});

test('an old copy of the directory destroys nothing that the current one knows', async () => {
  await using cluster = await inProcessCluster(1);
  const directory = cluster.directoryOf(0);
  const disks = [`${directory}-disk`];
  // The late objects must share a container with the early ones.
  const settings = { heartbeatMs: 100, pipelinesPerNode: 1, containersPerPipeline: 1 };
  const options = { disks, scm: { settings } };
  const checks = [await fill((await cluster.start(0, options)).client, 'early')];
  await cluster.stop(0);
  await cp(directory, `${directory}-old`, { recursive: true });
  checks.push(await fill((await cluster.start(0, options)).client, 'late', 8));
  await cluster.stop(0);
  await rename(directory, `${directory}-current`);
  await assert.rejects(cluster.start(0, { disks }), /holds no node, but the disk .* belongs to/);

  await replace(directory, `${directory}-old`);
  // Its containers are closed and swept at once.
  const scm = { settings: { heartbeatMs: 100, containerBytes: 1 } };
  const datanode = { settings: { compactionDelayMs: 0 } };
  const { client } = await cluster.start(0, { disks, scm, datanode });
  await checks[0]!(client);
  await untilFinding(client, /does not account for: .*set-aside/);
  await cluster.stop(0);

  await replace(directory, `${directory}-current`);
  const current = await cluster.start(0, { disks });
  for (const check of checks) await check(current.client);
});

test('a clone or a failed join changes nothing, and a second node does not vote', async () => {
  await using cluster = await inProcessCluster(2);
  const join = cluster.addresses.slice(0, 1);
  const check = await fill((await cluster.start(0)).client, 'key');
  await cluster.stop(0);
  await cp(cluster.directoryOf(0), cluster.directoryOf(1), { recursive: true });
  const { client } = await cluster.start(0);
  for (const options of [{ join }, {}]) {
    await assert.rejects(cluster.start(1, options), /is a copy of a node/);
  }
  await rm(cluster.directoryOf(1), { recursive: true });

  const taken = createServer();
  await new Promise<void>((resolve) => taken.listen(0, '127.0.0.1', resolve));
  const { port } = taken.address() as { port: number };
  await assert
    .rejects(cluster.start(1, { join, s3: { port } }), /--s3-port/)
    .finally(() => taken.close());
  assert.equal((await client.admin.status()).om?.members.length, 1);

  await cluster.start(1, { join, roles: ['om', 'scm'] });
  const { om } = await client.admin.status();
  assert.deepEqual(
    om?.states?.map(({ isVoter }) => isVoter),
    [true, false],
  );
  await cluster.stop(1);
  await check(client);
  await client.put('data', 'later', 'bytes');
});

test('the copy that replaces a pack takes later writes, and a moved directory none', async () => {
  await using cluster = await inProcessCluster(1, { datanode: { settings: { diskCheckMs: 20 } } });
  const directory = cluster.directoryOf(0);
  // A link is replaced in one step. Between two renames, the node could find the disk missing.
  const disk = `${directory}-disk`;
  await mkdir(`${disk}-first`);
  await symlink(`${disk}-first`, disk);
  const events = new Set<string | undefined>();
  const log: Logger['log'] = (_level, _text, fields) => events.add(logEventOf(fields)?.code);
  const node = await cluster.start(0, { disks: [disk], logger: { isEnabled: () => true, log } });
  const checks = [await fill(node.client, 'early', 16)];
  await copyWhileInUse(`${disk}-first`, `${disk}-second`);
  await symlink(`${disk}-second`, `${disk}-link`);
  await rename(`${disk}-link`, disk);
  // The copy may lack files, so the node checks it like a disk that was away.
  const takesWrites = async () =>
    events.has('disk-back') && (await node.client.admin.status()).storage?.nodes[0]?.takesWrites;
  await eventually('the copy is in use', takesWrites, WAIT_MS);
  checks.push(await fill(node.client, 'late', 16));
  await cluster.stop(0);
  const restarted = await cluster.start(0, { disks: [disk] });
  for (const check of checks) await check(restarted.client);
  await copyWhileInUse(directory, `${directory}-copy`);
  await rename(directory, `${directory}-moved`);
  await rename(`${directory}-copy`, directory);
  assert.match(`${await restarted.stopped}`, /was removed or replaced while the node ran/);
});

test('an upload to a node whose only disk is gone is refused for that reason', async () => {
  await using cluster = await inProcessCluster(1, { datanode: { settings: { diskCheckMs: 20 } } });
  const { client, address } = await cluster.start(0);
  await client.createBucket('data');
  await rename(join(cluster.directoryOf(0), 'blocks'), `${cluster.directoryOf(0)}-away`);
  await untilFinding(client, /Too few datanodes have a working disk/);
  await assert.rejects(client.put('data', 'key', Buffer.alloc(600_000)), {
    reason: 'ClusterFull',
    message: new RegExp(`each disk of ${address} has failed. .* status\\W says what to do`),
  });
});

test('a deleted Raft log is refused, and a deleted disk.json is written again', async () => {
  await using cluster = await inProcessCluster(1);
  const check = await fill((await cluster.start(0)).client, 'key');
  await cluster.stop(0);
  const pathOf = (name: string) => join(cluster.directoryOf(0), name);
  const names = await readdir(pathOf('om/raft'), { recursive: true });
  const segment = `om/raft/${names.find((name) => name.includes('log_inprogress'))}`;
  for (const [name, message] of [
    [segment, /was deleted or emptied.*kontiki-objectstore restore/],
    ['scm/raft', /the Raft log .* is missing/],
  ] as const) {
    await rename(pathOf(name), pathOf('away'));
    await assert.rejects(cluster.start(0), { reason: 'Corrupt', message });
    await rename(pathOf('away'), pathOf(name));
  }
  await rm(pathOf('blocks/disk.json'));
  await check((await cluster.start(0)).client);
});

test('the gate knows a single node, and does not judge another store at its address', async () => {
  await using cluster = await inProcessCluster(1);
  await cluster.start(0);
  const { admin } = await cluster.connect();
  await eventually('it is single', async () => (await admin.checkStop()).isSingleNode, WAIT_MS);
  assert.equal((await admin.checkStop()).isSafe, false);
  await cluster.stop(0);
  await rm(cluster.directoryOf(0), { recursive: true });
  await cluster.start(0);
  const foreign = await admin.checkStop();
  assert.deepEqual([foreign.isSafe, foreign.isSingleNode], [false, undefined]);
});
