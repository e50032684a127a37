import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allBlocks, newBucket, refused, stillOm, written } from '../fixture.test-support.js';

/** A key, one that only a snapshot has, and three uploads with two parts, none and one. */
async function mixedBucket() {
  const om = await stillOm({ deletionGraceMs: 0, minPartBytes: 0 });
  const bucket = await newBucket(om);
  for (const key of ['a', 'gone']) await bucket.put(key);
  await om.call('createSnapshot', { ...bucket.ref, name: 'one' });
  await bucket.delete('gone');
  const upload = async (ref: typeof bucket.ref, key: string, partNumbers: number[]) => {
    const { uploadId } = await om.call('createMultipartUpload', { ...ref, key, owner: 'ann' });
    const send = async (partNumber: number) =>
      om.call('commitPart', { ...ref, key, uploadId, partNumber, data: await written(om, 10) });
    const parts = [];
    for (const partNumber of partNumbers) parts.push(await send(partNumber));
    return { ref: { ...ref, key, uploadId }, parts, send };
  };
  const first = await upload(bucket.ref, 'a', [1, 10_000]);
  await upload(bucket.ref, 'b', []);
  await upload(bucket.ref, '\u00fc', [3]);
  await upload((await newBucket(om)).ref, 'other', [1]);
  const list = async (limit: number) => {
    const all = [];
    for (let position = {}; ; ) {
      const { items, next } = await om.call('listKeyBlocks', { ...bucket.ref, limit, ...position });
      all.push(...items);
      if (next === undefined) return all;
      position = { after: next };
    }
  };
  return { om, bucket, first, list, [Symbol.asyncDispose]: () => om[Symbol.asyncDispose]() };
}

test('keys, snapshots and parts are each listed once, whatever the size of a page', async () => {
  await using mixed = await mixedBucket();
  for (const limit of [1, 2, 3, 100]) {
    assert.deepEqual(
      (await mixed.list(limit)).map(({ key, part }) => `${key} ${part?.partNumber ?? '-'}`),
      ['a -', '.snapshot/one/gone -', 'a 1', 'a 10000', '\u00fc 3'],
    );
  }
});

test('a lost part goes alone, and its upload completes once it is sent again', async () => {
  await using mixed = await mixedBucket();
  const { om, bucket, first } = mixed;
  const { blocks, ...name } = (await mixed.list(100))[2]!;
  const dismiss = async () =>
    (await om.call('dismissKey', { ...bucket.ref, ...name, block: blocks[0]! })).isDeleted;
  const used = async () => (await allBlocks(om)).filter(({ state }) => state === 'used').length;
  const [[keys, bytes = 0], usedBefore] = [await bucket.usage(), await used()];
  assert.deepEqual([await dismiss(), await dismiss()], [true, false]);
  assert.deepEqual([await bucket.usage(), await used()], [[keys, bytes - 10], usedBefore - 1]);
  assert.equal((await bucket.get('a')).size, 10);
  const complete = (parts: typeof first.parts) =>
    om.call('completeMultipartUpload', {
      ...first.ref,
      parts: parts.map(({ partNumber, etag }) => ({ partNumber, etag })),
    });
  await refused(complete(first.parts), 'InvalidPart');
  const again = await first.send(1);
  assert.equal(await dismiss(), false);
  assert.equal((await complete([again, first.parts[1]!])).size, 20);
  assert.deepEqual(await bucket.usage(), [1, 30]);
});
