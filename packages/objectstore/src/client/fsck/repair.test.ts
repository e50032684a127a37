import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { cp, mkdir, readdir, readFile, rename, writeFile } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { test } from 'node:test';
import { eventually } from 'kontiki/testing';
import { Rebuild } from '../../datanode/rebuild/rebuild.js';
import { inProcessCluster, WAIT_MS } from '../../node/test/cluster.test-support.js';
import { blockFilesIn, fill } from '../../node/test/mistakes.test-support.js';
import { clientOf } from '../../node/test/upgrade-members.test-support.js';
import { fsck } from './fsck.js';
import { containerStatus } from './fsck-container.js';
import { repair } from './repair.js';

test('a plan calls no key lost whose replica the SCM does not know (O-29)', async (t) => {
  await using cluster = await inProcessCluster(1);
  await fill((await cluster.start(0)).client, 'key');
  await using client = await clientOf(cluster.addresses[0]!);
  // As a new leader answers before the datanodes have reported.
  const call = client.scm.call.bind(client.scm) as (
    ...args: unknown[]
  ) => Promise<{ items: object[] }>;
  t.mock.method(client.scm, 'call', async (...args: unknown[]) => {
    const reply = await call(...args);
    if (args[0] !== 'listContainers') return reply;
    return { ...reply, items: reply.items.map((one) => ({ ...one, replicas: [] })) };
  });
  assert.notEqual((await fsck(client, {})).lostKeyCount, 0);
  assert.deepEqual((await repair(client, { confirm: () => false })).lostKeys, []);
});

for (const verify of [true, false]) {
  const name = `a ${verify ? 'full' : 'quick'} repair restores a block from a file that it deletes`;
  test(`${name} (O-29)`, async (t) => {
    const scm = { settings: { heartbeatMs: 100, containerBytes: 1 } };
    await using cluster = await inProcessCluster(1, { scm });
    const disk = `${cluster.directoryOf(0)}-disk`;
    const { client } = await cluster.start(0, { disks: [disk] });
    const check = await fill(client, 'key');
    const [file = ''] = await blockFilesIn(disk);
    const containerId = Number(basename(dirname(file)));
    await using own = await clientOf(cluster.addresses[0]!);
    const isClosed = async () =>
      (await containerStatus(own, containerId))?.replicas[0]?.state === 'closed';
    await eventually('the container is closed', isClosed, WAIT_MS);
    // The SCM's order to repair it waits behind others.
    t.mock.method(Rebuild.prototype, 'run', async () => undefined);
    await cp(file, `${disk}/set-aside/${containerId}/${basename(file)}`);
    await writeFile(file, (await readFile(file)).fill(0, 0, 100));
    const { lostKeys, paths } = await client.admin.repair({ verify, confirm: () => true });
    assert.deepEqual([lostKeys, paths.map(({ path }) => path)], [[], [`${disk}/set-aside`]]);
    await check(client);
  });
}

for (const root of ['containers', 'set-aside']) {
  test(`a repair is refused while ${root} has bytes of a lost key (O-29)`, async () => {
    await using cluster = await inProcessCluster(1);
    const disk = `${cluster.directoryOf(0)}-disk`;
    await fill((await cluster.start(0, { disks: [disk] })).client, 'key');
    await cluster.stop(0);
    // As the shards of a former layout do, they have ids that the block index does not know.
    await rename(disk, `${disk}.old`);
    await mkdir(disk);
    await cluster.start(0, { disks: [disk] });
    await cluster.stop(0);
    const names = await readdir(`${disk}.old/containers`, { recursive: true });
    const folders = [9000, 9001].map((id) => `${disk}/${root}/${id}`);
    for (const name of names.filter((one) => /\.(pack|block)$/.test(one))) {
      const folder = folders[Number(name.endsWith('.block'))];
      await cp(`${disk}.old/containers/${name}`, `${folder}/${basename(name)}`);
    }
    await mkdir(`${disk}/${root}/9002`);
    await writeFile(`${disk}/${root}/9002/77777.block`, 'of no key');
    const { client, address } = await cluster.start(0, { disks: [disk] });
    await client.admin.writeOffDisk(address, disk);
    const attempt = () => client.admin.repair({ confirm: () => true });
    const refusal = async () => {
      const { message } = await attempt().then(
        () => assert.fail('it is done'),
        (error) => error,
      );
      return /bytes of lost keys/.test(message) && message;
    };
    const message = await eventually('the refusal', refusal, WAIT_MS);
    assert.ok(message.includes(`in ${folders.map((one) => `${one} on ${address}`).join(', ')}. `));
    for (const [n, folder] of folders.entries()) await rename(folder, `${disk}.old/${n}`);
    const { lostKeys, paths } = await attempt();
    assert.deepEqual([lostKeys.map(({ key }) => key).sort(), paths.length], [['key0', 'key1'], 1]);
  });
}

test('a key is lost only once it cannot be read from its corrupt pieces (O-29a)', async (t) => {
  await using cluster = await inProcessCluster(1, { scm: { settings: { heartbeatMs: 100 } } });
  const disks = ['a', 'b', 'c'].map((name) => `${cluster.directoryOf(0)}-${name}`);
  const { client } = await cluster.start(0, { disks, redundancy: 'rs-2-1', buckets: ['own'] });
  t.mock.method(Rebuild.prototype, 'run', () => Promise.reject(new Error('it must wait')));
  const bytes = randomBytes(4 << 20);
  await client.put('own', 'key', bytes);
  const files = (await Promise.all(disks.map(blockFilesIn))).flat();
  const lostAfterDamage = async (offsetIn: (content: Buffer) => number) => {
    for (const file of files) {
      const content = await readFile(file);
      await writeFile(file, content.fill(0, offsetIn(content), offsetIn(content) + 20));
    }
    return (await client.admin.repair({ confirm: () => false })).lostKeys.length;
  };
  assert.equal(await lostAfterDamage(({ length }) => length - 20), 0);
  assert.ok(bytes.equals(await client.getBytes('own', 'key')));
  assert.equal(await lostAfterDamage(() => 1 << 20), 1);
});
