/** The store at scale. One server, so that its usage can be read. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { StoreClient } from 'kontiki/recipes';
import type { ServerUsage } from './server.js';
import { SNAPSHOT_INDEX, writeSnapshot } from './snapshot-file.js';
import { StoreProcess } from './store-process.js';

const WATCHES = 10_000;
const READS = 200;
const IDLE_MS = 6_000;
const CONSUMERS = [1, 10, 100, 1_000];
const CLAIMS = 300;
const KEYS = 1_000_000;
const KEY_BYTES = 100;
const BATCH = 500;
const LARGE_WRITES = 150;

const megabytes = (bytes: number) => `${Math.round(bytes / 2 ** 20)} MB`;

async function medianReadMs(store: StoreClient): Promise<number> {
  const times: number[] = [];
  for (let i = 0; i < READS; i++) {
    const startMs = performance.now();
    await store.get('config');
    times.push(performance.now() - startMs);
  }
  return times.sort((a, b) => a - b)[READS / 2] ?? Number.NaN;
}

async function watchFigures(server: StoreProcess, store: StoreClient): Promise<string> {
  const [before, own] = [await server.usage(), process.cpuUsage()];
  await sleep(IDLE_MS);
  const { user, system } = process.cpuUsage(own);
  const share = (cpuMs: number) => `${((100 * cpuMs) / IDLE_MS).toFixed(1)} %`;
  const ofServer = share((await server.usage()).cpuMs - before.cpuMs);
  const read = `median read ${(await medianReadMs(store)).toFixed(2)} ms`;
  return `${read}; idle CPU: server ${ofServer}, client ${share((user + system) / 1_000)}`;
}

async function watches(server: StoreProcess): Promise<void> {
  const store = await server.connect();
  const { revision: after } = await store.put('config', new Uint8Array(2_000));
  for (let round = 0; round < 3; round++) await medianReadMs(store);
  console.log(`no watch: ${await watchFigures(server, store)}`);
  const keys = Array.from({ length: WATCHES }, (_, i) => `user/${i}`);
  const changes = keys.map((key) => store.watch(key, { after }).next());
  await sleep(2_000);
  console.log(`${WATCHES} watches: ${await watchFigures(server, store)}`);
  for (let i = 0; i < WATCHES; i += BATCH) {
    await store.transaction({ do: keys.slice(i, i + BATCH).map((put) => ({ put, value: '' })) });
  }
  await Promise.all(changes);
}

/** Sends one message at a time to consumers that all wait, spread over up to ten clients. */
async function claimCost(server: StoreProcess, stores: StoreClient[], count: number) {
  const name = `jobs-${count}`;
  let done: () => void = () => undefined;
  const consumers = Array.from({ length: count }, (_, i) => stores[i % stores.length])
    .filter((store) => store !== undefined)
    .map((store) => store.queue(name).consumer({ ttlMs: 600_000 }));
  const loops = consumers.map(async (consumer) => {
    for await (const message of consumer) {
      await message.acknowledge();
      done();
    }
  });
  const queue = (await server.connect()).queue(name);
  // A consumer's first claim also grants its lease.
  await Promise.all(Array.from({ length: count }, () => queue.send('')));
  const [reader] = stores;
  while ((await reader?.list(`queues/${name}/`, { limit: 1 }))?.items.length !== 0) await sleep(50);
  const before = await server.usage();
  const ids: number[] = [];
  for (let i = 0; i <= CLAIMS; i++) {
    const handled = new Promise<void>((resolve) => {
      done = resolve;
    });
    ids.push(await queue.send(''));
    await handled;
  }
  const cpuMs = ((await server.usage()).cpuMs - before.cpuMs) / CLAIMS;
  await Promise.all(consumers.map((consumer) => consumer.close()));
  await Promise.all(loops);
  const entries = ((ids.at(-1) ?? 0) - (ids[0] ?? 0)) / CLAIMS;
  return `${cpuMs.toFixed(2)} ms of server CPU and ${entries.toFixed(1)} log entries`;
}

async function claims(server: StoreProcess): Promise<void> {
  const stores = await Promise.all(Array.from({ length: 10 }, () => server.connect()));
  await claimCost(server, stores, 2); // warm-up
  for (const count of CONSUMERS) {
    const cost = await claimCost(server, stores, count);
    console.log(`${count} consumers: ${cost} to send, claim and acknowledge a message`);
  }
}

async function memory(server: StoreProcess): Promise<void> {
  const show = (when: string, { items, rssBytes, stallMs }: ServerUsage) => {
    const figures = `${megabytes(rssBytes)} resident, longest stall ${Math.round(stallMs)} ms`;
    console.log(`${items} keys of ${KEY_BYTES} bytes, ${when}: ${figures}`);
  };
  const { client } = await server.connect();
  const name = `snapshot.1_${SNAPSHOT_INDEX}`;
  writeSnapshot(join(server.directory, client.groupId.uuid, 'sm', name), KEYS, KEY_BYTES);
  show('loaded from a snapshot', await server.restart());
  const store = await server.connect();
  await store.put('0'.repeat(KEY_BYTES), '');
  await store.client.snapshotManagement().create(60_000, { force: true });
  show('saved in a new one', await server.usage());
}

async function disk(server: StoreProcess): Promise<void> {
  const store = await server.connect();
  for (let i = 0; i < LARGE_WRITES; i++) await store.put('large', new Uint8Array(1_000_000));
  await sleep(1_000);
  const [log, snapshots] = ['log_', 'snapshot.'].map((name) => megabytes(server.diskBytes(name)));
  console.log(
    `${LARGE_WRITES} writes of 1 MB to one key: ${log} of log, ${snapshots} of snapshots`,
  );
}

const PARTS = { watches, claims, memory, disk };

export async function runRecipes(args: readonly string[]): Promise<void> {
  const { only } = parseArgs({ args: [...args], options: { only: { type: 'string' } } }).values;
  const parts = Object.entries(PARTS).filter(([name]) => only === undefined || name === only);
  if (parts.length === 0) throw new Error(`--only takes one of ${Object.keys(PARTS).join(', ')}`);
  for (const [, part] of parts) {
    await using server = await StoreProcess.start();
    await part(server);
  }
}
