import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../common/manual-runtime.test-support.js';
import { BufferStock } from './buffer-stock.js';

const MEBIBYTE = 1 << 20;

function makeStock() {
  const manual = new ManualRuntime();
  const stock = new BufferStock(manual.runtime.timers);
  const take = (count: number, length = 1_000_000) =>
    Array.from({ length: count }, () => stock.take(length));
  return { manual, stock, take };
}

test('a few messages cause no stock, and a steady flow gets batches of up to 48 MiB', () => {
  const { stock, take } = makeStock();
  const sizes = [8, 1, 16, 32, 48].map((count) => {
    take(count);
    return stock.sizeBytes / MEBIBYTE;
  });
  assert.deepEqual(sizes, [0, 15, 31, 47, 47]);
});

test('every message has its length, and a buffer that no other has', () => {
  const { take } = makeStock();
  const all = take(100);
  assert.deepEqual([...new Set(all.map(({ length }) => length))], [1_000_000]);
  assert.equal(new Set(all.map(({ buffer }) => buffer)).size, 100);
});

test('the stock follows a change of size, and leaves very large messages out', () => {
  const { stock, take } = makeStock();
  take(9);
  take(8, 2 * MEBIBYTE);
  assert.equal(stock.sizeBytes, 15 * MEBIBYTE);
  take(1, 2 * MEBIBYTE);
  const sizeBytes = stock.sizeBytes;
  assert.equal(take(1, 9 * MEBIBYTE + 1)[0]?.buffer.byteLength, 9 * MEBIBYTE + 1);
  take(1, 2 * MEBIBYTE);
  assert.deepEqual([sizeBytes, stock.sizeBytes], [30 * MEBIBYTE, 28 * MEBIBYTE]);
});

test('the stock is dropped when the flow ends, and leaves no timer', () => {
  const { manual, stock, take } = makeStock();
  take(9);
  manual.turn();
  assert.equal(stock.sizeBytes, 15 * MEBIBYTE);
  manual.turn();
  assert.deepEqual([stock.sizeBytes, manual.timers.length], [0, 0]);
});
