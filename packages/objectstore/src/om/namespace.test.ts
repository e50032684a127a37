import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RELEASE_LEVEL } from '../db/levels.js';
import { newBucket, refused, START_MS, stillOm, written } from './fixture.test-support.js';

const owner = 'ann';

test('volumes are created, listed with the S3 volume, and deleted when empty', async () => {
  await using om = await stillOm();
  for (const volume of ['zoo', 'art']) await om.call('createVolume', { volume, owner });
  await refused(om.call('createVolume', { volume: 'zoo', owner }), 'VolumeExists');
  await refused(om.call('createVolume', { volume: 's3v', owner }), 'VolumeExists');
  const list = async (args: object) => {
    const { items, isTruncated } = await om.call('listVolumes', { limit: 9, ...args });
    return [items.map(({ name }) => name).join(), isTruncated];
  };
  assert.deepEqual(await list({}), ['art,s3v,zoo', false]);
  assert.deepEqual(await list({ limit: 2 }), ['art,s3v', true]);
  assert.deepEqual(await list({ after: 's3v' }), ['zoo', false]);
  assert.deepEqual(await list({ owner }), ['art,zoo', false]);
  assert.deepEqual(await list({ prefix: 's' }), ['s3v', false]);

  const ref = { volume: 'zoo', bucket: 'cats' };
  await om.call('createBucket', { ...ref, owner, layout: 'flat' });
  await refused(om.call('deleteVolume', ref), 'VolumeNotEmpty');
  await om.call('deleteBucket', ref);
  await om.call('deleteVolume', ref);
  await refused(om.call('getVolume', ref), 'NoSuchVolume');
  await refused(om.call('getBucket', ref), 'NoSuchVolume');
  await refused(om.call('deleteVolume', { volume: 's3v' }), 'NotSupported');
});

test('names of volumes and buckets follow the rules of S3', async () => {
  await using om = await stillOm();
  const create = (bucket: string) =>
    om.call('createBucket', { volume: 's3v', bucket, owner, layout: 'flat' });
  for (const name of [
    'ab',
    'x'.repeat(64),
    'Abc',
    'a_b',
    '-ab',
    'a..b',
    'a.-b',
    '10.0.0.1',
    'abc\n',
  ]) {
    await refused(create(name), 'InvalidName');
    await refused(om.call('createVolume', { volume: name, owner }), 'InvalidName');
  }
  for (const name of ['abc', 'x'.repeat(63), 'a.b-c', '1.2.3']) await create(name);
  const page = await om.call('listBuckets', { volume: 's3v', after: '1.2.3', limit: 2 });
  assert.deepEqual(
    [page.items.map(({ name }) => name), page.isTruncated],
    [['a.b-c', 'abc'], true],
  );
  assert.deepEqual(
    (await om.call('listBuckets', { volume: 's3v', owner: 'bo', limit: 9 })).items,
    [],
  );
});

test('a bucket is deleted only when empty, and its successor has another id', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om, 'flat', { versioning: 'enabled' });
  const create = () => om.call('createBucket', { ...bucket.ref, owner: 'bo', layout: 'flat' });
  assert.deepEqual((await refused(create(), 'BucketExists')).details, { owner });
  const { id: bucketId } = await om.call('getBucket', bucket.ref);
  const { versionId } = await bucket.put('k');
  await refused(om.call('deleteBucket', bucket.ref), 'BucketNotEmpty');
  const marker = await bucket.delete('k');
  await bucket.delete('k', { versionId });
  await refused(om.call('deleteBucket', bucket.ref), 'BucketNotEmpty');
  await bucket.delete('k', { versionId: marker.versionId ?? '' });
  await om.call('deleteBucket', bucket.ref);
  await create();
  await refused(bucket.put('k', { bucketId }), 'NoSuchBucket');
});

test('settings of a bucket are set and unset, except for versioning', async () => {
  await using om = await stillOm();
  const { ref } = await newBucket(om, 'flat', { isPublic: true });
  await om.call('updateBucket', { ...ref, set: { versioning: 'enabled' }, unset: ['isPublic'] });
  const { versioning, isPublic } = await om.call('getBucket', ref);
  assert.deepEqual([versioning, isPublic], ['enabled', undefined]);
  await refused(om.call('updateBucket', { ...ref, unset: ['versioning'] }), 'InvalidArgument');
  await refused(om.call('updateBucket', { ...ref, unset: ['id' as 'tags'] }), 'InvalidArgument');
  await refused(newBucket(om, 'directories', { versioning: 'enabled' }), 'NotSupported');
});

test('quotas refuse growth, and allow a write that does not grow', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om, 'flat', { quota: { bytes: 25, keys: 2 } });
  await bucket.put('a');
  await refused(bucket.put('b', { data: await written(om, 16) }), 'QuotaExceeded');
  await bucket.put('b', { data: await written(om, 15) });
  await refused(bucket.put('c', { data: { size: 0, blocks: [] } }), 'QuotaExceeded');
  await om.call('updateBucket', { ...bucket.ref, set: { quota: { bytes: 1, keys: 1 } } });
  await bucket.put('b');
  assert.deepEqual(await bucket.usage(), [2, 20]);
  await om.call('updateBucket', { ...bucket.ref, set: { quota: { keys: 2 } } });
  await refused(bucket.put('c'), 'QuotaExceeded');

  await om.call('createVolume', { volume: 'small', owner, quota: { bytes: 15 } });
  for (const name of ['one', 'two']) {
    await om.call('createBucket', { volume: 'small', bucket: name, owner, layout: 'flat' });
  }
  await bucket.put('a', { volume: 'small', bucket: 'one' });
  await refused(bucket.put('a', { volume: 'small', bucket: 'two' }), 'QuotaExceeded');
});

test('access keys are created once, listed without secrets, and revoked at once', async () => {
  await using om = await stillOm();
  const key = { id: 'AK1', secret: 'hush', user: owner };
  const create = (id: string, ifNone = false) =>
    om.call('createAccessKey', { key: { ...key, id }, ifNone });
  assert.deepEqual(await create('AK1', true), { isCreated: true });
  await refused(create('AK1'), 'AccessKeyExists');
  await refused(create('a,b'), 'InvalidArgument');
  const { items } = await om.call('listAccessKeys', { limit: 9 });
  assert.deepEqual(items, [{ id: 'AK1', user: owner, createdMs: START_MS }]);
  const lookup = () => om.call('lookup', { volume: 's3v', accessKeyId: 'AK1', bucket: 'none' });
  assert.deepEqual(await lookup(), {
    accessKey: { ...key, createdMs: START_MS, serial: 1 },
    level: RELEASE_LEVEL,
  });
  const bucket = await newBucket(om);
  await bucket.put('k', { accessKeyId: 'AK1' });
  await om.call('revokeAccessKey', key);
  await refused(bucket.put('k', { accessKeyId: 'AK1' }), 'NoSuchAccessKey');
  await refused(om.call('revokeAccessKey', key), 'NoSuchAccessKey');
  assert.deepEqual(await lookup(), { level: RELEASE_LEVEL });
  assert.deepEqual(await create('AK2', true), { isCreated: false });
});
