/** Snapshots together with the other features of a bucket. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  localIds,
  newBucket,
  refused,
  START_MS,
  stillOm,
  written,
} from '../fixture.test-support.js';
import type { LocalOm } from '../local-om.test-support.js';

const DAY_MS = 86_400_000;

async function restore(om: LocalOm, ref: { volume: string; bucket: string }, name = 'one') {
  await om.call('restoreSnapshot', { ...ref, name });
  await om.maintain();
  const { restored, deleted, skipped } = (await om.call('getRestore', ref)).restore!;
  return [restored, deleted, skipped];
}

test('a link leads to the snapshots of its bucket, and can be deleted without them', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om);
  const link = { ...bucket.ref, bucket: 'link' };
  await om.call('createLink', { ...link, owner: 'ann', source: bucket.ref });
  await bucket.put('k');
  const { bucket: name } = await om.call('createSnapshot', { ...link, name: 'one' });
  assert.equal(name, bucket.ref.bucket);
  await bucket.delete('k');
  const key = '.snapshot/one/k';
  assert.equal((await om.call('getKey', { ...link, key, withBlocks: true })).size, 10);
  await om.call('restoreSnapshot', { ...link, name: 'one' });
  await om.call('deleteBucket', link);
  await om.maintain();
  assert.deepEqual(await bucket.keys(), ['k']);
});

test('a lifecycle rule frees nothing that a snapshot holds', async () => {
  await using om = await stillOm({ deletionGraceMs: 0 });
  const filter = { form: 'filter', prefix: '' } as const;
  const lifecycle = [{ id: 'all', isEnabled: true, filter, expiration: { days: 1 } }];
  const bucket = await newBucket(om, 'flat', { lifecycle });
  await bucket.put('k');
  await om.call('createSnapshot', { ...bucket.ref, name: 'one' });
  om.advance(3 * DAY_MS);
  await om.maintain();
  assert.deepEqual([await bucket.keys(), om.scm.deleted], [[], []]);
  assert.deepEqual(await restore(om, bucket.ref), [1, 0, 0]);
  await om.maintain();
  assert.deepEqual(await bucket.keys(), ['k']);
});

test('emptying the trash frees nothing that a snapshot holds', async () => {
  await using om = await stillOm({ deletionGraceMs: 0, trashIntervalMs: 1000 });
  const bucket = await newBucket(om, 'directories');
  const key = '.Trash/ann/Current/k';
  await bucket.put(key);
  const blocks = localIds((await bucket.get(key)).blocks);
  await om.call('createSnapshot', { ...bucket.ref, name: 'one' });
  for (let round = 0; round < 3; round++) {
    om.advance(1001);
    await om.maintain();
  }
  assert.deepEqual([await bucket.keys(), om.scm.deleted], [[], []]);
  assert.deepEqual(localIds((await bucket.get(`.snapshot/one/${key}`)).blocks), blocks);
  await om.call('deleteSnapshot', { ...bucket.ref, name: 'one' });
  await om.maintain();
  assert.deepEqual(localIds(om.scm.deleted), blocks);
});

test('a restore keeps locked versions, and locks its own by the default (O-74a)', async () => {
  await using om = await stillOm();
  const objectLock = { defaultRetention: { mode: 'COMPLIANCE', days: 1 } } as const;
  const bucket = await newBucket(om, 'flat', { versioning: 'enabled', objectLock });
  const { etag } = await bucket.put('a');
  await om.call('createSnapshot', { ...bucket.ref, name: 'one' });
  const later = { a: await bucket.put('a'), b: await bucket.put('b') };
  om.advance(1000);
  assert.deepEqual(await restore(om, bucket.ref), [1, 1, 0]);
  for (const [key, version] of Object.entries(later)) {
    assert.equal((await bucket.get(key, version.versionId)).etag, version.etag);
  }
  const now = await bucket.get('a');
  assert.deepEqual([now.etag, now.lock?.retention?.untilMs], [etag, START_MS + 1000 + DAY_MS]);
});

test('a restore brings back the parts of a key, and leaves an upload alone', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om);
  const target = { ...bucket.ref, key: 'k' };
  const upload = async (...lengths: number[]) => {
    const { uploadId } = await om.call('createMultipartUpload', { ...target, owner: 'ann' });
    const parts: { partNumber: number; etag: string }[] = [];
    for (const length of lengths) {
      const part = { partNumber: parts.length + 1, etag: `${length}`.repeat(32) };
      await om.call('commitPart', {
        ...target,
        uploadId,
        ...part,
        data: await written(om, length),
      });
      parts.push(part);
    }
    return () => om.call('completeMultipartUpload', { ...target, uploadId, parts });
  };
  await (await upload(1, 2))();
  const before = await bucket.get('k');
  await om.call('createSnapshot', { ...bucket.ref, name: 'one' });
  await bucket.delete('k');
  const complete = await upload(3, 4);
  await restore(om, bucket.ref);
  const { etag, parts, blocks } = await bucket.get('k');
  assert.deepEqual([etag, parts, blocks], [before.etag, before.parts, before.blocks]);
  assert.equal((await complete()).size, 7);
  const inside = { ...bucket.ref, key: '.snapshot/one/k', owner: 'ann' };
  await refused(om.call('createMultipartUpload', inside), 'ReadOnlySnapshot');
});

test('a quota counts only the present, and does not stop a restore', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om);
  for (const key of ['a', 'b']) await bucket.put(key);
  await om.call('createSnapshot', { ...bucket.ref, name: 'one' });
  for (const key of ['a', 'b']) await bucket.delete(key);
  await om.call('updateBucket', { ...bucket.ref, set: { quota: { bytes: 10 } } });
  await bucket.put('c');
  assert.deepEqual(await restore(om, bucket.ref), [2, 1, 0]);
  assert.deepEqual(await bucket.usage(), [2, 20]);
  await refused(bucket.put('c'), 'QuotaExceeded');
});

test('a lost key that only a snapshot has is named, and a repair leaves it', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om, 'directories');
  await bucket.put('d/e/k');
  await om.call('createSnapshot', { ...bucket.ref, name: 'one' });
  await bucket.delete('d', { recursive: true });
  await om.maintain();
  const { items } = await om.call('listKeyBlocks', { ...bucket.ref, limit: 9 });
  assert.deepEqual(
    items.map(({ key }) => key),
    ['.snapshot/one/d/e/k'],
  );
  const { key, versionId, blocks } = items[0]!;
  const result = await om.call('dismissKey', { ...bucket.ref, key, versionId, block: blocks[0]! });
  assert.deepEqual(result, { isDeleted: false, isLocked: true });
});
