import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freeBytes } from './free-bytes.js';

test('a whole buffer is freed, and a view of a larger one is not', () => {
  const bytes = Buffer.allocUnsafeSlow(65_536);
  freeBytes(bytes.subarray(1));
  assert.equal(bytes.length, 65_536);
  freeBytes(bytes);
  assert.equal(bytes.length, 0);
});
