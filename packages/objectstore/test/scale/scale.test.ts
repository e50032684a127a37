import assert from 'node:assert/strict';
import { test } from 'node:test';
import { measureScale } from './measure.js';

test('an idle cluster costs no review, and a dead node reviews in proportion to its replicas', () => {
  const { containers, newLeader, idle, deadNode } = measureScale(60, 900, 5000);
  assert.ok(newLeader.reviews < 1.2 * containers, `${newLeader.reviews} for a new leader`);
  assert.equal(idle.reviews, 0);
  assert.ok(deadNode.copies >= 900 && deadNode.copies < 920, `${deadNode.copies} copies`);
  assert.ok(deadNode.reviews < containers, `${deadNode.reviews} for a dead node`);
});
