import assert from 'node:assert/strict';
import { test } from 'node:test';
import { textKey } from '../../db/keys.js';
import { S3_VOLUME } from '../../model/namespace.js';
import {
  addUsage,
  bucketInfo,
  changeBucket,
  countBuckets,
  requireBucket,
  requireCaller,
  requireRevision,
  revisionOf,
  S3_VOLUME_INFO,
  withinQuota,
} from './buckets.js';
import { MemoryRows, numbers } from './memory-rows.test-support.js';
import { ACCESS_KEYS, type Bucket, USAGE, VOLUMES } from './tables.js';

const refOf = (bucket: string) => ({ volume: S3_VOLUME, bucket });

const add = (rows: MemoryRows, bucket: Bucket, bytes: number, keys: number): Promise<void> =>
  withinQuota(rows, bucket, () => addUsage(rows, bucket, { bytes, keys }));

test('a quota can be used up, and above it only a change that adds is refused', async () => {
  const rows = new MemoryRows();
  const bucket = rows.newBucket({ quota: { bytes: 10, keys: 2 } });
  await add(rows, bucket, 10, 2);
  await assert.rejects(() => add(rows, bucket, 1, 0), /quota of 10 bytes of the bucket photos/);
  await assert.rejects(() => add(rows, bucket, 0, 1), /quota of 2 keys of the bucket photos/);
  await add(rows, bucket, -11, 0);
  assert.deepEqual(rows.all(USAGE), Array(3).fill({ bytes: 0, keys: 3 }));
  await add(rows, bucket, 0, -3);
  assert.deepEqual(rows.all(USAGE), []);
});

test("a volume's quota limits its bytes, and its keys only at level 1", async () => {
  const addAt = (level: number, bytes: number, keys: number) => async () => {
    const rows = new MemoryRows(level);
    rows.put(VOLUMES, textKey(S3_VOLUME), { ...S3_VOLUME_INFO, quota: { bytes: 10, keys: 1 } });
    await add(rows, rows.newBucket(), bytes, keys);
  };
  await assert.rejects(addAt(2, 11, 1), /quota of 10 bytes of the volume s3v/);
  await assert.rejects(addAt(1, 10, 2), /quota of 1 keys of the volume s3v/);
  await assert.doesNotReject(addAt(2, 10, 2));
});

test('from level 2, a change of a bucket refuses calls that were authorized before (O-36)', () => {
  const rows = new MemoryRows();
  const bucket = rows.newBucket();
  assert.equal(revisionOf(rows), 0);
  changeBucket(rows, bucket, 2);
  requireRevision(rows, undefined);
  requireRevision(rows, 1);
  assert.throws(() => requireRevision(rows, 0), { reason: 'PreconditionFailed' });
});

test('a call is refused if its access key is gone or is another one by now', () => {
  for (const level of [1, 2]) {
    const rows = new MemoryRows(level);
    rows.newBucket();
    rows.put(ACCESS_KEYS, 'KEY', { id: 'KEY', secret: '', user: 'bob', createdMs: 0, serial: 2 });
    requireCaller(rows, { accessKeyId: 'KEY' });
    requireCaller(rows, { accessKeyId: 'KEY', accessKeySerial: 2 });
    const refusal = { reason: 'NoSuchAccessKey', details: level === 2 ? { isCaller: true } : {} };
    for (const caller of [{ accessKeyId: 'GONE' }, { accessKeyId: 'KEY', accessKeySerial: 1 }]) {
      assert.throws(() => requireBucket(rows, { ...refOf('photos'), ...caller }), refusal);
    }
  }
});

test('a chain of 16 links leads to its bucket, whose id a call may name', async () => {
  const rows = new MemoryRows();
  const real = rows.newBucket({ name: '0' });
  const links = numbers(17).map((n) => rows.newBucket({ name: `${n}`, source: refOf(`${n - 1}`) }));
  assert.equal(requireBucket(rows, { ...refOf('16'), bucketId: real.id }), real);
  assert.throws(() => requireBucket(rows, refOf('17')), { reason: 'LimitExceeded' });
  const ofLink = { ...refOf('1'), bucketId: links[0]!.id };
  assert.throws(() => requireBucket(rows, ofLink), { reason: 'NoSuchBucket' });
  const link = { source: refOf('1'), real: refOf('0'), s3Name: '0' };
  assert.deepEqual((await bucketInfo(rows, links[1]!)).link, link);
  assert.deepEqual((await bucketInfo(rows, links[16]!)).link, { source: refOf('16') });
  assert.deepEqual([await countBuckets(rows, 1), await countBuckets(rows, 1, 5)], [18, 5]);
});
