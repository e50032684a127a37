import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CURRENT } from '../rpc/api/om-api.js';
import { newBucket, refused, stillOm, written } from './fixture.test-support.js';
import type { LocalOm } from './local-om.test-support.js';
import { MAX_LINKS_IN_CHAIN } from './state/limits.js';

const named = (bucket: string, volume = 's3v') => ({ volume, bucket });
const link = (om: LocalOm, name: string, source: { volume: string; bucket: string }) =>
  om.call('createLink', { ...named(name), source, owner: 'linker' });

test('keys are reached through a chain of links, which shows the real bucket', async () => {
  await using om = await stillOm();
  await om.call('createVolume', { volume: 'vol', owner: 'ann' });
  const real = named('data', 'vol');
  const settings = { quota: { keys: 1 } };
  const { id } = await om.call('createBucket', { ...real, owner: 'ann', layout: 'flat', settings });
  await link(om, 'near', real);
  await link(om, 'far', named('near'));
  const put = async (key: string) =>
    om.call('commitKey', { ...named('far'), key, owner: 'bob', data: await written(om, 10) });
  await put('k');
  await refused(put('second'), 'QuotaExceeded');
  assert.equal((await om.call('getKey', { ...real, key: 'k', withBlocks: false })).size, 10);
  const { bucket, key } = await om.call('lookup', { ...named('far'), key: 'k', ...CURRENT });
  assert.deepEqual(
    [bucket?.name, bucket?.id, bucket?.owner, bucket?.layout, bucket?.usedBytes, key?.size],
    ['far', id, 'ann', 'flat', 10, 10],
  );
  assert.deepEqual(bucket?.link, { source: named('near'), real, s3Name: 'near' });
  const owned = await om.call('listBuckets', { volume: 's3v', owner: 'ann', limit: 9 });
  assert.deepEqual(
    owned.items.map(({ name }) => name),
    ['far', 'near'],
  );
  await refused(om.call('lookup', named('far')), 'NotSupported');

  await om.call('deleteBucket', { ...named('near'), bucketId: id });
  assert.equal((await om.call('getBucket', real)).keyCount, 1);
  assert.deepEqual((await om.call('getBucket', named('far'))).link, { source: named('near') });
  assert.match((await refused(put('k'), 'NoSuchBucket')).message, /leads to \/s3v\/near/);
  assert.equal((await om.call('lookup', { ...named('far'), ...CURRENT })).bucket, undefined);
  const { buckets, keys, usedBytes } = await om.call('getStatistics', {});
  assert.deepEqual([buckets, keys, usedBytes], [2, 1, 10]);
});

test('a call that was authorized for one bucket reaches no other by a new link', async () => {
  await using om = await stillOm();
  const [first, second] = [await newBucket(om), await newBucket(om)];
  await link(om, 'link', first.ref);
  const { bucket, revision = 0 } = await om.call('lookup', { ...named('link'), ...CURRENT });
  await om.call('deleteBucket', named('link'));
  await link(om, 'link', second.ref);
  const stale = { ...named('link'), bucketId: bucket!.id };
  await refused(om.call('deleteKeys', { ...stale, keys: [] }), 'NoSuchBucket');
  await refused(om.call('deleteBucket', stale), 'NoSuchBucket');
  await refused(second.put('k', { ifRevision: revision + 1 }), 'PreconditionFailed');
});

test('a loop and a long chain are refused, and their links can be listed and deleted', async () => {
  await using om = await stillOm();
  await link(om, 'ping', named('pong'));
  await link(om, 'pong', named('ping'));
  await refused(om.call('getBucket', named('ping')), 'LinkLoop');
  await refused(om.call('listKeys', { ...named('ping'), limit: 1 }), 'LinkLoop');
  assert.equal((await om.call('listBuckets', { volume: 's3v', limit: 9 })).items.length, 2);
  await om.call('deleteBucket', named('pong'));

  const { ref } = await newBucket(om);
  for (let n = 1; n <= MAX_LINKS_IN_CHAIN; n++) {
    await link(om, `link${n}`, n === 1 ? ref : named(`link${n - 1}`));
  }
  const last = named(`link${MAX_LINKS_IN_CHAIN}`);
  assert.deepEqual((await om.call('getBucket', last)).link?.real, ref);
  await refused(link(om, 'beyond', last), 'LimitExceeded');
  // The chain can also grow at its far end.
  await om.call('deleteBucket', ref);
  await link(om, ref.bucket, named('none'));
  await refused(om.call('listKeys', { ...last, limit: 1 }), 'LimitExceeded');
});

test('a link takes a name and a place in the quota, and has no owner or policy', async () => {
  await using om = await stillOm();
  const { ref } = await newBucket(om);
  await refused(link(om, ref.bucket, ref), 'BucketExists');
  await refused(link(om, 'link', named('NO')), 'InvalidName');
  await link(om, 'link', ref);
  await om.call('updateVolume', { volume: 's3v', quota: { keys: 2 } });
  await refused(link(om, 'third', ref), 'QuotaExceeded');
  await refused(om.call('setBucketOwner', { ...named('link'), owner: 'bob' }), 'NotSupported');
  const Statement = {
    Effect: 'Deny',
    Principal: '*',
    Action: 's3:*',
    Resource: 'arn:aws:s3:::link',
  };
  const policy = JSON.stringify({ Version: '2012-10-17', Statement });
  await refused(om.call('updateBucket', { ...named('link'), set: { policy } }), 'NotSupported');
  await om.call('updateBucket', { ...named('link'), set: { tags: [['a', 'b']] } });
  assert.deepEqual((await om.call('getBucket', ref)).tags, [['a', 'b']]);
});
