import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allRows, rowOf } from '../conformance.test-support.js';
import type { Batch, StoredRow, StoredRows } from '../types.js';
import { WitnessedRows, witnessBatchOf } from './witnessed-rows.js';

const CORRUPT = { reason: 'Corrupt', message: /a row and its witness differ/ };

/** Rows in memory, whose cursors give pages of at most `pageRows`. It counts its open snapshots. */
function rowsOf(batch: Batch, pageRows: number): StoredRows & { open: number } {
  const rows = new Map(batch);
  return {
    open: 0,
    async write(changes) {
      for (const [key, record] of changes) rows.set(key, record);
    },
    async close() {},
    snapshot() {
      const frozen = new Map(rows);
      this.open++;
      return {
        getMany: async (keys) => keys.map((key) => frozen.get(key)),
        async scan({ from }) {
          const left = [...frozen].filter(([key]) => key >= from) as StoredRow[];
          return { rows: left.slice(0, pageRows), isLast: left.length < pageRows };
        },
        close: async () => void this.open--,
      };
    },
  };
}

/** Each letter is a row. A capital one has another record under the same key. */
function pairOf(rows: string, witnessed: string, [rowPage, witnessPage] = [9, 9]) {
  const batchOf = (letters: string) => new Map([...letters].map((one) => [one.toLowerCase(), one]));
  const halves = [
    rowsOf(batchOf(rows), rowPage),
    rowsOf(witnessBatchOf(batchOf(witnessed)), witnessPage),
  ] as const;
  return { halves, pair: new WitnessedRows('db', ...halves) };
}

const scanned = async (pair: StoredRows) =>
  (await allRows(pair)).map(([, record]) => record).join('');

test('rows and witnesses stay matched in pages of different sizes', async () => {
  assert.equal(await scanned(pairOf('abcdef', 'abcdef', [4, 3]).pair), 'abcdef');
  assert.equal(await scanned(pairOf('abcdef', 'abcdef', [1, 3]).pair), 'abcdef');
});

test('a row that is hidden, revived or altered fails each kind of read', async () => {
  for (const [rows, witnessed] of [
    ['a', 'ab'],
    ['ab', 'a'],
    ['aB', 'ab'],
  ] as const) {
    for (const pages of [
      [9, 9],
      [1, 9],
      [9, 1],
      [1, 1],
    ] as [number, number][]) {
      const { pair, halves } = pairOf(rows, witnessed, pages);
      await assert.rejects(rowOf(pair, 'b'), CORRUPT);
      await assert.rejects(scanned(pair), CORRUPT);
      assert.deepEqual([halves[0].open, halves[1].open], [0, 0]);
    }
  }
});
