import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  assertOnMajority,
  assertSameLog,
  assertWrites,
  countEntries,
  logContains,
  writesIn,
} from './log-assertions.js';
import { MiniCluster } from './mini-cluster.js';
import { bytes, text } from './recording-state-machine.js';
import { TestStateMachine } from './test-state-machine.js';

const SHORTLY = { timeoutMs: 30 };

test('assertions check the contents of the logs of a cluster', async () => {
  await using cluster = await MiniCluster.start({ stateMachine: () => new TestStateMachine() });
  const leader = await cluster.waitForLeader();
  for (const one of ['a', 'b', 'c']) await cluster.write(bytes(one));
  await assertOnMajority(cluster, ['a', bytes('c')]);
  await assertWrites(leader, ['a', 'b', 'c'], { minTerm: leader.currentTerm });
  assert.deepEqual(
    (await writesIn(leader)).map(({ content }) => text(content)),
    ['a', 'b', 'c'],
  );
  assert.equal(await logContains(leader, ['a', 'c']), true);
  assert.equal(await logContains(leader, ['c', 'a']), false);
  const counts = await countEntries(leader);
  assert.equal(counts.writes, 3);
  assert.ok(counts.configurations >= 1);
  for (const follower of cluster.followers()) await assertSameLog(leader, follower);

  await assert.rejects(assertOnMajority(cluster, ['z'], 30), {
    code: 'KONTIKI_CONDITION_TIMEOUT',
    message: /a majority has "z"/,
  });
  for (const [contents, message] of [
    [['a', 'b'], /has "c" at \d+, too/],
    [['a', 'b', 'c', 'd'], /ends before "d"/],
    [['a', 'x', 'c'], /has "b" at \d+, not "x"/],
  ] as const) {
    const code = 'KONTIKI_CLUSTER_ASSERTION';
    await assert.rejects(assertWrites(leader, contents, SHORTLY), { code, message });
  }
  await assert.rejects(assertWrites(leader, ['a', 'b', 'c'], { ...SHORTLY, minTerm: 1000 }), {
    message: /has term \d+ at \d+/,
  });
});

test('a write on a minority is not on a majority, and its log differs', async () => {
  await using cluster = await MiniCluster.start({ stateMachine: () => new TestStateMachine() });
  const leader = await cluster.waitForLeader();
  await cluster.waitForAgreement();
  cluster.isolate(cluster.idOf(leader));
  const write = leader.submitClientRequest(cluster.request(bytes('alone')));
  await assertWrites(leader, ['alone']);
  await assert.rejects(assertOnMajority(cluster, ['alone'], 30));
  const next = await cluster.waitForOtherLeader(cluster.idOf(leader));
  await cluster.waitForOtherLeader(cluster.idOf(leader));
  await assert.rejects(assertSameLog(leader, next, SHORTLY), {
    code: 'KONTIKI_CLUSTER_ASSERTION',
    message: /differ at \d+: an entry of term \d+/,
  });
  assert.equal((await write).success, false);
});

test('logs are compared until the lagging one has caught up', async () => {
  await using cluster = await MiniCluster.start({ stateMachine: () => new TestStateMachine() });
  const leader = await cluster.waitForLeader();
  await cluster.waitForAgreement();
  const [behind] = cluster.followers();
  assert.ok(behind);
  const held = cluster.links.hold({ to: cluster.idOf(behind), kind: 'appendEntries' });
  await cluster.write(bytes('news'));
  await assert.rejects(assertSameLog(leader, behind, SHORTLY), { message: /and no entry$/ });
  const compared = assertSameLog(leader, behind);
  held.end();
  await compared;
});
