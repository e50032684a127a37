import assert from 'node:assert/strict';
import { test } from 'node:test';
import { siteText } from '../../client/status/site-findings.js';
import { bytesOf, clientOf } from '../../minio/test/content.test-support.js';
import type { EmbeddedStore } from '../../node/embedded.js';
import { untilHealthy } from '../../node/test/cluster.test-support.js';
import { KEY, MIB, objectsIn, sites } from './stores.test-support.js';

const transfer = { blockBytes: 65_536 };
const sizeOf = (name: string) => bytesOf(3 * 65_536, name);

test('a left-out bucket arrives empty, and copies of its objects arrive whole', async () => {
  await using world = sites();
  const source = await world.start('source', { buckets: ['cache', 'data'], transfer });
  const { client } = source;
  const { site } = client.admin;
  const s3 = clientOf(source.endpoint);
  const copy = (Key: string, from: string, Bucket: string) =>
    s3.copyObject({ Bucket, Key, CopySource: `${from}/${Key}` });
  await client.updateBucket('cache', { set: { versioning: 'enabled' } });
  for (const key of ['early', 'late', 'only', 'only']) await client.put('cache', key, sizeOf(key));
  await copy('early', 'cache', 'data');
  await client.snapshots.create('cache', { name: 'before' });
  await (await client.createMultipartUpload('cache', 'open')).putPart(1, bytesOf(MIB, 'part'));
  await site.set({ ...world.access, everyMs: 86_400_000, except: ['cache'] });
  const status = await site.sync();
  assert.match(siteText(status), /everything up to .*\. It leaves out the bucket cache$/);
  assert.ok(status.movedBytes < 4 * 65_536, `${status.movedBytes} bytes`);

  await copy('late', 'cache', 'data');
  await client.put('data', 'gone', sizeOf('gone'));
  await site.sync();
  await copy('gone', 'data', 'cache');
  await client.delete('data', 'gone');
  await client.put('cache', 'tiny', 'inline');
  await client.put('cache', 'only', sizeOf('again'));
  s3.destroy();
  const { movedBytes } = await site.sync();
  assert.ok(movedBytes < 10 * 65_536, `${movedBytes} bytes`);

  const restored = await world.start('restored');
  await restored.client.admin.site.follow(world.access);
  assert.deepEqual((await restored.client.admin.site.promote({ detaches: true })).except, [
    'cache',
  ]);
  const usage = (await restored.client.listBuckets()).map((one) => [one.name, one.keyCount]);
  assert.deepEqual(usage, [
    ['cache', 0],
    ['data', 2],
  ]);
  assert.deepEqual(await restored.client.snapshots.list('cache'), []);
  for (const key of ['early', 'late']) {
    assert.deepEqual(await restored.client.getBytes('data', key), sizeOf(key));
    await restored.client.delete('data', key);
  }
  await restored.client.deleteBucket('cache');
  const { items } = await restored.client.admin.cluster.om.call('listBlocks', { limit: 100 });
  assert.deepEqual(
    items.filter(({ state }) => state === 'used'),
    [],
  );
  await untilHealthy(restored.client, 1);
});

test('a store does not give up a left-out bucket by following, and can add it again', async () => {
  await using world = sites();
  const { client } = await world.start('source', { buckets: ['cache'] });
  const { site } = client.admin;
  await client.put('cache', 'only', 'here');
  await client.createBucket('tree', { layout: 'directories' });
  const set = (except?: string[]) => site.set({ ...world.access, everyMs: 86_400_000, except });
  await assert.rejects(set(['cahce']), /no bucket cahce to leave out/);
  await assert.rejects(set(['tree']), /Only a flat bucket/);
  assert.deepEqual(world.files(), []);
  await set(['/s3v/cache', 'cache']);
  assert.deepEqual((await set()).settings.except, ['cache']);
  await site.sync({ handsOver: true });
  const follow = () => site.follow({ ...world.access, discards: true });
  await assert.rejects(follow(), /leaves out the bucket cache, so its content would be lost/);
  const { completeMs, settings } = await set([]);
  assert.deepEqual([completeMs, settings.except], [undefined, undefined]);
  await site.sync();
  assert.equal(`${(await objectsIn(world.access, 'cache'))['only']}`, 'here');
  await follow();
  assert.equal(`${await client.getBytes('cache', 'only')}`, 'here');
});

test("two stores keep each other's copies, also in a bucket that is created anew", async () => {
  await using world = sites();
  const options = { buckets: ['vault', 'data'] };
  const [one, two] = [await world.start('one', options), await world.start('two', options)];
  const at = ({ endpoint, config: { credentials } }: EmbeddedStore) => ({
    url: `${endpoint}/vault/copy`,
    key: KEY,
    credentials: { id: credentials.accessKeyId, secret: credentials.secretAccessKey },
  });
  await one.client.admin.site.set({ ...at(two), except: ['vault'] });
  await one.client.admin.site.sync();
  await one.client.deleteBucket('vault');
  await one.client.admin.site.sync();
  await one.client.createBucket('vault');
  await two.client.admin.site.set({ ...at(one), except: ['vault'] });
  for (const { client } of [two, one, two, one]) {
    await client.put('data', 'key', 'value');
    assert.equal((await client.admin.site.sync()).failure, undefined);
  }
  assert.deepEqual(await objectsIn(at(two), 'vault'), {});
  assert.equal(`${(await objectsIn(at(one), 'data'))['key']}`, 'value');
});

test('neither a bucket that is created anew nor an aborted upload leaves the site', async () => {
  await using world = sites();
  const om = { settings: { maintenanceIntervalMs: 3_600_000 } };
  const { client } = await world.start('source', { buckets: ['cache'], om });
  const { site } = client.admin;
  await site.set({ ...world.access, everyMs: 86_400_000, except: ['cache'] });
  await site.sync();
  const bases = () => world.files('points/').filter((name) => /\/\d+-0+-/.test(name));
  const before = bases();
  await client.deleteBucket('cache');
  await client.createBucket('cache');
  const upload = await client.createMultipartUpload('cache', 'open');
  // An abort leaves the parts beyond the first 100 to the collection of garbage.
  await Promise.all(Array.from({ length: 100 }, (_, n) => upload.putPart(n + 1, 'x')));
  await upload.putPart(9999, bytesOf(MIB, 'part'));
  await upload.abort();
  const { movedBytes } = await site.sync();
  assert.ok(movedBytes < 65_536, `${movedBytes} bytes`);
  assert.deepEqual([bases(), before.length], [before, 1]);
});
