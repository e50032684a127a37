import assert from 'node:assert/strict';
import { test } from 'node:test';
import { numberKey } from '../../db/keys.js';
import type { PartInfo } from '../../model/namespace.js';
import { storedSizeOf } from '../../model/segments.js';
import type { Selection } from '../../rpc/api/om-api.js';
import {
  blocksOf,
  dissolveContent,
  freeBlocks,
  partsOf,
  releaseContent,
  retainContent,
  storeContent,
} from './content.js';
import { countersOf } from './counters.js';
import { extentOf } from './extents.js';
import { collectGarbage } from './garbage.js';
import { inlineTotalOf, replaceInline, storeInline } from './inline.js';
import { MemoryRows, numbers } from './memory-rows.test-support.js';
import { BLOCKS, FREED, INLINE, KEYS, type KeyRow, LIST_PAGES, LISTS, pairKey } from './tables.js';

const ROW: KeyRow = { id: 9, ms: 0, owner: 'ann', size: 10 };
const BYTES = { base64: 'YWJj', digest: 7 };

const partsOfTen = (count: number): PartInfo[] =>
  numbers(count).map((partNumber) => ({ partNumber, size: 10, etag: 'e', modifiedMs: 0 }));

test('content of each length is stored in its tables, read, and freed completely', async () => {
  for (const [level, blockCount, partCount, tables, pages] of [
    [2, 1, 0, 'b', 0],
    [2, 1, 1, 'b list page parts', 1],
    [2, 256, 64, 'b list page parts', 1],
    [2, 257, 0, 'b index list page', 2],
    [2, 2, 65, 'b index list page partpage', 1],
    [1, 257, 65, 'b list page parts', 2],
  ] as const) {
    const rows = new MemoryRows(level);
    const blocks = rows.newBlocks(blockCount);
    const parts = partCount === 0 ? undefined : partsOfTen(partCount);
    const content = storeContent(rows, blocks, parts);
    assert.deepEqual([rows.tables().join(' '), rows.all(LIST_PAGES).length], [tables, pages]);
    assert.deepEqual(
      [await blocksOf(rows, content), await partsOf(rows, content)],
      [blocks, parts],
    );
    await retainContent(rows, content);
    await releaseContent(rows, content, 5);
    assert.equal(rows.tables().join(' '), tables);
    await releaseContent(rows, content, 5);
    await collectGarbage(rows, 5, 1000);
    assert.deepEqual([rows.tables(), rows.freed()], [['b', 'freed'], numbers(blockCount)]);
  }
});

test('a list of up to 16 blocks is freed at once, and a longer one in the background', async () => {
  const outcomes = [16, 17].map(async (count) => {
    const rows = new MemoryRows();
    await releaseContent(rows, storeContent(rows, rows.newBlocks(count)), 5);
    return [countersOf(rows).freedBlocks, countersOf(rows).garbage];
  });
  assert.deepEqual(await Promise.all(outcomes), [
    [16, 0],
    [0, 1],
  ]);
});

test('freed blocks are queued 256 to a row, by their time', () => {
  const rows = new MemoryRows();
  freeBlocks(rows, rows.newBlocks(512), 5);
  assert.deepEqual(
    rows.entries(FREED).map(([key, ids]) => [key, ids.length]),
    [1, 257].map((first) => [numberKey(5) + pairKey(1, first), 256]),
  );
  assert.deepEqual(new Set(rows.all(BLOCKS)), new Set(['freed']));
});

test('shared content is not dissolved, and released content is not used (O-16)', async () => {
  const rows = new MemoryRows();
  const list = storeContent(rows, rows.newBlocks(2)) as number;
  await retainContent(rows, list);
  await assert.rejects(() => dissolveContent(rows, list), /dissolved while it is shared/);
  rows.put(LISTS, numberKey(list), { references: 0, blocks: 2 });
  await assert.rejects(() => retainContent(rows, list), /used after its release/);
  for (const [row, message] of [
    [[10, 0], /used after its release/],
    ['freed', /lacks the reference count/],
    [{ openId: 3 }, /lacks the reference count/],
  ] as const) {
    rows.put(BLOCKS, pairKey(1, 1), row);
    await assert.rejects(() => retainContent(rows, [1, 1, 10, 0]), message);
  }
});

test('the block of inline bytes goes into their key, unless it moved or is shared', async () => {
  for (const fate of ['alone', 'shared', 'moved']) {
    const rows = new MemoryRows();
    const id = storeInline(rows, BYTES, 3, 'k') as number;
    const [block] = rows.newBlocks(1);
    rows.put(KEYS, 'k', { ...ROW, data: fate === 'moved' ? undefined : id });
    if (fate === 'shared') await retainContent(rows, id);
    await replaceInline(rows, id, rows.all(INLINE)[0]!, block!);
    assert.deepEqual(rows.tables(), fate === 'alone' ? ['b', 'k'] : ['b', 'k', 'list', 'page']);
    assert.deepEqual(await blocksOf(rows, fate === 'alone' ? rows.get(KEYS, 'k')?.data : id), [
      block,
    ]);
  }
});

test('the total of inline bytes follows each write and release', async () => {
  const rows = new MemoryRows();
  const [first] = [3, 4].map((length) => storeInline(rows, BYTES, length, 'k'));
  assert.equal(inlineTotalOf(rows), 7);
  await releaseContent(rows, first, 5);
  assert.equal(inlineTotalOf(rows), 4);
});

/** A key of 300 parts of 10 bytes, each in a block. Returns a function that selects from it. */
function longKey(level: number, isEncrypted = false) {
  const rows = new MemoryRows(level);
  const blocks = rows.newBlocks(300, isEncrypted ? storedSizeOf(10) : 10);
  const data = storeContent(rows, blocks, partsOfTen(300));
  const cipher = isEncrypted ? ({ kind: 'store', key: 'k' } as const) : undefined;
  return async (selection: Selection, withBlocks = true) => {
    const found = await extentOf(rows, { ...ROW, size: 3000, data, cipher }, selection, withBlocks);
    return {
      blocks: found.blocks.map(({ localId }) => localId),
      parts: found.parts?.map(({ partNumber }) => partNumber),
      ...found.extent,
    };
  };
}

test('a range gets exactly the blocks that it overlaps, and if encrypted those parts', async () => {
  // Around the ends of the key, of a page of parts, and of a page of blocks.
  const edges = [0, 1, 10, 639, 640, 641, 2559, 2560, 2561, 2999, 3000];
  for (const level of [1, 2]) {
    for (const isEncrypted of [false, true]) {
      const select = longKey(level, isEncrypted);
      const storedBytes = isEncrypted ? storedSizeOf(10) : 10;
      for (const [at, start] of edges.entries()) {
        for (const end of edges.slice(at + 1)) {
          const before = Math.floor(start / 10);
          const overlapped = numbers(Math.ceil(end / 10) - before, before + 1);
          assert.deepEqual(await select({ start, end }), {
            blocks: overlapped,
            parts: isEncrypted ? overlapped : undefined,
            partCount: 300,
            blocksOffset: before * storedBytes,
            partsOffset: isEncrypted ? before * 10 : 0,
            partsStoredOffset: isEncrypted ? before * storedBytes : 0,
          });
        }
      }
    }
  }
});

test('a suffix or a range ends with the key, and an empty range has no block', async () => {
  for (const select of [longKey(2), longKey(2, true)]) {
    assert.deepEqual((await select({ suffix: 11 })).blocks, [299, 300]);
    assert.deepEqual((await select({ suffix: 4000 })).blocks, numbers(300));
    assert.deepEqual((await select({ start: 2995, end: 4000 })).blocks, [300]);
    assert.deepEqual((await select({ start: 15, end: 15 })).blocks, []);
  }
});

test('a part is found by its number on any page, with or without its blocks', async () => {
  for (const select of [longKey(1), longKey(2)]) {
    for (const partNumber of [1, 64, 65, 300]) {
      assert.deepEqual(await select({ partNumber }), {
        blocks: [partNumber],
        parts: [partNumber],
        partCount: 300,
        blocksOffset: (partNumber - 1) * 10,
        partsOffset: (partNumber - 1) * 10,
        partsStoredOffset: (partNumber - 1) * storedSizeOf(10),
      });
    }
    const withoutBlocks = await select({ partNumber: 2 }, false);
    assert.deepEqual([withoutBlocks.blocks, withoutBlocks.parts], [[], [2]]);
    assert.deepEqual((await select({ partNumber: 400 })).parts, []);
    assert.deepEqual(await select({}, false), { blocks: [], parts: undefined });
  }
});

test('a key without parts is its own first part, and inline bytes count as its block', async () => {
  const rows = new MemoryRows();
  const row = { ...ROW, size: 3, data: storeInline(rows, BYTES, 3, 'k') };
  const found = await extentOf(rows, row, { partNumber: 1 }, true);
  assert.deepEqual([found.blocks.map(({ inline }) => inline), found.parts], [[BYTES], undefined]);
  assert.deepEqual((await extentOf(rows, row, { partNumber: 1 }, false)).blocks, []);
});
