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
  // More nodes have more open containers, but a review of those at rest would add one each.
  const larger = measureScale(80, 300, 5000);
  const added = (larger.deadNode.reviews - deadNode.reviews) / (larger.containers - containers);
  assert.ok(added < 0.5, `${added} reviews for each further container`);
});
