/** What delay and a slow node cost a request. */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { shell } from './bed.js';
import { FAULTS, recover } from './faults.js';
import { KIB } from './load.js';
import type { BedNode, BedStore } from './store.js';

const ROUND_TRIP_MS = 200;
const WARM_UPS = 4;
const SAMPLES = 9;

/** The median time of a request, after some that open and warm the connections. */
async function medianMs(request: () => Promise<unknown>, clients = 1): Promise<number> {
  const times: number[] = [];
  const client = async (): Promise<void> => {
    for (let n = -WARM_UPS; n < SAMPLES; n++) {
      const startMs = performance.now();
      await request();
      if (n >= 0) times.push(performance.now() - startMs);
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  return times.sort((a, b) => a - b)[times.length >> 1] ?? Number.NaN;
}

function upload({ gateway }: BedNode, size: number): () => Promise<unknown> {
  const body = randomBytes(size);
  return () => gateway.put(`costs/${size}`, body);
}

/** Yields each request's round trips at the OM's leader and at a follower. */
export async function* roundTrips(store: BedStore): AsyncGenerator<[string, number, number]> {
  const { bed } = store;
  for (const host of bed.hosts) {
    shell('echo 0 > /proc/sys/net/ipv4/tcp_slow_start_after_idle', host);
    await bed.setLinks(host, { roundTripMs: ROUND_TRIP_MS });
  }
  const [leader, follower] = await store.leaderFirst();
  const requests: Record<string, (node: BedNode) => Promise<number>> = {
    HEAD: ({ gateway }) => medianMs(() => gateway.head('first')),
    'HEAD, 8 clients': ({ gateway }) => medianMs(() => gateway.head('first'), 8),
    ListObjectsV2: ({ gateway }) => medianMs(() => gateway.list('first')),
    'PUT of 1 KiB': (node) => medianMs(upload(node, KIB)),
    'PUT of 100 KiB': (node) => medianMs(upload(node, 100 * KIB)),
    'PUT of 1 MiB': (node) => medianMs(upload(node, 1024 * KIB)),
  };
  for (const [name, time] of Object.entries(requests)) {
    yield [name, (await time(leader)) / ROUND_TRIP_MS, (await time(follower)) / ROUND_TRIP_MS];
  }
  await recover(store);
}

type Times = Record<'PUT' | 'GET', number>;

/**
 * The median times of requests of 2 MiB while one node has 10 Mbit/s, and while it is dead. The
 * caller must end the faults.
 */
export async function pace(store: BedStore): Promise<{ slow: Times; dead: Times }> {
  const [victim, peer] = await store.leaderFirst();
  const body = randomBytes(2048 * KIB);
  // These are written before the fault, so that the faulty node has its share of them.
  const keys = Array.from({ length: 6 }, (_, n) => `pace/${n}`);
  for (const key of keys) await peer.gateway.put(key, body);
  let reads = 0;
  const get = () => peer.gateway.get(keys[reads++ % keys.length] as string);
  const put = upload(peer, body.length);
  const middleMs = async (request: () => Promise<unknown>): Promise<number> => {
    const medians = [await medianMs(request), await medianMs(request), await medianMs(request)];
    return medians.sort((a, b) => a - b)[1] ?? Number.NaN;
  };
  // Otherwise the first measurement would have colder code than the second.
  for (const endMs = performance.now() + 20_000; performance.now() < endMs; ) {
    await Promise.all([put(), get()]);
  }
  const settled = async (name: 'slow-link' | 'kill'): Promise<Times> => {
    await FAULTS[name].inject({ store, victim, peer });
    for (const endMs = performance.now() + 10_000; performance.now() < endMs; ) {
      await Promise.all([put(), get(), sleep(500)]);
    }
    return { PUT: await middleMs(put), GET: await middleMs(get) };
  };
  return { slow: await settled('slow-link'), dead: await settled('kill') };
}
