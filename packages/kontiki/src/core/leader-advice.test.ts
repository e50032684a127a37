import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type LeaderAdvice, NO_ADVICE } from './leader-advice.js';
import { LossyCluster } from './scenario/lossy-cluster.test-support.js';

/** Three voters, led by n1, which has the highest priority. */
function start(seed: number) {
  const cluster = new LossyCluster({ seed, size: 3, priorities: { n1: 1 } });
  cluster.pass(1000);
  assert.equal(cluster.leaderId(), 'n1');
  const advise = (ids: string, advice: LeaderAdvice) => {
    for (const id of ids.split(',')) cluster.node(id).engine.advise(advice, cluster.nowMs);
  };
  return { cluster, advise };
}

test('an advised successor leads in spite of priorities, until the advice ends', () => {
  const { cluster, advise } = start(1);
  advise('n1', { avoided: ['n1'], successor: 'n3' });
  advise('n2,n3', { avoided: ['n1'] });
  cluster.pass(200);
  assert.equal(cluster.leaderId(), 'n3');
  const term = cluster.node('n3').engine.currentTerm;
  cluster.pass(60_000);
  assert.equal(cluster.node('n3').engine.currentTerm, term);
  advise('n1,n2,n3', NO_ADVICE);
  cluster.pass(1000);
  assert.equal(cluster.leaderId(), 'n1');
});

test('a cut-off leader gives way although only it has the last entries', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { cluster, advise } = start(seed);
    cluster.isLost = (message) =>
      message.kind === 'append' && message.from === 'n1' && message.request.entries.length > 0;
    cluster.act('write', 'n1');
    advise('n1', { avoided: ['n1'], isCutOff: true });
    advise('n2,n3', { avoided: ['n1'] });
    cluster.pass(1000);
    assert.match(cluster.leaderId() ?? 'none', /n[23]/, `seed ${seed}`);
  }
});

test('a cut-off server leads in the end if no other can', () => {
  const { cluster, advise } = start(2);
  for (const id of ['n2', 'n3']) cluster.node(id).engine.setElectionsPaused(true, cluster.nowMs);
  advise('n1', { avoided: ['n1'], isCutOff: true });
  const term = cluster.node('n1').engine.currentTerm;
  cluster.pass(30_000);
  assert.ok(cluster.node('n1').engine.currentTerm > term);
});
