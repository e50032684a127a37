import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IdTable } from './id-table.js';

/** Ids that end in the same four bytes are the hard case. */
function idOf(first: number, last: number): Uint8Array {
  const id = new Uint8Array(16).fill(7);
  id[0] = first;
  id[15] = last;
  return id;
}

test('finds values by the bytes of their id, even when ids end in the same bytes', () => {
  const table = new IdTable<string>();
  for (const [first, last] of [
    [1, 1],
    [2, 1],
    [1, 2],
  ] as const) {
    table.set(idOf(first, last), `${first} ${last}`);
  }
  assert.equal(table.size, 3);
  assert.equal(table.get(idOf(2, 1)), '2 1');
  assert.equal(table.get(idOf(3, 1)), undefined);
  assert.equal(table.get(idOf(1, 3)), undefined);
  assert.equal(table.get(idOf(1, 1).subarray(0, 15)), undefined);
  table.set(idOf(1, 1), 'new');
  assert.equal(table.size, 3);
  assert.deepEqual(table.values().sort(), ['1 2', '2 1', 'new']);
  assert.ok(table.delete(idOf(1, 1)));
  assert.ok(!table.delete(idOf(1, 1)));
  assert.equal(table.get(idOf(2, 1)), '2 1');
  assert.ok(table.delete(idOf(2, 1)));
  assert.equal(table.size, 1);
  table.clear();
  assert.equal(table.get(idOf(1, 2)), undefined);
});
