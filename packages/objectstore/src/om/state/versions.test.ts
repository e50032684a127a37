import assert from 'node:assert/strict';
import { test } from 'node:test';
import { numberKey } from '../../db/keys.js';
import type { Conditions } from '../../rpc/api/om-api.js';
import { usageOf } from './buckets.js';
import { findSlot } from './entries.js';
import { describeKey, storedChecksum, writtenOf } from './key-rows.js';
import { checkConditions, matchesEtag, withVersion } from './key-writes.js';
import { MemoryRows } from './memory-rows.test-support.js';
import { versionSource } from './sources.js';
import { type Bucket, HISTORY, type KeyRow } from './tables.js';
import { addVersion, findVersion, idOfVersion, removeVersion } from './versions.js';

const ROW: KeyRow = { id: 9, ms: 1, owner: 'ann', size: 10, etag: 'e' };
const MARKER = { owner: 'ann', size: 0, kind: 'marker' } as const;

/** One key in a bucket whose versioning each write names. Entity tags tell its versions apart. */
function oneKey() {
  const rows = new MemoryRows();
  const plain = rows.newBucket();
  const bucket: Bucket = { ...plain, versioning: 'enabled' };
  const slot = async () => (await findSlot(rows, bucket, 'k'))!;
  return {
    rows,
    bucket,
    slot,
    put: async (etag: string, versioning?: Bucket['versioning']) =>
      (await rows.write({ ...plain, ...(versioning && { versioning }) }, 'k', { etag })).versionId,
    mark: async () => numberKey((await addVersion(rows, await slot(), MARKER, 5)).id),
    remove: async (versionId: string) =>
      removeVersion(rows, await slot(), (await findVersion(rows, await slot(), versionId))!, 5),
    /** The current version, then the history. */
    state: async () =>
      [(await slot()).row, ...rows.all(HISTORY)].map((row) => row?.etag ?? row?.kind ?? '-'),
  };
}

test('a null version replaces only the null version, wherever that is', async () => {
  const { rows, bucket, put, state } = oneKey();
  await put('a');
  await put('b', 'enabled');
  assert.deepEqual(await state(), ['b', 'a']);
  await put('c', 'suspended');
  await put('d', 'suspended');
  assert.deepEqual([...(await state()), ...rows.freed()], ['d', 'b', 1, 3]);
  assert.deepEqual(await usageOf(rows, bucket.id), { bytes: 20, keys: 2 });
});

test('when the newest version goes, the next becomes current unless it is a marker', async () => {
  const { rows, bucket, slot, put, mark, remove, state } = oneKey();
  const versions = [
    await put('a', 'suspended'),
    await put('b', 'enabled'),
    await mark(),
    await put('c', 'enabled'),
  ];
  const nullId = await idOfVersion(rows, await slot(), 'null');
  await remove(versions[3]!);
  assert.deepEqual(await state(), ['-', 'marker', 'b', 'a']);
  await remove(versions[2]!);
  assert.deepEqual([...(await state()), (await usageOf(rows, bucket.id)).keys], ['b', 'a', 2]);
  await remove('null');
  // A listing can go on after the null version for as long as the key has others.
  assert.deepEqual(
    [...(await state()), await idOfVersion(rows, await slot(), 'null')],
    ['b', nullId],
  );
  await remove(versions[1]!);
  assert.deepEqual(rows.tables(), ['b', 'freed']);
});

test('a version is found only by the id that it shows, and a marker is named as one', async () => {
  const { rows, bucket, slot, put, mark } = oneKey();
  await put('a');
  const hiddenId = numberKey((await slot()).row!.id);
  const markerId = await mark();
  const read = async (key: string, versionId?: string) =>
    withVersion(rows, bucket, { key, ...(versionId && { versionId }) }, (_, row) => row.etag);
  const details = { isDeleteMarker: true, versionId: markerId, modifiedMs: 5 };
  assert.equal(await read('k', 'null'), 'a');
  await assert.rejects(read('k'), { reason: 'NoSuchKey', details });
  await assert.rejects(read('k', markerId), { reason: 'NoSuchVersion', details });
  await assert.rejects(read('k', hiddenId), { reason: 'NoSuchVersion', details: {} });
  await assert.rejects(read('other'), { reason: 'NoSuchKey', details: {} });
  assert.equal(await idOfVersion(rows, await slot(), '3'), undefined);
});

test('a listing of versions continues with those that are older than its position', async () => {
  const { rows, bucket, slot, put } = oneKey();
  await put('a', 'enabled');
  await put('b', 'enabled');
  const firstAfter = async (id: number) =>
    (await (await versionSource(rows, bucket, '', { key: 'k', id })).next())?.row.etag;
  const { id } = (await slot()).row!;
  assert.deepEqual(await Promise.all([id + 1, id, id - 1].map(firstAfter)), ['b', 'a', undefined]);
});

test('each condition of a write holds or is refused by its reason', () => {
  const check = (row: KeyRow | undefined, conditions: Conditions) => () =>
    checkConditions({ key: 'k', row }, conditions);
  const failed = { reason: 'PreconditionFailed' };
  assert.doesNotThrow(check(ROW, { ifObjectId: 9, ifMatch: ['x', 'e'], ifNoneMatch: ['x'] }));
  assert.doesNotThrow(check(undefined, { ifNoneMatch: ['*'] }));
  assert.throws(check(undefined, { ifMatch: ['*'] }), { reason: 'NoSuchKey' });
  assert.throws(check(undefined, { ifObjectId: 9 }), failed);
  for (const conditions of [{ ifObjectId: 8 }, { ifMatch: ['x'] }, { ifNoneMatch: ['e'] }]) {
    assert.throws(check(ROW, conditions), failed);
  }
  const marker = { id: 9, ms: 1, ...MARKER };
  assert.deepEqual([matchesEtag(marker, ['*']), matchesEtag(marker, [''])], [true, false]);
});

test('a key is described with the fields that its row has, and no others', () => {
  const plain = { key: 'k', size: 10, etag: 'e', modifiedMs: 1, owner: 'ann', versionId: 'null' };
  const described = { ...plain, objectId: 9, createdMs: 1 };
  assert.deepEqual(describeKey('k', ROW), described);
  const headers = [['expires', '0'] as const, ['x-amz-storage-class', 'COLD'] as const];
  const lock = { hasLegalHold: true };
  const cipher = { kind: 'store', key: 'secret' } as const;
  assert.deepEqual(describeKey('k', { ...ROW, attrs: { headers }, lock, cipher }), {
    ...described,
    headers,
    storageClass: 'COLD',
    lock,
    encryption: 'store',
  });
  for (const type of ['COMPOSITE', 'FULL_OBJECT'] as const) {
    const checksum = { algorithm: 'CRC32', type, value: 'v' } as const;
    const sum = storedChecksum(checksum);
    assert.equal(sum?.length, type === 'COMPOSITE' ? 3 : 2);
    assert.deepEqual(writtenOf({ ...ROW, sum }).checksum, checksum);
  }
});
