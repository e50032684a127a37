import assert from 'node:assert/strict';
import { test } from 'node:test';
import { usableBytesIn } from './capacity.js';

test('the space for objects leaves out redundancy, and what uneven drives cannot use', () => {
  const [single, mirror, rs22] = [
    { k: 1, m: 0 },
    { k: 1, m: 1 },
    { k: 2, m: 2 },
  ];
  assert.equal(usableBytesIn([100, 20], single), 120);
  assert.equal(usableBytesIn([100, 20], mirror), 20);
  assert.equal(usableBytesIn([100, 100, 100], mirror), 150);
  assert.equal(usableBytesIn([100, 20, 30], mirror), 50);
  assert.equal(usableBytesIn([100, 100, 100, 100], rs22), 200);
  assert.equal(usableBytesIn([100, 100, 100, 10], rs22), 20);
  assert.equal(usableBytesIn([100, 100], rs22), 100);
  assert.equal(usableBytesIn([], rs22), 0);
});
