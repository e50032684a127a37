import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LossyCluster } from './scenario/lossy-cluster.test-support.js';

const SECOND_MS = 1000;
const MINUTE_MS = 60 * SECOND_MS;

/** The fraction of the time during which there is a leader. */
function ledPart(cluster: LossyCluster, ms: number): number {
  const stepMs = 10;
  let led = 0;
  for (let passed = 0; passed < ms; passed += stepMs) {
    cluster.pass(stepMs);
    if (cluster.leaderId() !== undefined) led += stepMs;
  }
  return led / ms;
}

test('a preferred voter whose requests are lost disrupts little, and leads once it can', () => {
  const cluster = new LossyCluster({ seed: 5, size: 3, priorities: { n1: 1 } });
  cluster.pass(SECOND_MS);
  assert.equal(cluster.leaderId(), 'n1');
  cluster.act('stop', 'n1');
  cluster.pass(2 * SECOND_MS);
  cluster.isLost = ({ from, kind }) => from === 'n1' && !kind.endsWith('Reply');
  cluster.act('start', 'n1');
  const led = ledPart(cluster, MINUTE_MS);
  assert.ok(led > 0.9, `${led}`);
  cluster.isLost = () => false;
  cluster.pass(10 * MINUTE_MS);
  assert.equal(cluster.leaderId(), 'n1');
});

test('a paused voter of higher priority with a longer log does not refuse forever', () => {
  const cluster = new LossyCluster({ seed: 6, size: 3, priorities: { n1: 1 } });
  cluster.pass(SECOND_MS);
  const { engine } = cluster.node('n1');
  engine.setElectionsPaused(true, cluster.nowMs);
  cluster.isLost = ({ from, kind }) => from === 'n1' && kind === 'append';
  cluster.act('write', 'n1');
  engine.transferLeadership(1, undefined, 0, cluster.nowMs);
  cluster.pass(3 * SECOND_MS);
  assert.notEqual(cluster.leaderId() ?? 'n1', 'n1');
  cluster.isLost = () => false;
  engine.setElectionsPaused(false, cluster.nowMs);
  cluster.pass(3 * SECOND_MS);
  assert.equal(cluster.leaderId(), 'n1');
});

test('a top-priority voter that reaches only one peer leaves the rest with a leader', () => {
  const priorities = { n1: 3, n2: 2, n3: 1 };
  const cluster = new LossyCluster({ seed: 7, size: 4, priorities });
  cluster.pass(SECOND_MS);
  for (const link of ['n1-n3', 'n1-n4']) cluster.act('cut', link);
  const led = ledPart(cluster, MINUTE_MS);
  assert.ok(led > 0.8, `${led}`);
});
