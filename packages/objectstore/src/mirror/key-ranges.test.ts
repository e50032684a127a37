import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyRanges } from './key-ranges.js';

function rangesOf(sizeBytes: number, copies: number): string {
  const ranges = new KeyRanges();
  const keys = [...'abcdefghijklmnop'];
  ranges.divide(
    keys.toReversed().map((firstKey) => ({ name: '', firstKey, sizeBytes })),
    copies,
  );
  return keys.map((key) => ranges.rangeOf(`${key}x`)).join('');
}

test('a large database has four equal ranges for each copy, and a small one has one', () => {
  assert.equal(rangesOf(2 ** 30, 2), '0011223344556677');
  assert.equal(rangesOf(2 ** 23, 2), '0000000011111111');
  assert.equal(rangesOf(2 ** 20, 2), '0000000000000000');
});
