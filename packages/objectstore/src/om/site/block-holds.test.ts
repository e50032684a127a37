import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BlockHolds } from './block-holds.js';

test('no block is held for a copy while the cluster is full, or after an hour', () => {
  let [nowMs, isFull] = [1000, false];
  const holds = new BlockHolds(
    () => nowMs,
    () => isFull,
  );
  holds.add();
  assert.equal(holds.sinceMs, 1000);
  isFull = true;
  assert.equal(holds.sinceMs, undefined);
  [nowMs, isFull] = [3_601_000, false];
  assert.equal(holds.sinceMs, undefined);
});
