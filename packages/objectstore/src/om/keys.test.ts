import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WriteView } from '../db/view.js';
import { newBucket, refused, START_MS, stillOm, written } from './fixture.test-support.js';

const owner = 'ann';
const checksum = { algorithm: 'CRC32', type: 'FULL_OBJECT', value: 'NhCmhg==' } as const;

test('a key is read as it was committed, and can be updated in place', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om);
  const data = await written(om, 3, 4);
  const attributes = { metadata: [['__proto__', '']], tags: [['a', 'b']], isPublic: true } as const;
  const result = await bucket.put('k', { data, etag: 'e', checksum, attributes });
  assert.deepEqual(result, {
    etag: 'e',
    size: 7,
    modifiedMs: START_MS,
    versionId: 'null',
    checksum,
  });
  const key = await bucket.get('k');
  const facts = { key: 'k', owner, createdMs: START_MS, objectId: key.objectId };
  assert.deepEqual(key, { ...result, ...attributes, ...facts, blocks: data.blocks });
  assert.deepEqual((await om.call('lookup', { ...bucket.ref, key: 'k' })).key, {
    ...key,
    blocks: [],
  });
  await om.call('updateKey', { ...bucket.ref, key: 'k', tags: [], isPublic: false, modifiedMs: 5 });
  const { tags: _tags, isPublic: _isPublic, ...rest } = key;
  assert.deepEqual(await bucket.get('k'), { ...rest, modifiedMs: 5 });
  await refused(bucket.get('other'), 'NoSuchKey');
  await refused(bucket.get('k', 'junk'), 'NoSuchVersion');
});

test('names and counts from the network are checked', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om);
  await bucket.put('é'.repeat(512));
  await refused(bucket.put(`${'é'.repeat(512)}a`), 'InvalidName');
  await refused(bucket.put(''), 'InvalidName');
  const data = await written(om, 1);
  for (const call of [
    () => bucket.put('\ud800'),
    () => bucket.put('k', { data: { ...data, size: 2 } }),
    () => bucket.put('k', { data: { size: 1, blocks: data.blocks } }),
    () => bucket.put('k', { data: { ...data, leaseId: 1 } }),
    () => bucket.put('k', { checksum: { ...checksum, algorithm: 'SHA1' } }),
    () => bucket.put('k', { attributes: { metadata: [['a', 'x'.repeat(32 * 1024)]] } }),
    () => om.call('listKeys', { ...bucket.ref, limit: 1025 }),
    () => om.call('listVersions', { ...bucket.ref, limit: 1, after: 'k', afterVersionId: 'x' }),
    () => om.call('openKey', { blockCount: 1.5 }),
    () => om.call('leaseBlocks', { count: 0 }),
    () => om.call('deleteKeys', { ...bucket.ref, keys: new Array(1001).fill({ key: 'k' }) }),
  ]) {
    await refused(call(), 'InvalidArgument');
  }
});

test('conditions are decided with the write', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om, 'flat', { versioning: 'enabled' });
  await refused(bucket.put('k', { conditions: { ifMatch: ['*'] } }), 'NoSuchKey');
  assert.deepEqual(await bucket.delete('k', { ifMatch: ['e'] }), { existed: false });
  const create = () => bucket.put('k', { etag: 'e', conditions: { ifNoneMatch: ['*'] } });
  const race = await Promise.allSettled([create(), create(), create()]);
  assert.equal(race.filter(({ status }) => status === 'fulfilled').length, 1);
  await refused(bucket.put('k', { conditions: { ifMatch: ['x'] } }), 'PreconditionFailed');
  await refused(bucket.put('k', { conditions: { ifNoneMatch: ['e'] } }), 'PreconditionFailed');
  await bucket.put('k', { etag: 'f', conditions: { ifMatch: ['x', 'e'], ifNoneMatch: ['x'] } });
  assert.equal((await bucket.delete('k', { ifMatch: ['e'] })).error?.reason, 'PreconditionFailed');
  assert.equal((await bucket.delete('k', { ifMatch: ['f'] })).isDeleteMarker, true);
  assert.equal((await bucket.delete('k', { ifMatch: [''] })).error?.reason, 'PreconditionFailed');
  assert.equal((await bucket.delete('k', { ifMatch: ['*'] })).error, undefined);
  await create();
});

test('a delete marker hides a key until it is removed', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om, 'flat', { versioning: 'enabled' });
  const first = await bucket.put('k');
  const { versionId = '' } = await bucket.delete('k');
  const details = { isDeleteMarker: true, versionId, modifiedMs: START_MS };
  assert.deepEqual((await refused(bucket.get('k'), 'NoSuchKey')).details, details);
  assert.deepEqual((await refused(bucket.get('k', versionId), 'NoSuchVersion')).details, details);
  assert.equal((await om.call('lookup', { ...bucket.ref, key: 'k' })).key?.isDeleteMarker, true);
  await om.call('updateKey', {
    ...bucket.ref,
    key: 'k',
    versionId: first.versionId,
    isPublic: true,
  });
  assert.deepEqual(await bucket.keys(), []);
  const removed = await bucket.delete('k', { versionId });
  assert.deepEqual(removed, { existed: true, versionId, isDeleteMarker: true });
  assert.equal((await bucket.get('k')).isPublic, true);
  assert.deepEqual(await bucket.delete('k', { versionId }), { existed: false });
  await refused(om.call('renameKey', { ...bucket.ref, key: 'k', to: 'l' }), 'NotSupported');
});

test('a copy shares blocks, and notices a changed source', async () => {
  await using om = await stillOm();
  const [from, to] = [await newBucket(om), await newBucket(om, 'directories')];
  await from.put('k', { checksum, attributes: { tags: [['a', 'b']] } });
  const source = await from.get('k');
  const copy = (more: object = {}) =>
    om.call('copyKey', {
      ...to.ref,
      key: 'd/c',
      source: { ...from.ref, key: 'k' },
      owner,
      ...more,
    });
  await copy({ sourceObjectId: source.objectId });
  assert.deepEqual({ ...(await to.get('d/c')), key: 'k', objectId: source.objectId }, source);
  await from.put('k');
  const error = await refused(copy({ sourceObjectId: source.objectId }), 'PreconditionFailed');
  assert.deepEqual(error.details, { sourceChanged: true });
  await refused(copy({ source: { ...to.ref, key: 'd' } }), 'NotAFile');
  await refused(copy({ source: { ...to.ref, key: 'x' } }), 'NoSuchKey');
  await copy({ attributes: { isPublic: true } });
  assert.equal((await to.get('d/c')).isPublic, true);
});

test('small keys are written and read without a cursor, in small rows', async (t) => {
  await using om = await stillOm();
  const bucket = await newBucket(om);
  const { leaseId, containerId, firstLocalId } = await om.call('leaseBlocks', { count: 2 });
  const scan = t.mock.method(Object.getPrototypeOf(WriteView.prototype), 'scan');
  const attributes = { headers: [['content-type', 'text/plain']], metadata: [], tags: [] } as const;
  for (const localId of [firstLocalId, firstLocalId + 1]) {
    const blocks = [{ containerId, localId, length: 4096, commitSequenceId: 123_456 }];
    const data = { size: 4096, leaseId, blocks };
    await bucket.put('photos/1.jpg', { data, etag: 'f'.repeat(32), checksum, attributes });
    await om.call('lookup', { ...bucket.ref, key: 'photos/1.jpg', withBlocks: true });
  }
  assert.equal(scan.mock.callCount(), 0);
  await om.database.flush();
  const records = om.database.records();
  const rows = (await records.next(100)).filter(([key]) => /^[kb]\//.test(key));
  await records.close();
  const bytes = rows
    .filter(([, row]) => !row.endsWith('"freed"'))
    .flat()
    .join('').length;
  assert.ok(bytes > 100 && bytes < 320, `${bytes} bytes`);
});
