/** Lease expiry in virtual time, which is exact even on a busy machine. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { caseCount } from '../../common/case-count.test-support.js';
import {
  type SimulatedClient,
  type SimulatedStore,
  withSimulatedStore,
} from './simulated.test-support.js';

const SEEDS = [1, 2, 3, 4, 5].slice(0, caseCount(1, 5));
/** A multiple of the leader's tick interval. */
const TTL_MS = 3_000;
/** Allows for messages in flight. */
const SLACK_MS = 100;

/** The holder of a lease and the leader of the group crash: `ended` comes on time, not before. */
async function assertOnTime(
  store: SimulatedStore,
  holder: SimulatedClient,
  isHeld: () => boolean,
  ended: Promise<unknown>,
): Promise<void> {
  const { cluster } = store;
  const endedAtMs = ended.then(() => store.nowMs);
  const lostAtMs = store.nowMs;
  store.crash(holder);
  cluster.leader?.kill();
  await cluster.world.loop.run(() => cluster.leader?.division?.isLeaderReady === true);
  const withoutLeaderMs = store.nowMs - lostAtMs;

  const livedMs = (await store.settle('the end of the lease', endedAtMs)) - lostAtMs;
  assert.equal(isHeld(), false, 'it ended before its time');
  const latestMs = TTL_MS + withoutLeaderMs + SLACK_MS;
  assert.ok(livedMs <= latestMs, `${livedMs} ms, ${withoutLeaderMs} without leader`);
}

test('a lease expires on time, and not early, although the leader crashed', async () => {
  for (const seed of SEEDS) {
    await withSimulatedStore(seed, { isQuiet: true }, async (store) => {
      const holder = store.client();
      const lease = await store.settle('a lease', holder.store.lease(TTL_MS));
      await store.settle('an item', holder.store.put('mine', '', { lease }));
      const change = store.client().store.watch('mine').next();
      await assertOnTime(store, holder, () => lease.isValid, change);
    });
  }
});

test('the next candidate is elected on time after the leader of an election crashed', async () => {
  for (const seed of SEEDS) {
    await withSimulatedStore(seed, { isQuiet: true }, async (store) => {
      const campaign = ({ store }: SimulatedClient) =>
        store.election('chair', { ttlMs: TTL_MS }).campaign('');
      const holder = store.client();
      const leadership = await store.settle('an election', campaign(holder));
      const next = campaign(store.client());
      await assertOnTime(store, holder, () => leadership.isHeld, next);
    });
  }
});
