/**
 * What operators do by mistake. The simulator has these among its faults; here they meet real
 * disks.
 */
import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import {
  cp,
  mkdir,
  readdir,
  readFile,
  rename,
  rm,
  symlink,
  truncate,
  writeFile,
} from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from 'kontiki/testing';
import { inProcessCluster, untilHealthy, WAIT_MS } from './cluster.test-support.js';
import {
  blockFilesIn,
  copyWhileInUse,
  fill,
  replace,
  untilFinding,
  untilNoFinding,
} from './mistakes.test-support.js';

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

test('a replaced disk needs no write-off for containers that were deleted since', async () => {
  const scm = { settings: { heartbeatMs: 100, syncRetryMs: 200, containerBytes: 1 } };
  await using cluster = await inProcessCluster(3, { scm });
  const [first] = await cluster.form();
  const { client } = first!;
  await fill(client, 'key');
  await untilHealthy(client, 3);
  const disk = join(cluster.directoryOf(2), 'blocks');
  await cluster.stop(2);
  await rm(disk, { recursive: true });
  await cluster.start(2);
  await untilFinding(client, /lacks \d+ containers? of its disk/);
  for (const key of ['key0', 'key1']) await client.delete('data', key);
  await eventually(
    'the containers are deleted',
    async () => {
      const { containers } = (await client.admin.status()).storage!;
      return containers.total === containers.open;
    },
    WAIT_MS,
  );
  await mkdir(disk);
  await untilNoFinding(client);
});

test('a path that has had several disks, and now has none, is reported as missing', async () => {
  await using cluster = await inProcessCluster(1);
  const disk = `${cluster.directoryOf(0)}-disk`;
  for (const name of ['first', 'second']) {
    await mkdir(disk);
    await fill((await cluster.start(0, { disks: [disk] })).client, name);
    await cluster.stop(0);
    await rm(disk, { recursive: true });
  }
  const { client, address } = await cluster.start(0, { disks: [disk] });
  await untilFinding(client, /^The disk .* failed/);
  const lacks = (await client.admin.status()).findings.filter(({ what }) => / lacks /.test(what));
  assert.deepEqual(
    lacks.map(({ what }) => what.split(': ').at(-1)),
    ['it is missing', 'it is missing'],
  );
  await client.admin.writeOffDisk(address, disk);
  const message = /restart the node without that --disk/;
  await assert.rejects(client.admin.writeOffDisk(address, disk), { message });
  await assert.rejects(client.admin.repair({ confirm: () => false }), { message });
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

test('a datanode that is an old copy of itself is an error, and fsck names its keys', async () => {
  await using cluster = await inProcessCluster(1);
  const directory = cluster.directoryOf(0);
  await fill((await cluster.start(0)).client, 'early', 8);
  await cluster.stop(0);
  await cp(directory, `${directory}-old`, { recursive: true });
  await fill((await cluster.start(0)).client, 'late');
  await cluster.stop(0);
  for (const name of ['datanode', 'blocks']) {
    await replace(join(directory, name), join(`${directory}-old`, name));
  }
  const { client } = await cluster.start(0);
  assert.equal((await untilFinding(client, /^No running node has/)).severity, 'error');
  const { lostKeys } = await client.admin.fsck();
  assert.deepEqual(
    lostKeys.map(({ key }) => key),
    ['late0', 'late1'],
  );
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

test('the gate and `removeNode` refuse while another member is down', async () => {
  await using cluster = await inProcessCluster(3);
  const [first, second, third] = await cluster.form();
  const { admin } = first!.client;
  await fill(first!.client, 'key');
  await eventually('any node may stop', async () => (await admin.checkStop()).isSafe, WAIT_MS);
  await cluster.stop(2);
  const { isSafe, reasons } = await admin.checkStop({ node: second!.address });
  assert.equal(isSafe, false);
  assert.ok(
    reasons.includes(`without ${second!.address}, the OM would be left with 1 of its 3 voters`),
  );
  await untilFinding(
    first!.client,
    new RegExp(`^${third!.address}, a member of .* does not answer`),
  );
  await assert.rejects(admin.removeNode(second!.address), {
    reason: 'PreconditionFailed',
    message: new RegExp(`${third!.address} does not serve`),
  });

  const { client } = await cluster.start(2, { replicas: 1 });
  assert.equal((await client.admin.status()).storage?.replicas, 3);
});

test('lowering the replica count keeps every block, although each replica has rotted', async () => {
  const scm = {
    settings: {
      heartbeatMs: 100,
      syncRetryMs: 200,
      trimDelayMs: 500,
      closeTimeoutMs: 3000,
      pipelinesPerNode: 1,
      containersPerPipeline: 1,
    },
  };
  await using cluster = await inProcessCluster(3, { scm });
  const [node] = await cluster.form();
  const check = await fill(node!.client, 'key', 6);
  await untilHealthy(node!.client, 3);
  const filesOf = (n: number) => blockFilesIn(join(cluster.directoryOf(n), 'blocks'));
  for (const n of [0, 1, 2]) {
    const path = (await filesOf(n)).sort()[n]!;
    const bytes = await readFile(path);
    bytes[1000]! ^= 1;
    await writeFile(path, bytes);
  }
  await node!.client.admin.setReplicas(1);
  const count = async () => (await Promise.all([0, 1, 2].map(filesOf))).flat().length;
  await eventually('one replica is left', async () => (await count()) === 3, WAIT_MS);
  await check(node!.client);
});

test('block files that were deleted or truncated are found without a read', async () => {
  await using cluster = await inProcessCluster(3);
  const [{ client }] = await cluster.form();
  const check = await fill(client, 'key', 8);
  await untilHealthy(client, 3);
  const filesOf = (n: number) => blockFilesIn(join(cluster.directoryOf(n), 'blocks'));
  await cluster.stop(1);
  for (const path of await filesOf(1)) await rm(path);
  await cluster.start(1);
  for (const path of await filesOf(2)) await truncate(path, 1000);
  const isRepaired = async () => {
    await client.admin.status();
    const paths = (await Promise.all([1, 2].map(filesOf))).flat();
    const sizes = paths.map((path) => statSync(path, { throwIfNoEntry: false })?.size ?? 0);
    return sizes.filter((size) => size >= 600_000).length === 8;
  };
  await eventually('the files are back', isRepaired, WAIT_MS);
  await check(client);
});

test('the copy that replaces a pack takes later writes, and a moved directory none', async () => {
  await using cluster = await inProcessCluster(1, { datanode: { settings: { diskCheckMs: 20 } } });
  const directory = cluster.directoryOf(0);
  // A link is replaced in one step. Between two renames, the node could find the disk missing.
  const disk = `${directory}-disk`;
  await mkdir(`${disk}-first`);
  await symlink(`${disk}-first`, disk);
  const node = await cluster.start(0, { disks: [disk] });
  const checks = [await fill(node.client, 'early', 16)];
  await copyWhileInUse(`${disk}-first`, `${disk}-second`);
  await symlink(`${disk}-second`, `${disk}-link`);
  await rename(`${disk}-link`, disk);
  await sleep(1000);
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

test('a key whose block returns while a repair awaits its confirmation stays', async () => {
  await using cluster = await inProcessCluster(1);
  const check = await fill((await cluster.start(0)).client, 'key');
  await cluster.stop(0);
  const paths = await blockFilesIn(cluster.directoryOf(0));
  const asideOf = (path: string) => `${cluster.directoryOf(0)}-${paths.indexOf(path)}`;
  for (const path of paths) await rename(path, asideOf(path));
  const { client } = await cluster.start(0);
  await untilFinding(client, /Every replica of \d+ containers? is corrupt/);
  const report = await client.admin.repair({
    async confirm({ lostKeys }) {
      assert.ok(lostKeys.some(({ key }) => key === 'key1'));
      for (const path of paths) await rename(asideOf(path), path);
      return true;
    },
  });
  assert.deepEqual(report.lostKeys, []);
  await check(client);
});

test('disks that two nodes have swapped are to be given back, not emptied', async () => {
  await using cluster = await inProcessCluster(3);
  const [{ client }] = await cluster.form();
  await fill(client, 'key');
  const diskOf = (n: number) => join(cluster.directoryOf(n), 'blocks');
  await Promise.all([1, 2].map(cluster.stop));
  await Promise.all(
    [1, 2].map((n) => cluster.start(n, { disks: [diskOf(3 - n), `${diskOf(3 - n)}/`] })),
  );
  const owned = new RegExp(`failed: it belongs to the node ${cluster.addresses[2]}$`);
  assert.match((await untilFinding(client, owned)).next, /^Give it back to that node/);
  assert.equal(
    (await client.admin.status()).storage?.nodes.filter(({ disks }) => disks.length > 2).length,
    0,
  );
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
