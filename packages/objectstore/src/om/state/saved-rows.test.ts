import assert from 'node:assert/strict';
import { test } from 'node:test';
import { numberKey, numberOfKey } from '../../db/keys.js';
import { nextId } from './counters.js';
import { destroy, findSlot, makeSlot } from './entries.js';
import { MemoryRows } from './memory-rows.test-support.js';
import { dropSavedRows, epochOfGarbage, noteMove } from './saved-rows.js';
import { PLACES, placeKey, SAVED, SNAPSHOT_IDS } from './snapshot-tables.js';
import { type Bucket, childKey, ID_LENGTH } from './tables.js';

/** A bucket whose snapshots are numbered from 0. */
function setUp(settings: Partial<Bucket> = {}) {
  const rows = new MemoryRows();
  let bucket = rows.newBucket(settings);
  const ids: number[] = [];
  const slotOf = async (key: string) => (await findSlot(rows, bucket, key))!;
  const keepOnly = (...numbers: number[]) =>
    rows.put(
      SNAPSHOT_IDS,
      numberKey(bucket.id),
      numbers.map((number) => ids[number]!),
    );
  return {
    rows,
    ids,
    slotOf,
    keepOnly,
    bucket: () => bucket,
    put: (key: string, etag: string) => rows.write(bucket, key, { etag }),
    remove: async (key: string) => destroy(rows, await slotOf(key), (await slotOf(key)).row!, 5),
    snapshot() {
      ids.push(nextId(rows));
      keepOnly(...ids.keys());
      bucket = { ...bucket, lastSnapshotId: ids.at(-1)! };
    },
    /** Each saved row as the number of its snapshot, and what it holds. */
    saved: () =>
      rows.entries(SAVED).map(([key, { row, place }]) => {
        const what = row?.etag ?? place?.slice(ID_LENGTH) ?? 'nothing';
        return `${ids.indexOf(numberOfKey(key, ID_LENGTH))} ${what}`;
      }),
  };
}

test('only the first change after a snapshot saves a row, and keeps its block (O-70)', async () => {
  const { rows, put, remove, snapshot, saved } = setUp();
  await put('k', 'a');
  snapshot();
  await put('k', 'b');
  await put('k', 'c');
  await put('new', 'x');
  assert.deepEqual([saved(), rows.freed()], [['0 a', '0 nothing'], [2]]);
  await remove('new');
  snapshot();
  await remove('k');
  assert.deepEqual(saved(), ['0 a', '1 c']);
});

test('nothing is saved once all snapshots of a bucket are deleted', async () => {
  const { rows, put } = setUp({ lastSnapshotId: 0 });
  await put('k', 'a');
  await put('k', 'b');
  assert.deepEqual([rows.tables(), rows.freed()], [['b', 'freed', 'k', 'use'], [1]]);
});

test('a saved row goes with the last snapshot that sees it, in bounded steps (O-71)', async () => {
  const { rows, ids, bucket, put, snapshot, keepOnly, saved } = setUp();
  await put('k', 'a');
  snapshot();
  await put('k', 'b');
  snapshot();
  snapshot();
  await put('k', 'c');
  const drop = (from: string, limit: number) => {
    const range = { id: ids[0]!, bucketId: bucket().id, end: ids[2]! + 1, from };
    return dropSavedRows(rows, range, { limit, timeMs: 5 });
  };
  keepOnly(0, 1);
  assert.deepEqual([await drop('', 2), saved()], [{ rows: 2, next: undefined }, ['0 a', '2 b']]);
  keepOnly(0);
  const { next = '' } = await drop('', 1);
  assert.deepEqual(saved(), ['0 a', '2 b']);
  await drop(next, 1);
  assert.deepEqual([saved(), rows.freed()], [['0 a'], [2]]);
  keepOnly();
  await drop('', 1);
  assert.deepEqual(
    [rows.tables(), rows.freed()],
    [
      ['b', 'freed', 'k', 'snapids', 'use'],
      [1, 2],
    ],
  );
});

test('the contents of a deleted directory belong to the earlier snapshots', async () => {
  const { rows, ids, bucket, snapshot, keepOnly } = setUp();
  for (let count = 0; count < 3; count++) snapshot();
  const epoch = async () =>
    (await epochOfGarbage(rows, { bucketId: bucket().id, epoch: ids[1]! })).epoch;
  assert.equal(await epoch(), ids[1]);
  keepOnly(0, 2);
  assert.equal(await epoch(), ids[0]);
  keepOnly(2);
  assert.equal(await epoch(), 0);
});

test('the first place of what a snapshot has is saved, unlike that of a newer key', async () => {
  const { rows, slotOf, put, remove, snapshot, saved } = setUp();
  const move = async (key: string, from: string, to: string) =>
    noteMove(rows, (await slotOf(key)).row!.id, await slotOf(from), await slotOf(to));
  await put('old', 'a');
  await move('old', 'before', 'old');
  assert.deepEqual(rows.all(PLACES), []);
  snapshot();
  await put('new', 'b');
  await move('old', 'old', 'x');
  await move('old', 'x', 'y');
  await move('new', 'new', 'z');
  await remove('new');
  assert.deepEqual([saved(), rows.all(PLACES)], [['0 old'], [(await slotOf('y')).rowKey]]);
});

test('a change after a snapshot gives each directory above it a place', async () => {
  const { rows, bucket, put, snapshot } = setUp({ layout: 'directories' });
  const [a = 0, b = 0] = (await makeSlot(rows, bucket(), 'a/b/k', { owner: 'ann', timeMs: 0 }))
    .parents;
  snapshot();
  await put('a/b/k', 'x');
  assert.deepEqual(rows.entries(PLACES), [
    [placeKey(a), childKey(bucket().id, 'a')],
    [placeKey(b), childKey(a, 'b')],
  ]);
});
