import assert from 'node:assert/strict';
import { test } from 'node:test';
import { extentOf } from './extents.js';
import { MemoryRows } from './memory-rows.test-support.js';

const ROW = { id: 9, ms: 1, owner: 'ann', size: 10, data: [3, 4, 10, 5] } as const;
const BLOCK = { containerId: 3, localId: 4, length: 10, commitSequenceId: 5 };
const EXTENT = { partCount: 0, blocksOffset: 0, partsOffset: 0, partsStoredOffset: 0 };

test('the only block of an object is named if a reader wants any of its bytes', async () => {
  for (const [selection, withBlocks, blocks] of [
    [{}, true, [BLOCK]],
    [{ start: 9, end: 99 }, true, [BLOCK]],
    [{ suffix: 1 }, true, [BLOCK]],
    [{ partNumber: 1 }, true, [BLOCK]],
    [{ start: 10 }, true, []],
    [{ suffix: 0 }, true, []],
    [{ partNumber: 1 }, false, []],
  ] as const) {
    const found = await extentOf(new MemoryRows(), ROW, selection, withBlocks);
    assert.deepEqual(found, { blocks, extent: EXTENT }, JSON.stringify(selection));
  }
});
