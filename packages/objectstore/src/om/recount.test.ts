import assert from 'node:assert/strict';
import { test } from 'node:test';
import { roleFolder } from '../db/folder.test-support.js';
import { numberKey } from '../db/keys.js';
import { recountReferences } from './recount.js';
import { BLOCKS, COUNTERS, FREED, KEYS, LIST_PAGES, LISTS, pairKey } from './state/tables.js';

const block = (localId: number) => [1, localId, 100 + localId, 1];

test('after a loss of rows, blocks and lists are counted anew (O-137a)', async (t) => {
  const om = await roleFolder(t).open({ resident: [COUNTERS] });
  om.write((tx) => {
    const keys = { intact: block(1), uncounted: block(2), copy: block(1), outdated: block(4) };
    for (const [name, data] of Object.entries({ ...keys, long: 7, broken: 8, released: 9 })) {
      tx.put(KEYS, name, { data });
    }
    for (const id of [1, 3, 6, 7]) tx.put(BLOCKS, pairKey(1, id), [100 + id, 1]);
    for (const id of [4, 5]) tx.put(BLOCKS, pairKey(1, id), 'freed');
    tx.put(FREED, 'queued', [block(4).slice(0, 2), block(5).slice(0, 2)]);
    tx.put(LIST_PAGES, pairKey(7, 0), [block(6), block(7)]);
    tx.put(LISTS, numberKey(8), { references: 1, blocks: 2 });
  });
  const dropped = await recountReferences(om, [LIST_PAGES.prefix + pairKey(8, 0)]);
  assert.deepEqual(dropped, ['k/broken', 'k/released']);
  assert.deepEqual(await om.all(BLOCKS), [
    [pairKey(1, 1), [101, 2]],
    [pairKey(1, 2), [102, 1]],
    [pairKey(1, 4), [104, 1]],
    [pairKey(1, 5), 'freed'],
    [pairKey(1, 6), [106, 1]],
    [pairKey(1, 7), [107, 1]],
  ]);
  assert.deepEqual(await om.all(FREED), [['queued', [[1, 5]]]]);
  assert.deepEqual(await om.load(LISTS, numberKey(7)), { references: 1, blocks: 2 });
  assert.equal(await om.load(KEYS, 'broken'), undefined);
  await om.close();
});
