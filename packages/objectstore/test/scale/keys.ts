/**
 * One real node with many keys. Ten million requests would take too long, so the node is stopped,
 * and rows like that of a real empty key are written straight into its database, in the order of
 * their names. The measured requests then go to random places among them.
 */
import assert from 'node:assert/strict';
import { randomBytes, randomInt } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { nodeRuntime } from 'kontiki';
import { readProcessUsage } from 'kontiki/testing';
import { ObjectStore } from '#src/client/object-store.js';
import { Database } from '#src/db/database.js';
import { numberKey, numberOfKey } from '#src/db/keys.js';
import { storageOf } from '#src/db/storage.js';
import { COUNTERS, childKey, FORMAT_VERSION, KEYS, USAGE } from '#src/om/state/tables.js';
import { type NodeProcess, StoreCluster } from '#src/testing/index.js';

export const BUCKET = 'data';
const BATCH_ROWS = 2000;
const IN_FLIGHT = 32;
const PAGE_KEYS = 1000;
export const BODY = randomBytes(4096);
/** A backup reads all rows, and would fall into some measurements and not into others. */
const SETTINGS = ['--set', 'om.backupIntervalMs=0'];

export type Figures = Record<string, number>;

export const nameOf = (n: number): string =>
  `photos/${`${n}`.padStart(10, '0')}-${(Math.imul(n, 0x9e3779b1) >>> 0).toString(16)}.jpg`;

const databaseOf = (node: NodeProcess): string => join(node.directory, 'om', 'db');

/** Adds the keys from `from` up to `to`. The key 0 is a real one. */
export async function load(node: NodeProcess, from: number, to: number): Promise<void> {
  const database = await Database.open({
    ...{ directory: databaseOf(node), format: { name: 'om', version: FORMAT_VERSION } },
    ...{ storage: storageOf(), runtime: nodeRuntime(), mustExist: 'the node has run' },
    // Each failure also rejects a call.
    onFailure() {},
  });
  const [first] = await database.read((reader) => reader.scan(KEYS).take(1));
  const [key, model] = first!;
  const bucketId = numberOfKey(key.slice(0, numberKey(0).length));
  for (let start = from; start < to; start += BATCH_ROWS) {
    const count = Math.min(BATCH_ROWS, to - start);
    const etags = randomBytes(16 * count).toString('hex');
    database.write((tx) => {
      const counters = tx.get(COUNTERS, '')!;
      for (let n = 0; n < count; n++) {
        const own = { id: counters.lastId + 1 + n, etag: etags.slice(32 * n, 32 * n + 32) };
        tx.put(KEYS, childKey(bucketId, nameOf(start + n)), { ...model, ...own, ms: model.ms + n });
      }
      tx.put(COUNTERS, '', { ...counters, lastId: counters.lastId + count });
    });
    await database.capacity();
    if ((start - from) % 1e6 === 0) console.error(`loading the keys from ${start}`);
  }
  // There is one bucket, so each row of usage counts all keys.
  const usages = await database.read((reader) => reader.scan(USAGE).take(10));
  database.write((tx) => {
    for (const [id, usage] of usages) tx.put(USAGE, id, { ...usage, keys: usage.keys + to - from });
  });
  await database.close();
}

/** The node's CPU time for each request in microseconds, and the requests a second. */
export async function run(
  node: NodeProcess,
  count: number,
  request: (n: number) => Promise<unknown>,
) {
  const cpuSeconds = () => readProcessUsage(node.pid!)!.cpuSeconds;
  const [before, startMs] = [cpuSeconds(), performance.now()];
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await request(next++);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, work));
  const perSecond = (1000 * count) / (performance.now() - startMs);
  return { cpuUs: (1e6 * (cpuSeconds() - before)) / count, perSecond };
}

async function measure(node: NodeProcess, keys: number, requests: number): Promise<Figures> {
  const startMs = performance.now();
  await node.start();
  const figures: Figures = { 'start, s': (performance.now() - startMs) / 1000 };
  figures['start, CPU s'] = readProcessUsage(node.pid!)!.cpuSeconds;
  await using store = await ObjectStore.connect(node.address);
  assert.equal((await store.admin.status()).om?.keys, keys);
  // The first round warms up the compiler.
  for (const count of [Math.ceil(requests / 2), requests]) {
    const names = Array.from({ length: count }, (_, n) => `${nameOf(randomInt(keys))}.${n}`);
    const note = (what: string, { cpuUs, perSecond }: { cpuUs: number; perSecond: number }) =>
      Object.assign(figures, { [`${what}, CPU µs`]: cpuUs, [`${what}, a second`]: perSecond });
    note('head', await run(node, count, () => store.head(BUCKET, nameOf(randomInt(keys)))));
    note('put of 4 KiB', await run(node, count, (n) => store.put(BUCKET, names[n]!, BODY)));
    note('get of 4 KiB', await run(node, count, (n) => store.getBytes(BUCKET, names[n]!)));
    note('delete', await run(node, count, (n) => store.delete(BUCKET, names[n]!)));
    const pages = await run(node, Math.ceil(count / 50), async () => {
      let listed = 0;
      const after = nameOf(randomInt(Math.max(1, keys - PAGE_KEYS)));
      for await (const _ of store.list(BUCKET, { after })) if (++listed === PAGE_KEYS) break;
    });
    note('page of 1,000 keys', pages);
  }
  const status = readFileSync(`/proc/${node.pid}/status`, 'latin1');
  const kilobytes = Number(/^RssAnon:\s*(\d+)/m.exec(status)?.[1]);
  figures['memory without mapped files, MB'] = (kilobytes * 1024) / 1e6;
  return figures;
}

function bytesIn(directory: string): number {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return names.reduce((sum, name) => sum + statSync(join(directory, name)).size, 0);
}

export function startNode(...args: string[]): Promise<StoreCluster> {
  return StoreCluster.start({ size: 1, args: ['--bucket', BUCKET, ...SETTINGS, ...args] });
}

/** Writes the key 0, and stops the node for `load`. */
export async function prepareLoad(node: NodeProcess): Promise<void> {
  {
    await using store = await ObjectStore.connect(node.address);
    await store.put(BUCKET, nameOf(0), '');
  }
  await node.stop();
}

/** Grows one node to each of the ascending `sizes`, and measures it there. */
export async function measureKeys(sizes: readonly number[], requests: number): Promise<Figures[]> {
  await using cluster = await startNode();
  const node = cluster.nodes[0]!;
  await prepareLoad(node);
  const results: Figures[] = [];
  for (const [n, keys] of sizes.entries()) {
    await load(node, sizes[n - 1] ?? 1, keys);
    const figures = await measure(node, keys, requests);
    await node.stop();
    results.push({ keys, ...figures, 'database, MB': bytesIn(databaseOf(node)) / 1e6 });
  }
  return results;
}
