import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Batch, StoredRow, StoredRows } from '../types.js';
import { WitnessedRows, witnessBatchOf } from './witnessed-rows.js';

const EVERYTHING = { from: '', end: '\u0100' };
const CORRUPT = { reason: 'Corrupt', message: /a row and its witness differ/ };

/** Rows in memory, whose cursors give pages of at most `pageRows`. It counts its open snapshots. */
function rowsOf(batch: Batch, pageRows: number): StoredRows & { open: number } {
  const rows = new Map(batch);
  return {
    open: 0,
    get: (key) => rows.get(key),
    async write(changes) {
      for (const [key, record] of changes) rows.set(key, record);
    },
    async close() {},
    snapshot() {
      const frozen = new Map(rows);
      let left = [...frozen] as StoredRow[];
      this.open++;
      return {
        get: (key) => frozen.get(key),
        scan: () => ({
          next: async (count) => left.splice(0, Math.min(count, pageRows)),
          seek(first) {
            left = left.filter(([key]) => key >= first);
          },
        }),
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

async function scanned(pair: StoredRows, seekTo?: string): Promise<string> {
  const cursor = pair.snapshot().scan(EVERYTHING);
  let records = '';
  for (let page = await cursor.next(9); page.length > 0; page = await cursor.next(9)) {
    if (records === '' && seekTo !== undefined) cursor.seek(seekTo);
    records += page.map(([, record]) => record).join('');
  }
  return records;
}

test('rows and witnesses stay matched in pages of different sizes, also after a seek', async () => {
  assert.equal(await scanned(pairOf('abcdef', 'abcdef', [4, 3]).pair), 'abcdef');
  assert.equal(await scanned(pairOf('abcdef', 'abcdef', [1, 3]).pair), 'abcdef');
  assert.equal(await scanned(pairOf('abcdef', 'abcdef', [1, 3]).pair, 'e'), 'aef');
});

test('a row that is hidden, revived or altered fails each kind of read', async () => {
  for (const [rows, witnessed] of [
    ['a', 'ab'],
    ['ab', 'a'],
    ['aB', 'ab'],
  ] as const) {
    const { pair } = pairOf(rows, witnessed);
    assert.throws(() => pair.get('b'), CORRUPT);
    assert.throws(() => pair.snapshot().get('b'), CORRUPT);
    await assert.rejects(scanned(pair), CORRUPT);
  }
});

test('a snapshot from during a write has the earlier state until it is closed', async () => {
  const { pair, halves } = pairOf('a', 'a');
  const writing = pair.write(new Map([['a', 'A']]));
  const snapshot = pair.snapshot();
  assert.equal(pair.get('a'), 'a');
  await writing;
  assert.deepEqual([pair.get('a'), snapshot.get('a'), halves[0].open], ['A', 'a', 1]);
  await snapshot.close();
  assert.deepEqual([halves[0].open, halves[1].open], [0, 0]);
});
