/** A wrong wall clock makes no key expire early. */
import assert from 'node:assert/strict';
import type { LifecycleRule } from '#src/index.js';
import { DAY_MS } from '#src/model/lifecycle.js';
import { S3_VOLUME } from '#src/model/namespace.js';
import { BUCKET } from './objects.js';
import { scripted } from './scripted.js';

/** Keys expire after a week, and those that begin with `due` at once. */
const RULES: readonly LifecycleRule[] = [
  { id: 'all', isEnabled: true, filter: { form: 'filter', prefix: '' }, expiration: { days: 7 } },
  {
    id: 'due',
    isEnabled: true,
    filter: { form: 'filter', prefix: 'due' },
    expiration: { dateMs: DAY_MS },
  },
];

scripted(
  'a leader whose clock is a month ahead expires nothing early, and is named',
  { nodes: 3, options: { om: { settings: { dayMs: DAY_MS } } } },
  async (cluster) => {
    await cluster.startAll();
    const { objects, client } = cluster;
    await objects.fill('key');
    const set = { lifecycle: RULES };
    await client.cluster.om.call('updateBucket', { volume: S3_VOLUME, bucket: BUCKET, set });
    const { leaderId } = (await cluster.status()).om!;
    const leader = cluster.nodes.find(({ running }) => running.id === leaderId)!;
    leader.machine.process!.wallShiftMs = 30 * DAY_MS;
    await cluster.untilFinding(new RegExp(`^The clock of ${leader.address} is .* ahead`));
    // A sweep that has reached this key has had the chance to expire the others.
    for (const key of ['due-1', 'due-2']) {
      const { modifiedMs } = await cluster.store.put(BUCKET, key, 'bytes');
      assert.ok(Math.abs(modifiedMs - client.process.clock.wallTimeMs()) < DAY_MS);
      await cluster.until(
        `the expiry of ${key}`,
        async () => !(await objects.list()).includes(key),
      );
    }
    await objects.verify();
  },
);
