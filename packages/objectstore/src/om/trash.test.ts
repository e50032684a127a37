import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newBucket, START_MS, stillOm } from './fixture.test-support.js';
import { localOm } from './local-om.test-support.js';

const HOUR_MS = 3_600_000;
const SETTINGS = {
  trashIntervalMs: 6 * HOUR_MS,
  trashCheckpointMs: HOUR_MS,
  maintenanceStepRows: 3,
};

test('Current becomes a checkpoint, which goes with its blocks after the interval', async () => {
  await using om = await stillOm({ ...SETTINGS, deletionGraceMs: 0 });
  const tree = await newBucket(om, 'directories');
  const others = ['.Trash/ann/200101000001', '.Trash/ann/notes/a', 'd/.Trash/ann/Current/a'];
  for (const key of ['.Trash/ann/Current/d/a', '.Trash/bob/Current/b', ...others])
    await tree.put(key);
  const after = async (ms: number) => {
    om.advance(ms);
    await om.maintain();
    return (await tree.keys()).filter((key) => !others.includes(key));
  };
  assert.deepEqual(await after(HOUR_MS - 1), ['.Trash/ann/Current/d/a', '.Trash/bob/Current/b']);
  const checkpoints = ['.Trash/ann/300101130000/d/a', '.Trash/bob/300101130000/b'];
  assert.deepEqual(await after(1), checkpoints);
  assert.deepEqual(await after(6 * HOUR_MS - 1), checkpoints);
  assert.equal(om.scm.deleted.length, 0);
  assert.deepEqual(await after(1), []);
  assert.deepEqual(await tree.keys(), others);
  assert.deepEqual([om.scm.deleted.length, await tree.usage()], [2, [3, 30]]);
});

test("a client's checkpoint ages from when the OM sees it, whatever its name says", async () => {
  await using om = await stillOm(SETTINGS);
  const tree = await newBucket(om, 'directories');
  const [taken, old] = ['.Trash/ann/300101130000', '.Trash/ann/200101000000'];
  for (const key of [`${taken}/a`, `${old}/b`, '.Trash/ann/Current/c']) await tree.put(key);
  om.advance(HOUR_MS);
  await om.maintain();
  assert.deepEqual(await tree.keys(), [`${old}/b`, `${taken}-1/c`, `${taken}/a`]);
  await om.call('renameKey', { ...tree.ref, key: old, to: 'restored' });
  om.advance(6 * HOUR_MS);
  await om.call('renameKey', { ...tree.ref, key: 'restored', to: old });
  await om.maintain();
  assert.deepEqual(await tree.keys(), [`${old}/b`]);
});

test('the trash is left alone by default, and in a flat bucket with object lock', async () => {
  await using off = await stillOm();
  await using on = await stillOm(SETTINGS);
  const locked = { versioning: 'enabled', objectLock: {} } as const;
  const buckets = [await newBucket(off, 'directories'), await newBucket(on, 'flat', locked)];
  const keys = ['.Trash/ann/200101000000/a', '.Trash/ann/Current/a'];
  for (const key of keys) {
    await buckets[0]!.put(key);
    await buckets[1]!.put(key, { lock: { hasLegalHold: true } });
  }
  for (const om of [off, on, off, on, off, on]) {
    om.advance(1000 * HOUR_MS);
    await om.maintain();
  }
  for (const bucket of buckets) assert.deepEqual(await bucket.keys(), keys);
});

test('an entry that is logged in a freeze, or by a doubted clock, deletes nothing', async () => {
  let isInDoubt = false;
  await using om = await localOm({
    settings: SETTINGS,
    now: () => START_MS,
    isTimeInDoubt: () => isInDoubt,
  });
  const tree = await newBucket(om, 'directories');
  await tree.put('.Trash/ann/200101000000/a');
  await om.maintain();
  om.advance(6 * HOUR_MS);
  const due = { user: 'ann', names: ['200101000000'], intervalMs: 1, checkpointMs: 1 };
  const empty = async () => (await om.call('emptyTrash', { ...tree.ref, ...due })).deleted;
  await om.call('setFrozen', { isFrozen: true });
  assert.equal(await empty(), 0);
  await om.call('setFrozen', { isFrozen: false });
  isInDoubt = true;
  assert.equal(await empty(), 0);
  isInDoubt = false;
  assert.deepEqual([await tree.usage(), await empty(), await tree.keys()], [[1, 10], 1, []]);
});
