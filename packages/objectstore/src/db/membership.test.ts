import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DOWN, FakeGroup, nodeOf, UNKNOWN_CALL } from './fake-group.test-support.js';

const add = ({ runtime, leader }: FakeGroup, id: string, at = id): Promise<void> =>
  runtime.finish(leader.membership.add({ id, address: nodeOf(at).address }));

test('nodes join as listeners and vote in pairs, and a repeated join changes nothing', async () => {
  const group = new FakeGroup('a');
  for (const id of 'bbcc') await add(group, id);
  assert.deepEqual(group.changes, ['a/b', 'a/bc', 'abc/']);
  assert.equal(group.runtime.clock.nowMs(), 0);
});

test('at level 1 a node joins as a voter, also if it runs 0.1.0', async () => {
  const group = new FakeGroup('ab');
  group.storedLevel = 1;
  group.replies['c'] = UNKNOWN_CALL;
  await add(group, 'c');
  assert.deepEqual([group.changes, group.probed], [['abc/'], 'c']);
});

test('nothing changes for a newcomer that is down, is another node, or is too old', async () => {
  for (const [reply, refusal] of [
    [DOWN, { reason: 'Unavailable', message: /cannot call the joining node: it is down/ }],
    [new TypeError('a bug'), TypeError],
    [{ nodeId: 'x' }, { reason: 'InvalidConfiguration' }],
    [{ level: 1 }, { reason: 'UnsupportedFormat' }],
    [UNKNOWN_CALL, { reason: 'UnsupportedFormat' }],
  ] as const) {
    const group = new FakeGroup('a');
    group.replies['b'] = reply;
    await assert.rejects(add(group, 'b'), refusal);
    assert.deepEqual(group.changes, []);
  }
});

test('a voter that moves keeps its vote, and a new node at its address replaces it', async () => {
  const group = new FakeGroup('abc');
  group.replies['x'] = DOWN;
  await add(group, 'c', 'x');
  assert.deepEqual(group.roster.voters.at(-1), { id: 'c', address: 'x:1' });
  group.replies['x'] = { nodeId: 'd' };
  await add(group, 'd', 'x');
  assert.deepEqual(group.changes, ['abc/', 'ab/', 'ab/d', 'abd/']);
});

test('a join waits for the log through eight probes, and no longer', async () => {
  const group = new FakeGroup('ab');
  group.matchIndices['c'] = 9;
  await add(group, 'c');
  assert.deepEqual([group.changes, group.probed], [['ab/c'], `c${'bc'.repeat(8)}`]);
  assert.equal(group.runtime.clock.nowMs(), 1060);
});

test('no listener is promoted into a group without a running majority', async () => {
  const group = new FakeGroup('abcd', 'e');
  const promote = () =>
    group.leader.probes.probeAll().then(() => group.leader.membership.promote());
  Object.assign(group.replies, { b: DOWN, c: DOWN, d: DOWN });
  await promote();
  assert.deepEqual(group.changes, []);
  group.replies['d'] = {};
  await promote();
  assert.deepEqual(group.changes, ['abcde/']);
});

test('a listener replaces a removed voter, and an unknown id changes nothing', async () => {
  const group = new FakeGroup('abc', 'de');
  const { membership } = group.leader;
  await membership.checkRemoval('c');
  for (const id of 'xec') await membership.remove(id);
  assert.deepEqual(group.changes, ['abc/d', 'abd/']);
});

test('a removal is refused if it leaves no voter, or no running majority', async () => {
  await assert.rejects(new FakeGroup('a').leader.membership.remove('a'), /the last OM member/);
  const group = new FakeGroup('abc', 'd');
  Object.assign(group.replies, { b: DOWN, d: DOWN });
  const refusal = /without c:1 the OM would have no running majority.* because b:1 does not serve/;
  await assert.rejects(group.leader.membership.checkRemoval('c'), refusal);
  await assert.rejects(group.leader.membership.remove('c'), refusal);
  await group.leader.membership.remove('b');
  assert.deepEqual(group.changes, ['ac/d']);
});

test('changes run one at a time, and none after the end of the leadership', async () => {
  const group = new FakeGroup('abc', 'de');
  const { membership, probes } = group.leader;
  await probes.probeAll();
  await Promise.all([membership.remove('c'), membership.promote(), membership.remove('e')]);
  assert.deepEqual(group.changes, ['abd/e', 'abd/']);
  group.leader.end();
  await assert.rejects(membership.remove('d'), /the leadership has ended/);
});

test('a promotion does not wait for another change, and runs once that is done', async () => {
  const group = new FakeGroup('a', 'bc');
  const { membership, probes } = group.leader;
  await probes.probeAll();
  await Promise.all([membership.checkRemoval('b'), membership.promote()]);
  assert.deepEqual(group.changes, []);
  await membership.promote();
  assert.deepEqual(group.changes, ['abc/']);
});
