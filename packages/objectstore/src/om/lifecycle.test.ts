import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DAY_MS, expirationOf } from '../model/lifecycle.js';
import type { LifecycleRule } from '../model/namespace.js';
import { newBucket, START_MS, stillOm, written } from './fixture.test-support.js';

const rule = (more: Partial<LifecycleRule>, filter: object = {}): LifecycleRule => ({
  id: 'rule',
  isEnabled: true,
  filter: { form: 'and', ...filter },
  ...more,
});

test('the earliest matching rule decides, rounded up to midnight', () => {
  const key = { key: 'logs/a', size: 10, modifiedMs: START_MS, tags: [['t', 'v']] } as const;
  const after = (days: number, filter?: object) =>
    rule({ id: `${days}`, expiration: { days } }, filter);
  const rules = [
    after(9),
    after(3, { prefix: 'logs/', tags: [['t', 'v']], sizeGreaterThan: 9, sizeLessThan: 11 }),
    after(1, { prefix: 'x' }),
    after(1, { tags: [['t', 'other']] }),
    after(1, { sizeGreaterThan: 10 }),
    after(1, { sizeLessThan: 10 }),
    { ...after(1), isEnabled: false },
  ];
  assert.deepEqual(expirationOf(rules, key), { dueMs: Date.UTC(2030, 0, 5), ruleId: '3' });
  assert.equal(expirationOf([rule({ expiration: { dateMs: DAY_MS } })], key)?.dueMs, DAY_MS);
  assert.equal(expirationOf(undefined, key), undefined);
});

test('the sweep expires keys and uploads when they are due, in both layouts', async () => {
  await using om = await stillOm({ dayMs: 1000, maintenanceStepRows: 2 });
  const lifecycle = [rule({ expiration: { days: 2 }, abortUploadsAfterDays: 2 }, { prefix: 'x/' })];
  for (const layout of ['flat', 'directories'] as const) {
    const bucket = await newBucket(om, layout, { lifecycle });
    const keys = ['keep', 'x/1', 'x/2', 'x/d/3', 'y'];
    for (const key of keys) {
      await bucket.put(key);
      await om.call('createMultipartUpload', { ...bucket.ref, key, owner: 'ann' });
    }
    om.advance(1999);
    await om.maintain();
    assert.deepEqual(await bucket.keys(), keys);
    om.advance(1);
    await om.maintain();
    assert.deepEqual(await bucket.keys(), ['keep', 'y']);
    const { items } = await om.call('listMultipartUploads', { ...bucket.ref, limit: 9 });
    assert.deepEqual(
      items.map(({ key }) => key),
      ['keep', 'y'],
    );
  }
});

test('a rule without days keeps only its number of noncurrent versions', async () => {
  await using om = await stillOm({ dayMs: 1000 });
  const bucket = await newBucket(om, 'flat', { versioning: 'enabled' });
  const set = (noncurrentExpiration: { days: number; newerVersions?: number }) =>
    om.call('updateBucket', {
      ...bucket.ref,
      set: { lifecycle: [rule({ noncurrentExpiration })] },
    });
  await assert.rejects(set({ days: 0 }), { reason: 'InvalidArgument' });
  await set({ days: 0, newerVersions: 2 });
  for (const etag of ['1', '2', '3', '4']) await bucket.put('k', { etag });
  om.advance(999);
  await om.maintain();
  assert.equal((await bucket.versions()).map(({ etag }) => etag).join(), '4,3,2');
});

test('noncurrent versions expire from when they were superseded, and then the marker', async () => {
  await using om = await stillOm({ dayMs: 1000, maintenanceStepRows: 2 });
  const bucket = await newBucket(om, 'flat', { versioning: 'enabled' });
  const sweep = async (ms: number, more: Partial<LifecycleRule>) => {
    await om.call('updateBucket', { ...bucket.ref, set: { lifecycle: [rule(more)] } });
    om.advance(ms);
    await om.maintain();
    return (await bucket.versions()).map(({ etag }) => etag || 'marker').join();
  };
  await bucket.put('k', { etag: '1' });
  om.advance(9000);
  for (const etag of ['2', '3', '4']) await bucket.put('k', { etag });
  assert.equal(await sweep(0, { noncurrentExpiration: { days: 1 } }), '4,3,2,1');
  assert.equal(await sweep(1000, { noncurrentExpiration: { days: 1, newerVersions: 2 } }), '4,3,2');
  assert.equal(await sweep(0, { expiration: { days: 1 } }), 'marker,4,3,2');
  assert.equal(await sweep(5000, { expiration: { days: 1 } }), 'marker,4,3,2');
  assert.equal(await sweep(0, { noncurrentExpiration: { days: 1 } }), 'marker');
  assert.equal(await sweep(0, { expiration: { expiredDeleteMarker: true } }), '');
});

test('an expiry skips what changed since the sweep examined it', async () => {
  await using om = await stillOm();
  const due = rule({ expiration: { dateMs: 0 }, noncurrentExpiration: { days: 1 } });
  const bucket = await newBucket(om, 'flat', { versioning: 'enabled', lifecycle: [due] });
  await bucket.put('k');
  const { objectId: id } = await bucket.get('k');
  const expire = async (more: object = {}) => {
    const args = { ...bucket.ref, dayMs: 1, versions: [{ key: 'k', id, ...more }], uploads: [] };
    return (await om.call('applyLifecycle', args)).versions;
  };
  const { versionId } = await bucket.put('k');
  assert.equal(await expire(), 0, 'overwritten');
  await bucket.delete('k', { versionId });
  assert.equal(await expire({ noncurrency: { sinceMs: 0, newerVersions: 0 } }), 0, 'restored');
  await om.call('updateBucket', { ...bucket.ref, unset: ['lifecycle'] });
  assert.equal(await expire(), 0, 'rule removed');
  await om.call('updateBucket', { ...bucket.ref, set: { lifecycle: [due] } });
  assert.equal(await expire(), 1);
});

test('an upload ends long after its last part, unless a rule names it (O-145)', async () => {
  await using om = await stillOm({ abandonedUploadMs: 1000, maintenanceStepRows: 2 });
  const lifecycle = [rule({ abortUploadsAfterDays: 7 }, { prefix: 'ruled' })];
  for (const settings of [{ lifecycle }, {}]) {
    const { ref } = await newBucket(om, 'flat', settings);
    const list = async () => (await om.call('listMultipartUploads', { ...ref, limit: 9 })).items;
    const keysAfter = async (ms: number) => {
      om.advance(ms);
      await om.maintain();
      return (await list()).map(({ key }) => key).join();
    };
    for (const key of ['a', 'b', 'busy', 'c', 'ruled']) {
      await om.call('createMultipartUpload', { ...ref, key, owner: 'ann' });
    }
    assert.equal(await keysAfter(999), 'a,b,busy,c,ruled');
    const busy = { key: 'busy', uploadId: (await list())[2]!.uploadId };
    await om.call('commitPart', { ...ref, ...busy, partNumber: 1, data: await written(om, 5) });
    const ruled = settings.lifecycle ? ['ruled'] : [];
    assert.equal(await keysAfter(1), ['busy', ...ruled].join());
    // A sweep may have read the upload just before that part.
    const sweep = { ...ref, dayMs: DAY_MS, abandonedMs: 1000, versions: [], uploads: [busy] };
    assert.equal((await om.call('applyLifecycle', sweep)).uploads, 0);
    assert.equal(await keysAfter(999), ruled.join());
  }
  assert.equal((await om.call('getStatistics', {})).usedBytes, 0);
});
