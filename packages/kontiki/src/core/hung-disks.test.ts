import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LossyCluster } from './scenario/lossy-cluster.test-support.js';
import type { SimNode } from './scenario/node.test-support.js';

const SECOND_MS = 1000;

function hang(node: SimNode): void {
  node.holdFlush = true;
  node.holdMetadata = true;
}

function recover(node: SimNode): void {
  node.holdFlush = false;
  node.holdMetadata = false;
}

test('a leader whose disk hangs steps down, and leads again when it works', () => {
  const cluster = new LossyCluster({ seed: 9, size: 3, priorities: { n1: 1 } });
  cluster.pass(SECOND_MS);
  hang(cluster.node('n1'));
  cluster.act('write', 'n1');
  // The disk may only be busy.
  cluster.pass(15 * SECOND_MS);
  assert.equal(cluster.leaderId(), 'n1');
  assert.equal(cluster.node('n1').engine.commitIndex, 0);
  cluster.pass(10 * SECOND_MS);
  const leader = cluster.node(cluster.leaderId() ?? '');
  assert.notEqual(leader.id, 'n1');
  assert.ok(leader.engine.commitIndex > 1);
  assert.equal(leader.disk.log[1]?.payload, 'w1');
  recover(cluster.node('n1'));
  cluster.pass(5 * SECOND_MS);
  assert.equal(cluster.leaderId(), 'n1');
});

test('a leader whose log alone hangs does not regain leadership before it recovers', () => {
  const cluster = new LossyCluster({ seed: 10, size: 3, priorities: { n1: 1 } });
  cluster.pass(SECOND_MS);
  const node = cluster.node('n1');
  node.holdFlush = true;
  for (let i = 0; i < 60; i++) {
    cluster.act('write', 'n1');
    cluster.pass(SECOND_MS);
    assert.equal(cluster.leaderId() === 'n1', node.engine.currentTerm === 1);
  }
  assert.notEqual(cluster.leaderId() ?? 'n1', 'n1');
});

test('a leader does not step down for its disk when the others have stored no more', () => {
  const cluster = new LossyCluster({ seed: 9, size: 3, priorities: { n1: 1 } });
  cluster.pass(SECOND_MS);
  for (const node of cluster.nodes.values()) hang(node);
  cluster.act('write', 'n1');
  cluster.pass(60 * SECOND_MS);
  assert.equal(cluster.node('n1').engine.currentTerm, 1);
  assert.equal(cluster.leaderId(), 'n1');
});

test('the gap rule holds commits back for a slow disk, and not for one that hangs', () => {
  const config = { followerGapRatioMax: 0.5, writeElementLimit: 8 };
  const cluster = new LossyCluster({ seed: 9, size: 3, priorities: { n1: 1 }, config });
  cluster.pass(SECOND_MS);
  hang(cluster.node('n3'));
  for (let i = 0; i < 20; i++) cluster.act('write', 'n1');
  cluster.pass(SECOND_MS);
  const { engine } = cluster.node('n1');
  assert.equal(engine.commitIndex, 4);
  cluster.pass(3 * SECOND_MS);
  assert.equal(engine.commitIndex, engine.lastIndex);
});
