import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decideAccess } from '../../model/access/decide.js';
import { bucketPolicy } from '../../model/access/policies.test-support.js';
import type { KeyAttributes } from '../../model/namespace.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import { newBucket, refused, stillOm, type TestBucket } from '../fixture.test-support.js';
import { type LocalOm, localOm } from '../local-om.test-support.js';
import { EPOCHS, SAVED } from '../state/snapshot-tables.js';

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

/** Those of `keys` that anyone may read. */
async function readable(om: LocalOm, { ref }: TestBucket, prefix = '', keys = KEYS) {
  const found: string[] = [];
  for (const name of keys) {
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

/** What can happen to `d/f` after the snapshot `one`. `set` and `put` withdraw the right. */
const HISTORIES = [
  'set d/f, move d/f g',
  'move d/f g, set g',
  'move d/f g, set g, delete g',
  'move d/f g, snapshot two, move g h, set h, delete h',
  'move d/f g, put g, delete g',
  'move d e, set e/f',
  'move d e, put e/f',
  'move d e, move e/f g, set g, delete g',
  'put g, move g d/f, delete d/f',
  'put d/f, delete d/f',
  'rewrite d/f, rewrite d/f, set d/f, delete d/f',
  'set d/f, rewrite d/f',
  'snapshot two, set d/f, delete d/f, drop two',
  'delete d/f, restore, set d/f, delete d/f',
  'delete d/f, restore, set d/f, rewrite d/f',
  'delete d/f, restore, put d/f, delete d/f',
  'delete d, restore, move d/f g, set g',
];
/** `rewrite` writes another object with the right, and `reset` gives the right back. */
const HARMLESS_HISTORIES = [
  'move d/f g, delete g',
  'move d e',
  'move d/f g, set g, reset g, delete g',
  'rewrite d/f, delete d/f',
  'delete d/f, restore, delete d/f',
];

async function live(
  om: LocalOm,
  bucket: TestBucket,
  history: string,
  { before, after }: { before: KeyAttributes; after: KeyAttributes },
): Promise<void> {
  const { ref } = bucket;
  await bucket.put('d/f', { attributes: before });
  for (const step of `snapshot one, ${history}`.split(', ')) {
    const [verb = '', key = '', to = ''] = step.split(' ');
    const steps: Record<string, () => Promise<unknown>> = {
      set: () => om.call('updateKey', { ...ref, key, ...after }),
      reset: () => om.call('updateKey', { ...ref, key, ...before }),
      put: () => bucket.put(key, { attributes: after }),
      rewrite: () => bucket.put(key, { attributes: before }),
      move: () => om.call('renameKey', { ...ref, key, to, overwrite: true }),
      delete: () => bucket.delete(key, { recursive: true }),
      snapshot: () => om.call('createSnapshot', { ...ref, name: key }),
      drop: () => om.call('deleteSnapshot', { ...ref, name: key }).then(() => om.maintain()),
      restore: () => restore(om, bucket),
    };
    await steps[verb]!();
  }
}

const marked = { Resource: '*', Condition: { StringEquals: { 's3:ExistingObjectTag/m': 'yes' } } };
const tags = [['m', 'yes'] as const];
for (const [what, statements, before, after] of [
  ['an ACL', [], { isPublic: true }, { isPublic: false }],
  ['a tag that allows', [marked], { tags }, { tags: [] }],
  ['a tag that denies', [{ Resource: '*' }, { ...marked, Effect: 'Deny' }], { tags: [] }, { tags }],
] as const) {
  test(`a withdrawal by ${what} follows the object wherever it goes (O-74c)`, async () => {
    await using om = await stillOm();
    const policy = statements.length > 0 && { policy: bucketPolicy(...statements) };
    for (const history of [...HISTORIES, ...HARMLESS_HISTORIES]) {
      const expected = HISTORIES.includes(history) ? [] : ['d/f'];
      for (const [layout, settings, impossible] of [
        ['directories', {}, /^$/],
        ['flat', {}, / d[ ,]/],
        ['flat', { versioning: 'enabled' }, /move/],
      ] as const) {
        if (impossible.test(history)) continue;
        const bucket = await newBucket(om, layout, { ...settings, ...policy });
        await live(om, bucket, history, { before, after });
        if (statements.length === 2 || expected.length === 0) {
          assert.deepEqual(
            await readable(om, bucket, '.snapshot/one/', ['d/f']),
            expected,
            history,
          );
        }
        await restore(om, bucket);
        assert.deepEqual(await readable(om, bucket, '', ['d/f']), expected, history);
      }
    }
  });
}

const ACLS = { before: { isPublic: true }, after: { isPublic: false } };

test('a withdrawal below level 3 holds for as long as the renamed object exists', async () => {
  let level = 2;
  await using om = await localOm({ level: () => level });
  const bucket = await newBucket(om, 'directories');
  await live(om, bucket, 'move d/f g, set g', ACLS);
  level = 3;
  await restore(om, bucket);
  assert.deepEqual(await readable(om, bucket, '', ['d/f']), []);
});

test('a note goes with the last snapshot that has its object', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om);
  const notes = (): Promise<number[]> =>
    om.database.read(async (reader) => {
      const saved = await reader.scan(SAVED).take(100);
      const epochs = await reader.scan(EPOCHS, { prefix: '@' }).take(100);
      return [saved.filter(([, { later }]) => later).length, epochs.length];
    });
  await om.call('createSnapshot', { ...bucket.ref, name: 'older' });
  await live(om, bucket, 'set d/f, snapshot two, reset d/f, put d/f, drop two', ACLS);
  assert.deepEqual(await notes(), [2, 2]);
  await om.call('deleteSnapshot', { ...bucket.ref, name: 'one' });
  await om.maintain();
  assert.deepEqual(await notes(), [0, 0]);
});
