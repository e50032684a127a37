import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ExpiringMap } from './tokens.js';

test('entries expire, and the oldest makes room', () => {
  let nowMs = 0;
  const map = new ExpiringMap<number>(100, 2, () => nowMs);
  const tokens = [1, 2, 3].map((value) => map.issue(value));
  const values = () => tokens.map((token) => map.get(token));
  nowMs = 99;
  assert.deepEqual(values(), [undefined, 2, 3]);
  nowMs = 100;
  assert.deepEqual(values(), [undefined, undefined, undefined]);
});
