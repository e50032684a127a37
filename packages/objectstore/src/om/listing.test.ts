/** Holds listings and versions against a model that keeps every version in one sorted array. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { MergingCursor } from '../db/cursor.js';
import { isStoreError } from '../model/errors.js';
import { newBucket, stillOm, type TestBucket } from './fixture.test-support.js';
import type { LocalOm } from './local-om.test-support.js';
import { compareBytes, listingOf } from './plain-model.test-support.js';

interface Version {
  readonly key: string;
  readonly versionId: string;
  readonly isDeleteMarker: boolean;
}

const EMPTY = { size: 0, blocks: [] };
const unit = fc.constantFrom('a', 'a', 'a', '/', '/', '-', '0', '\0', 'ÿ', '\uff5e', '😀');
const text = (minLength: number, maxLength: number) => fc.string({ unit, minLength, maxLength });
const queries = fc.array(
  fc.record({
    prefix: fc.oneof(fc.constant(''), text(0, 2)),
    delimiter: fc.oneof(fc.constantFrom('', '/'), text(1, 2)),
    after: fc.oneof(fc.constant(''), text(0, 4)),
    limit: fc.integer({ min: 1, max: 6 }),
  }),
  { minLength: 4, maxLength: 4 },
);
type Query = (typeof queries extends fc.Arbitrary<infer List> ? List : never)[number];

const label = (version: { versionId: string; isDeleteMarker?: boolean }, isLatest: boolean) =>
  `${version.versionId} ${version.isDeleteMarker ?? false} ${isLatest}`;

/** `versions` is newest first. Returns names with labels; a common prefix has none. */
function expectedListing(versions: Version[], query: Query, isCurrentOnly: boolean): string[][] {
  const isLatest = (version: Version): boolean =>
    versions.find(({ key }) => key === version.key) === version;
  const shown = versions.filter((one) => !isCurrentOnly || (isLatest(one) && !one.isDeleteMarker));
  return listingOf(shown, query).map((entry) =>
    typeof entry === 'string' ? [entry] : [entry.key, label(entry, isLatest(entry))],
  );
}

async function checkListings(om: LocalOm, bucket: TestBucket, versions: Version[], query: Query) {
  for (const method of ['listKeys', 'listVersions'] as const) {
    const expected = expectedListing(versions, query, method === 'listKeys');
    let position: { after?: string; afterVersionId?: string } = {};
    do {
      const page = await om.call(method, { ...bucket.ref, ...query, ...position });
      const entries = [
        ...page.items.map((item) => [
          item.key,
          label(item, !('isLatest' in item) || !!item.isLatest),
        ]),
        ...page.prefixes.map((prefix) => [prefix]),
      ].sort(([a = ''], [b = '']) => compareBytes(a, b));
      assert.deepEqual(entries, expected.splice(0, query.limit));
      assert.equal(page.isTruncated, expected.length > 0);
      const [after = '', last = ''] = entries.at(-1) ?? [];
      position = { after, afterVersionId: last.split(' ')[0] ?? '' };
    } while (expected.length > 0);
  }
}

test('a flat bucket lists its keys and versions as the model does', async () => {
  await using om = await stillOm();
  const kinds = [
    'put',
    'put',
    'put',
    'put',
    'delete',
    'remove',
    'remove',
    'enabled',
    'suspended',
  ] as const;
  const steps = fc.array(fc.tuple(fc.constantFrom(...kinds), fc.nat()), {
    maxLength: 60,
    size: 'max',
  });
  const names = fc.array(text(1, 4), { minLength: 1, maxLength: 14, size: 'max' });
  const property = fc.property(names, steps, queries, async (keys, script, asked) => {
    const bucket = await newBucket(om);
    let versions: Version[] = [];
    let versioning: string | undefined;
    for (const [kind, pick] of script) {
      const key = keys[pick % keys.length] ?? '';
      if (kind === 'enabled' || kind === 'suspended') {
        versioning = kind;
        await om.call('updateBucket', { ...bucket.ref, set: { versioning: kind } });
      } else if (kind === 'remove') {
        const [gone] = versions.splice(pick % versions.length, 1);
        if (gone) assert.ok((await bucket.delete(gone.key, { versionId: gone.versionId })).existed);
      } else {
        const isDeleteMarker = kind === 'delete';
        const result = await (isDeleteMarker
          ? bucket.delete(key)
          : bucket.put(key, { data: EMPTY }));
        const { versionId = 'null' } = result;
        assert.equal(versionId !== 'null', versioning === 'enabled');
        versions = versions.filter((old) => old.key !== key || old.versionId !== versionId);
        if (versioning || !isDeleteMarker) versions.unshift({ key, versionId, isDeleteMarker });
      }
      if (pick % 97 === 1) await om.database.flush();
    }
    for (const query of asked) await checkListings(om, bucket, versions, query);
    for (const key of keys) {
      const found = (await om.call('lookup', { ...bucket.ref, key })).key;
      assert.equal(found?.versionId, versions.find((version) => version.key === key)?.versionId);
    }
    const objects = versions.filter(({ isDeleteMarker }) => !isDeleteMarker);
    assert.deepEqual(await bucket.usage(), [objects.length, 0]);
  });
  await fc.assert(property, { numRuns: 50 });
});

test('a bucket of directories lists its files as the model does', async () => {
  await using om = await stillOm();
  const segment = fc.constantFrom('a', 'a', 'a-', 'a0', '0', '\0', 'ÿ', '😀');
  const path = fc.array(segment, { minLength: 1, maxLength: 3 }).map((names) => names.join('/'));
  const steps = fc.array(fc.tuple(fc.nat(5), path, path), { maxLength: 50, size: 'max' });
  const property = fc.property(steps, queries, async (script, asked) => {
    const bucket = await newBucket(om, 'directories');
    let keys: string[] = [];
    for (const [kind, key, to] of script) {
      const isInside = (other: string): boolean => `${other}/`.startsWith(`${key}/`);
      try {
        if (kind === 0) {
          await bucket.delete(key, { recursive: true });
          keys = keys.filter((other) => !isInside(other));
        } else if (kind === 1) {
          await om.call('renameKey', { ...bucket.ref, key, to });
          keys = keys.map((other) => (isInside(other) ? to + other.slice(key.length) : other));
        } else {
          await bucket.put(key, { data: EMPTY });
          keys = [...new Set([...keys, key])];
        }
      } catch (error) {
        if (!isStoreError(error) || error.reason === 'Corrupt') throw error;
      }
    }
    const versions = keys.map((key) => ({ key, versionId: 'null', isDeleteMarker: false }));
    for (const query of asked) await checkListings(om, bucket, versions, query);
    assert.deepEqual(await bucket.usage(), [keys.length, 0]);
  });
  await fc.assert(property, { numRuns: 40 });
});

test('a listing continues after a version that was deleted meanwhile', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om);
  const ids: string[] = [];
  for (const versioning of ['enabled', 'enabled', 'suspended', 'enabled'] as const) {
    await om.call('updateBucket', { ...bucket.ref, set: { versioning } });
    ids.unshift((await bucket.put('k')).versionId);
  }
  const continueAfter = async (afterVersionId = '') => {
    await bucket.delete('k', { versionId: afterVersionId });
    const page = await om.call('listVersions', {
      ...bucket.ref,
      after: 'k',
      afterVersionId,
      limit: 9,
    });
    return page.items.map(({ versionId, isLatest }) => [versionId, isLatest]);
  };
  assert.deepEqual(await continueAfter('null'), [
    [ids[2], false],
    [ids[3], false],
  ]);
  assert.deepEqual(await continueAfter(ids[0]), [
    [ids[2], true],
    [ids[3], false],
  ]);
});

test('a page reads neither old versions nor the keys under a common prefix', async (t) => {
  await using om = await stillOm();
  const bucket = await newBucket(om, 'flat', { versioning: 'enabled' });
  for (let n = 0; n < 50; n++) {
    for (const key of ['a', `b${n}`, `c/${n}`]) await bucket.put(key, { data: EMPTY });
    await bucket.delete(`b${n}`);
  }
  const next = t.mock.method(MergingCursor.prototype, 'next');
  const page = await om.call('listKeys', { ...bucket.ref, delimiter: '/', limit: 9 });
  assert.deepEqual([page.items.length, page.prefixes, next.mock.callCount()], [1, ['c/'], 3]);
});
