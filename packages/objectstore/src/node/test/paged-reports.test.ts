/** The datanode's reporter against the SCM's manager. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReplicaReporter, type ReportedContainer } from '../../datanode/replica-reporter.js';
import type { HeartbeatReply } from '../../rpc/api/heartbeat-api.js';
import { ModelCluster } from '../../scm/model-cluster.test-support.js';

function setUp(count: number) {
  const model = new ModelCluster(1, 1, 1);
  const containers = new Map<number, ReportedContainer>();
  const changed = new Set<number>();
  const put = (containerId: number) => {
    const sizes = { usedBytes: 1, blockCount: 1, commitSequenceId: 1, deletionSequence: 0 };
    const report = { containerId, state: 'closed', ...sizes } as const;
    containers.set(containerId, { report, row: report });
    changed.add(containerId);
  };
  for (let id = 101; id <= 100 + count; id++) put(id);
  const reporter = new ReplicaReporter({ containers, changed }, 4);
  const base = model.nodes[0]!.heartbeat();
  const beat = (fate: 'answered' | 'reply lost' | 'lost' = 'answered') => {
    const heartbeat = { ...base, ...reporter.take() };
    const reply = fate === 'lost' ? undefined : model.call((scm) => scm.heartbeat(heartbeat));
    if (fate === 'answered') reporter.onReply(heartbeat, reply!, false);
    else reporter.onFailure();
    return heartbeat;
  };
  const known = () => model.scm.cluster.nodes.get(base.node.id)!;
  const assertAgreed = () => {
    assert.equal(known().hasReported, true);
    assert.deepEqual(known().replicas.keys().sort(), [...containers.keys()].sort());
  };
  return { model, containers, changed, reporter, put, beat, known, assertAgreed };
}

test('a node counts as reported only with the last page of its report (O-40)', () => {
  const { beat, known, assertAgreed } = setUp(10);
  const steps = [1, 2, 3, 4, 5].map(() => [beat().page?.index, known().hasReported]);
  assert.deepEqual(steps, [
    [undefined, false],
    [0, false],
    [1, false],
    [2, true],
    [undefined, true],
  ]);
  assertAgreed();
});

test('the SCM ends up with the true replicas, whichever messages and leaders are lost', () => {
  const { model, containers, changed, reporter, put, beat, known, assertAgreed } = setUp(30);
  const { random } = model;
  let checks = 0;
  for (let step = 0; step < 3000; step++) {
    // Now and then there are more changes than one heartbeat may carry.
    for (let n = random.chance(1) ? 200 : random.pick([0, 1])!; n > 0; n--) {
      const id = 101 + (random.nextUint32() % 60);
      if (random.chance(50)) put(id);
      else if (containers.delete(id)) changed.add(id);
    }
    if (random.chance(2)) model.changeLeader();
    const fate = random.pick(['answered', 'answered', 'answered', 'reply lost', 'lost'] as const)!;
    beat(fate);
    if (fate !== 'answered' || reporter.isUnfinished || !known().hasReported) continue;
    assertAgreed();
    checks++;
  }
  assert.ok(checks > 500);
});

test('a leader of 0.1.0 gets the report in one message, also after a page', () => {
  const { beat, reporter } = setUp(10);
  beat();
  const page = reporter.take();
  assert.deepEqual([page.page?.index, page.isFullReport], [0, false]);
  const reply: HeartbeatReply = { term: 9, needsFullReport: false, commands: [], intervalMs: 1 };
  reporter.onReply(page, reply, false);
  const whole = reporter.take();
  assert.deepEqual([whole.page, whole.isFullReport, whole.replicas.length], [undefined, true, 10]);
});

test('a new leader asks only some nodes at a time for their reports', () => {
  const model = new ModelCluster(1, 12, 3);
  model.run(3000);
  const scm = model.changeLeader();
  const replies = model.nodes.map((node) => scm.heartbeat(node.heartbeat()));
  assert.equal(replies.filter(({ needsFullReport }) => needsFullReport).length, 8);
  model.run(3000);
  assert.ok(scm.cluster.census.isEveryNodeLive);
});
