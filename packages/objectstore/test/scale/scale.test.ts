import assert from 'node:assert/strict';
import { test } from 'node:test';
import { measureScale } from './measure.js';

test('an idle cluster costs no review, and a dead node some for each of its replicas', () => {
  const { containers, newLeader, idle, deadNode } = measureScale(40, 300, 5000);
  // Each node's first report also has the few open containers reviewed.
  assert.ok(newLeader.reviews < containers + 40 * 64, `${newLeader.reviews} for a new leader`);
  assert.equal(idle.reviews, 0);
  assert.ok(deadNode.copies >= 300 && deadNode.copies < 320, `${deadNode.copies} copies`);
  assert.ok(deadNode.reviews < 20 * 300, `${deadNode.reviews} for a dead node`);
  const { reviews } = measureScale(120, 300, 5000).deadNode;
  assert.ok(reviews < 1.5 * deadNode.reviews, `${reviews} among three times the nodes`);
});
