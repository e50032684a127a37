import assert from 'node:assert/strict';
import { test } from 'node:test';
import { equalAt, equalBytes, unpinned } from './bytes.js';

test('a small view of a large buffer is copied, so that it does not retain the buffer', () => {
  const message = Uint8Array.from({ length: 100_000 }, (_, i) => i % 251);
  const sizes = [0, 10, 1000, 1024, 1025, 20_000];
  const parts = sizes.map((size, i) => message.subarray(i * 7, i * 7 + size));
  const copies = parts.map(unpinned);
  assert.deepEqual(copies, parts);
  for (const copy of copies) assert.ok(copy.buffer.byteLength <= Math.max(8192, copy.length));
});

test('a large part, and a part of a small buffer, are not copied', () => {
  const large = new Uint8Array(100_000).subarray(0, 25_000);
  const small = new Uint8Array(8192).subarray(0, 5);
  assert.equal(unpinned(large), large);
  assert.equal(unpinned(small), small);
});

test('detects a difference in any byte, at any length and offset', () => {
  const whole = Uint8Array.from({ length: 30 }, (_, i) => i);
  for (let length = 0; length <= 21; length++) {
    const part = whole.slice(3, 3 + length);
    assert.ok(equalAt(whole, 3, part));
    assert.ok(equalBytes(whole.subarray(3, 3 + length), part));
    assert.ok(!equalBytes(whole.subarray(3), part));
    for (let i = 0; i < length; i++) assert.ok(!equalAt(whole, 3, part.with(i, 255)));
  }
});

test('nothing matches past the end, not even zeros', () => {
  assert.ok(!equalAt(new Uint8Array(4), 1, new Uint8Array(4)));
});
