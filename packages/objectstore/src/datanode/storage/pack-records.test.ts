import { deepEqual } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { headerOf, RECORD_HEADER_BYTES, recordsIn } from './pack-records.js';

const record = (localId: number, data: Uint8Array = randomBytes(100)) =>
  Buffer.concat([headerOf(localId, data, { term: 1, index: localId }), data]);
const found = (pack: Buffer) =>
  [...recordsIn(pack, [1, 0])].map((one) => `${one.localId}${one.isDoubtful ? '?' : ''}`);

test('no flipped bit in a header hides or changes a record', () => {
  const pack = Buffer.concat([record(1), record(2), record(3)]);
  const all = [...recordsIn(pack, [1, 0])];
  for (let bit = 0; bit < 8 * RECORD_HEADER_BYTES; bit++) {
    const flipped = Buffer.from(pack);
    flipped[all[1]!.position[1] + (bit >> 3)]! ^= 1 << (bit & 7);
    deepEqual([...recordsIn(flipped, [1, 0])], all);
  }
});

test('damage costs only the records that it touches', () => {
  const records = [1, 2, 3, 4, 5].map((id) => record(id));
  const size = records[0]!.length;
  for (const filler of [0, 0xff]) {
    const damaged = (from: number, to: number) => Buffer.concat(records).fill(filler, from, to);
    deepEqual(found(damaged(size + 40, size + 60)), ['1', '3', '4', '5']);
    deepEqual(found(damaged(size, size + 32)), ['1', '3?', '4?', '5?']);
    deepEqual(found(damaged(0, 2 * size + 32)), ['4?', '5?']);
    deepEqual(found(damaged(3 * size, 5 * size)), ['1', '2', '3']);
  }
  for (let length = size; length < 2 * size; length++) {
    deepEqual(found(Buffer.concat(records).subarray(0, length)), ['1']);
  }
});

test('a block that holds the start of a pack hides no later record', () => {
  const inner = Buffer.concat([record(8), record(9, randomBytes(200)).subarray(0, 50)]);
  const pack = Buffer.concat([record(1, inner), record(2), record(3)]);
  deepEqual(found(pack), ['1', '2', '3']);
  deepEqual(found(pack.fill(0, 0, RECORD_HEADER_BYTES)), ['8?', '2?', '3?']);
});
