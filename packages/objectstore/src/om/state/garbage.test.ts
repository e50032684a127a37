import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addUsage, usageOf } from './buckets.js';
import { addGarbage } from './content.js';
import { addCount, countersOf } from './counters.js';
import { destroy, findSlot } from './entries.js';
import { collect, collectGarbage } from './garbage.js';
import { MemoryRows, numbers } from './memory-rows.test-support.js';
import { GARBAGE, PARTS, pairKey, UPLOADS } from './tables.js';
import { removePart, uploadKey } from './uploads.js';

function addParts(rows: MemoryRows, uploadId: number, count: number): void {
  for (const [at, data] of rows.newBlocks(count).entries()) {
    const info = { partNumber: at + 1, size: 10, etag: 'e', modifiedMs: 0 };
    rows.put(PARTS, pairKey(uploadId, info.partNumber), { info, data });
  }
}

const uploadOf = (id: number) => ({
  id,
  bytes: 20,
  info: { key: 'k', uploadId: `${id}`, owner: 'ann', createdMs: 0 },
});

test('a step removes the rows of its budget, and the last one ends the garbage', async () => {
  const rows = new MemoryRows();
  addParts(rows, 7, 4);
  addGarbage(rows, 7, 'parts');
  const step = () => collect(rows, 7, rows.all(GARBAGE)[0]!, { timeMs: 5, budget: 2 });
  assert.deepEqual([await step(), rows.freed()], [2, [1, 2]]);
  assert.deepEqual(rows.all(GARBAGE), [{ kind: 'parts', from: pairKey(7, 3) }]);
  assert.deepEqual([await step(), rows.freed()], [2, [1, 2, 3, 4]]);
  assert.deepEqual([rows.tables(), countersOf(rows).garbage], [['b', 'freed'], 0]);
});

test('the items of one step share its budget, and each costs ten rows more', async () => {
  const freedWith = async (budget: number) => {
    const rows = new MemoryRows();
    for (const id of [7, 8]) {
      addParts(rows, id, 5);
      addGarbage(rows, id, 'parts');
    }
    await collectGarbage(rows, 5, budget);
    return [rows.freed().length, ...rows.all(GARBAGE).map(({ from }) => from)];
  };
  assert.deepEqual(await freedWith(15), [5, undefined]);
  assert.deepEqual(await freedWith(17), [7, pairKey(8, 3)]);
});

test('the uploads of a deleted bucket and a deleted tree leave no row', async () => {
  const rows = new MemoryRows();
  const bucket = rows.newBucket({ layout: 'directories' });
  rows.put(UPLOADS, uploadKey(bucket, uploadOf(70).info), uploadOf(70));
  addCount(rows, 'multipartUploads', 1);
  addParts(rows, 70, 2);
  addGarbage(rows, bucket.id, 'uploads');
  for (const key of ['a/k', 'a/b/k', 'a/b/c/k']) await rows.write(bucket, key);
  const slot = (await findSlot(rows, bucket, 'a'))!;
  await destroy(rows, slot, slot.row!, 5);
  for (let depth = 0; depth < 3; depth++) await collectGarbage(rows, 5, 1000);
  assert.deepEqual([rows.tables(), rows.freed()], [['b', 'freed'], numbers(5)]);
  assert.deepEqual([countersOf(rows).garbage, countersOf(rows).multipartUploads], [0, 0]);
});

test('a removed part gives back its block and its bytes', async () => {
  const rows = new MemoryRows();
  const bucket = rows.newBucket();
  addParts(rows, 70, 2);
  await addUsage(rows, bucket, { bytes: 20, keys: 0 });
  await removePart(rows, bucket, [uploadOf(70), rows.all(PARTS)[1]!], 5);
  assert.deepEqual([rows.all(PARTS).length, rows.freed()], [1, [2]]);
  assert.deepEqual(rows.all(UPLOADS), [{ ...uploadOf(70), bytes: 10 }]);
  assert.deepEqual(await usageOf(rows, bucket.id), { bytes: 10, keys: 0 });
});
