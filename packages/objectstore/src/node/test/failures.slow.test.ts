/** Failures of real files. Those of whole nodes are in `test/sim/scripted`. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually } from 'kontiki/testing';
import type { ObjectStore } from '../../client/object-store.js';
import { inProcessCluster, untilHealthy, WAIT_MS } from './cluster.test-support.js';

const BUCKET = 'data';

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
