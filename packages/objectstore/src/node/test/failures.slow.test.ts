/** Failures that the chaos test does not reach, or whose repair it does not watch step by step. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from 'kontiki/testing';
import type { ObjectStore } from '../../client/object-store.js';
import { isStoreError } from '../../model/errors.js';
import type { StorageStatus } from '../../rpc/api/scm-api.js';
import type { ScmSettings } from '../../scm/index.js';
import { inProcessCluster, QUICK, untilHealthy, WAIT_MS } from './cluster.test-support.js';

const BUCKET = 'data';
const scmWith = (settings: Partial<ScmSettings>) => ({
  settings: { ...QUICK.scm.settings, ...settings },
});

/** Remembers what was written. */
class Objects {
  readonly bodies = new Map<string, Buffer>();

  /** One block in a pack, and one in a file of its own. */
  async add(store: ObjectStore, name: string): Promise<void> {
    for (const size of [2000, 600_000]) {
      const body = randomBytes(size);
      await store.put(BUCKET, `${name}/${size}`, body);
      this.bodies.set(`${name}/${size}`, body);
    }
  }

  async check(store: ObjectStore): Promise<void> {
    for (const [key, body] of this.bodies) {
      assert.ok(body.equals(await store.getBytes(BUCKET, key)), key);
    }
  }
}

async function untilStorage(
  store: ObjectStore,
  what: string,
  holds: (storage: StorageStatus) => boolean,
): Promise<StorageStatus> {
  let last: StorageStatus | undefined;
  const check = async () => {
    last = (await store.admin.status()).storage;
    if (last !== undefined && holds(last)) return last;
    return await sleep(100, false as const);
  };
  return await eventually(() => `${what}: ${JSON.stringify(last)}`, check, WAIT_MS);
}

const allOpenWith = (size: number) => (storage: StorageStatus) =>
  storage.pipelines.length > 0 &&
  storage.pipelines.every(({ state, members }) => state === 'open' && members.length === size);

/** The block files and packs of a node. */
async function dataFiles(directory: string): Promise<string[]> {
  const root = join(directory, 'blocks');
  const names = await readdir(root, { recursive: true }).catch((error) => {
    // The node has removed a container during the walk.
    if (error.code !== 'ENOENT') throw error;
  });
  if (names === undefined) return dataFiles(directory);
  return names.filter((name) => /\.(block|pack)$/.test(name)).map((name) => join(root, name));
}

test('with one of three down, writes go to two members, and later to three', async () => {
  const scm = scmWith({ staleAfterMs: 6000, deadAfterMs: 6000 });
  await using cluster = await inProcessCluster(3, { scm, buckets: [BUCKET] });
  await cluster.form();
  const [store, objects] = [await cluster.connect(), new Objects()];
  await objects.add(store, 'before');
  await objects.add(store, 'deleted');
  await untilHealthy(store, 3);

  await cluster.stop(2);
  await objects.add(store, 'at once');
  await untilStorage(store, 'pipelines of two', allOpenWith(2));
  await untilStorage(store, 'it is dead', ({ nodes }) => nodes.some((n) => n.health === 'dead'));
  await objects.add(store, 'on two');
  for (const key of [...objects.bodies.keys()].filter((name) => name.startsWith('deleted'))) {
    await store.delete(BUCKET, key);
    objects.bodies.delete(key);
  }
  await objects.check(store);
  const { counts } = await store.admin.fsck();
  assert.equal(counts.lost, 0);
  assert.equal(counts.underReplicated, 6);

  await cluster.start(2, { peers: cluster.addresses });
  await untilStorage(store, 'pipelines of three', allOpenWith(3));
  await objects.add(store, 'after');
  assert.equal((await untilHealthy(store, 3)).blocks, 8);
  const blockFiles = async () =>
    (await dataFiles(cluster.directoryOf(2))).filter((path) => path.endsWith('.block'));
  await eventually('it frees what was deleted', async () => (await blockFiles()).length === 4);
  await cluster.stop(0);
  await objects.check(store);
});

test('the containers of a node that is permanently lost are copied to a fourth', async () => {
  const scm = scmWith({ staleAfterMs: 6000, deadAfterMs: 6000 });
  await using cluster = await inProcessCluster(4, { scm, buckets: [BUCKET] });
  await cluster.form();
  const [store, objects] = [await cluster.connect(), new Objects()];
  await objects.add(store, 'on three');
  await cluster.start(3, { join: cluster.addresses.slice(0, 1) });
  await objects.add(store, 'on four');
  await untilHealthy(store, 3);

  await cluster.stop(0);
  await objects.add(store, 'after');
  await untilStorage(store, 'it is dead', ({ nodes }) => nodes.some((n) => n.health === 'dead'));
  assert.equal((await untilHealthy(store, 3)).blocks, 6);
  await store.admin.removeNode(cluster.addresses[0]!);
  assert.equal((await untilHealthy(store, 3)).blocks, 6);
  await objects.check(store);
});

test('a start after a crash does not warn that writes could be repeated', async () => {
  await using cluster = await inProcessCluster(1, { buckets: [BUCKET] });
  const [{ client }, objects] = [await cluster.start(0), new Objects()];
  await objects.add(client, 'before');
  await cluster.stop(0);
  // A crash leaves the databases, which are the snapshots, and no file of the retry cache.
  const paths = await readdir(cluster.directoryOf(0), { recursive: true });
  const cacheFiles = paths.filter((path) => /retry/i.test(path));
  assert.ok(cacheFiles.length > 0);
  for (const path of cacheFiles) {
    await rm(join(cluster.directoryOf(0), path), { recursive: true, force: true });
  }
  const warnings: string[] = [];
  const log = (level: string, text: string) => level === 'warn' && warnings.push(text);
  const node = await cluster.start(0, { logger: { isEnabled: () => true, log } });
  await objects.check(node.client);
  assert.deepEqual(
    warnings.filter((text) => text.includes('retry')),
    [],
  );
});

test('the scrubber finds flipped bits that nobody reads, and the blocks are restored', async () => {
  const datanode = { settings: { scrubIntervalMs: 300, compactionDelayMs: 100 } };
  await using cluster = await inProcessCluster(3, { datanode, buckets: [BUCKET] });
  await cluster.form();
  const [store, objects] = [await cluster.connect(), new Objects()];
  await objects.add(store, 'rotting');
  await untilHealthy(store, 3);

  // The end of each body is the end of a record or of a file. Nothing reads it but the scrubber.
  const ends = [...objects.bodies.values()].map((body) => body.subarray(-64));
  const contents = async (node: number) => {
    const paths = await dataFiles(cluster.directoryOf(node));
    const read = (path: string) =>
      readFile(path).catch((error) => {
        if (error.code !== 'ENOENT') throw error;
        return Buffer.alloc(0);
      });
    return Promise.all(paths.map(async (path) => ({ path, bytes: await read(path) })));
  };
  for (const [node, end] of ends.entries()) {
    const { path, bytes } = (await contents(node)).find((file) => file.bytes.includes(end))!;
    bytes[bytes.indexOf(end)]! ^= 1;
    await writeFile(path, bytes, { flag: 'r+' });
  }
  for (const [node, end] of ends.entries()) {
    const isRestored = async () => (await contents(node)).some(({ bytes }) => bytes.includes(end));
    await eventually(`node ${node} has its block again`, isRestored, WAIT_MS);
  }
  await untilHealthy(store, 3);
  await objects.check(store);
});

test('a full cluster refuses uploads by name, reads, deletes, and then takes uploads', async () => {
  // Eight objects fit even if no upload outruns a heartbeat.
  const datanode = { settings: { diskCapacityBytes: 2_700_000, compactionDelayMs: 100 } };
  const scm = scmWith({ minFreeBytes: 500_000 });
  await using cluster = await inProcessCluster(3, { scm, datanode, buckets: [BUCKET] });
  await cluster.form();
  const [store, objects] = [await cluster.connect(), new Objects()];
  const fill = async () => {
    for (let index = 0; index < 50; index++) await objects.add(store, `fill ${index}`);
  };
  await assert.rejects(fill, { reason: 'ClusterFull' });
  const { findings } = await store.admin.status();
  assert.ok(findings.some(({ what }) => what.startsWith('The cluster is full')));
  assert.ok(objects.bodies.size >= 8, `only ${objects.bodies.size} objects fit`);
  await objects.check(store);

  await cluster.stop(1);
  await cluster.start(1, { peers: cluster.addresses });
  for (const key of objects.bodies.keys()) assert.equal(await store.delete(BUCKET, key), true);
  objects.bodies.clear();
  await untilStorage(store, 'the space is free', ({ nodes }) =>
    nodes.every(({ disks }) => (disks[0]?.freeBytes ?? 0) > 2_200_000),
  );
  const tryToAdd = () =>
    objects.add(store, 'again').then(
      () => true,
      (error) => (isStoreError(error, 'ClusterFull') ? false : Promise.reject(error)),
    );
  await eventually('an upload succeeds', tryToAdd, WAIT_MS);
  await objects.check(store);
  await untilHealthy(store, 3);
});

test('nodes with 30 pipelines each spread the writes, and survive a restart of one', async () => {
  const scm = scmWith({
    pipelinesPerNode: 30,
    containersPerPipeline: 1,
    heartbeatMs: 500,
    silentAfterMs: 30_000,
  });
  await using cluster = await inProcessCluster(3, { scm, buckets: [BUCKET] });
  await cluster.form();
  const [store, objects] = [await cluster.connect(), new Objects()];
  const allLed = (storage: StorageStatus) =>
    storage.pipelines.length === 30 &&
    allOpenWith(3)(storage) &&
    storage.pipelines.every(({ leaderId }) => leaderId !== undefined);
  await untilStorage(store, '30 pipelines', allLed);
  const addMany = (name: string) =>
    Promise.all(Array.from({ length: 12 }, (_, index) => objects.add(store, `${name} ${index}`)));
  await addMany('first');

  await cluster.stop(1);
  await addMany('during');
  const node = await cluster.start(1, { peers: cluster.addresses });
  await untilStorage(store, '30 pipelines again', allLed);
  const groups = () => node.raftServers.datanode?.groupIds.length;
  await eventually('it runs all of them', () => groups() === 30, WAIT_MS);
  await objects.check(store);
  assert.equal((await untilHealthy(store, 3)).blocks, 48);
  const containers = new Set<number>();
  for (const key of objects.bodies.keys()) {
    const download = await store.get(BUCKET, key);
    for (const { containerId } of download.info.blocks) containers.add(containerId);
    download.destroy();
  }
  assert.ok(containers.size > 2, `the blocks are in ${containers.size} containers`);
});
