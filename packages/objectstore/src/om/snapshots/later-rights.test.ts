import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decideAccess } from '../../model/access/decide.js';
import { bucketPolicy } from '../../model/access/policies.test-support.js';
import type { KeyAttributes } from '../../model/namespace.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import { newBucket, refused, stillOm, type TestBucket } from '../fixture.test-support.js';
import { type LocalOm, localOm } from '../local-om.test-support.js';

const PUBLIC = { attributes: { isPublic: true } };
const publicAccessBlock = {
  blockPublicAcls: true,
  ignorePublicAcls: false,
  blockPublicPolicy: false,
  restrictPublicBuckets: false,
};
const KEYS = ['changed', 'changed-and-deleted', 'deleted', 'overwritten'];

/** Writes `KEYS` with `before`, takes a snapshot, and does to each what its name says. */
async function withdraw(
  om: LocalOm,
  bucket: TestBucket,
  before: KeyAttributes,
  after: KeyAttributes,
) {
  for (const key of KEYS) await bucket.put(key, { attributes: before });
  await om.call('createSnapshot', { ...bucket.ref, name: 'one' });
  for (const key of KEYS.slice(0, 2)) await om.call('updateKey', { ...bucket.ref, key, ...after });
  for (const key of KEYS.slice(1, 3)) await bucket.delete(key);
  await bucket.put('overwritten', { attributes: after });
}

async function restore(om: LocalOm, { ref }: TestBucket): Promise<void> {
  await om.call('restoreSnapshot', { ...ref, name: 'one' });
  await om.maintain();
}

/** Those of `KEYS` that anyone may read. */
async function readable(om: LocalOm, { ref }: TestBucket, prefix = ''): Promise<string[]> {
  const found: string[] = [];
  for (const name of KEYS) {
    const key = prefix + name;
    const { bucket, key: object } = await om.call('lookup', { ...ref, key, ...CURRENT });
    assert.ok(object, key);
    const request = { principal: undefined, action: 'GetObject', bucket, key, object } as const;
    if (decideAccess(request).isAllowed) found.push(name);
  }
  return found;
}

test('a restore undoes a deletion, and no withdrawal of an ACL (O-74b)', async () => {
  await using om = await stillOm();
  for (const [layout, settings] of [
    ['flat', {}],
    ['flat', { versioning: 'enabled' }],
    ['directories', {}],
  ] as const) {
    const bucket = await newBucket(om, layout, settings);
    await withdraw(om, bucket, { isPublic: true }, { isPublic: false });
    await restore(om, bucket);
    assert.deepEqual(await readable(om, bucket), ['deleted']);
  }
});

test('a right by a tag stays withdrawn in a snapshot and after its restore', async () => {
  await using om = await stillOm();
  const Condition = { StringEquals: { 's3:ExistingObjectTag/mark': 'yes' } };
  const data = ['data', 'old'] as const;
  const marked = { tags: [['mark', 'yes'] as const, data] };
  const anyone = { Resource: '*' };
  for (const [statements, before, after, inSnapshot] of [
    [[{ ...anyone, Condition }], marked, { tags: [] }, []],
    [[anyone, { ...anyone, Effect: 'Deny', Condition }], { tags: [data] }, marked, ['deleted']],
  ] as const) {
    const bucket = await newBucket(om, 'flat', { policy: bucketPolicy(...statements) });
    await withdraw(om, bucket, before, after);
    assert.deepEqual(await readable(om, bucket, '.snapshot/one/'), inSnapshot);
    await restore(om, bucket);
    assert.deepEqual(await readable(om, bucket), ['deleted']);
    assert.equal(new Map((await bucket.get('changed')).tags).get('data'), 'old');
  }
});

test('from level 3, no write gets a public ACL past the block (S3-76a)', async () => {
  let level = 2;
  await using om = await localOm({ level: () => level });
  const bucket = await newBucket(om);
  const { ref } = bucket;
  await withdraw(om, bucket, { isPublic: true }, { isPublic: false });
  await om.call('updateBucket', { ...ref, set: { publicAccessBlock } });
  // A member of 0.2.0 would apply these entries so.
  await bucket.put('source', PUBLIC);
  await restore(om, bucket);
  assert.deepEqual(await readable(om, bucket), KEYS);

  level = 3;
  await refused(bucket.put('k', PUBLIC), 'AccessDenied');
  await refused(om.call('updateKey', { ...ref, key: 'changed', isPublic: true }), 'AccessDenied');
  const source = { ...ref, key: 'changed' };
  await om.call('copyKey', { ...ref, key: 'copy', owner: 'ann', source });
  assert.equal((await bucket.get('copy')).isPublic, undefined);
  for (const key of KEYS) await bucket.delete(key);
  await restore(om, bucket);
  assert.deepEqual(await readable(om, bucket), []);
});
