import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DOWN, FakeGroup, nodeOf, UNKNOWN_CALL } from './fake-group.test-support.js';

const healthOf = ({ leader }: FakeGroup): string[] =>
  leader.probes.states.map(({ health }) => health);

test('each member is shown with its role, its health and its lag', async () => {
  const group = new FakeGroup('abcd', 'ef');
  const { probes } = group.leader;
  assert.equal(probes.states[1]?.detail, 'it has not answered yet');
  await probes.probeAll();
  Object.assign(group.replies, {
    a: { appliedIndex: 8, problem: 'its log has failed' },
    b: { appliedIndex: 11 },
    c: DOWN,
    d: { appliedIndex: 7, problem: 'it has left' },
    e: UNKNOWN_CALL,
    f: { nodeId: 'x' },
  });
  group.matchIndices['e'] = 6;
  await probes.probeAll();
  const replaced = 'another node, x, answers at its address';
  assert.deepEqual(probes.states, [
    { ...nodeOf('a'), isVoter: true, health: 'failed', detail: 'its log has failed', lag: 2 },
    { ...nodeOf('b'), isVoter: true, health: 'healthy', lag: 0 },
    { ...nodeOf('c'), isVoter: true, health: 'unreachable', detail: 'it is down' },
    { ...nodeOf('d'), isVoter: true, health: 'failed', detail: 'it has left', lag: 3 },
    { ...nodeOf('e'), isVoter: false, health: 'healthy', lag: 4, isOutdated: true },
    { ...nodeOf('f'), isVoter: false, health: 'unreachable', detail: replaced },
  ]);
  assert.equal(group.probed, 'bcdefbcdef');
});

test('a lack of space counts unless a majority of the voters replies and has space', async () => {
  const SHORT = { shortOfSpace: '/data' };
  for (const [voters, replies, expected, rest = ''] of [
    ['a', {}, []],
    ['a', { a: SHORT }, ['/data']],
    ['ab', { b: SHORT }, ['b']],
    ['abc', { a: SHORT, e: SHORT }, []],
    ['abc', { a: SHORT, b: UNKNOWN_CALL }, []],
    ['abc', { b: DOWN, c: DOWN }, []],
    ['abc', { b: SHORT, c: SHORT }, ['b', 'c']],
    ['abc', { a: SHORT, c: DOWN }, ['a'], `, and ${nodeOf('c').address} does not answer`],
  ] as const) {
    const group = new FakeGroup(voters, 'e');
    Object.assign(group.replies, replies);
    await group.leader.probes.probeAll();
    const names = expected.map((id) => (id === '/data' ? id : `/data on ${nodeOf(id).address}`));
    assert.equal(group.leader.shortOfSpace, names.join(' and in ') + rest || undefined);
  }
});

test('a member is behind after four seconds without an entry or a heartbeat', async () => {
  const group = new FakeGroup('abcd');
  const { probes } = group.leader;
  await group.runtime.advance(1000);
  group.replies['b'] = { appliedIndex: 9 };
  group.silencesMs['c'] = 4000;
  for (const [ms, expected] of [
    [0, 'healthy'],
    [4000, 'healthy'],
    [1, 'behind'],
  ] as const) {
    await group.runtime.advance(ms);
    await probes.probeAll();
    assert.deepEqual(healthOf(group), ['healthy', expected, 'healthy', 'healthy']);
  }
  group.replies['b'] = {};
  group.silencesMs['c'] = 4001;
  await probes.probeAll();
  assert.deepEqual(healthOf(group), ['healthy', 'healthy', 'behind', 'healthy']);
});

test('a listener has caught up if it is healthy and has every committed entry', async () => {
  const group = new FakeGroup('a', 'bcd');
  group.matchIndices['c'] = 9;
  group.replies['d'] = { problem: 'it has failed' };
  await group.leader.probes.probeAll();
  const caughtUp = group.roster.listeners.filter((one) => group.leader.probes.isCaughtUp(one));
  assert.deepEqual(caughtUp, [nodeOf('b')]);
});

test('the clock of a voter counts from the middle of its probe, for ten seconds', async () => {
  const group = new FakeGroup('abcd', 'e');
  Object.assign(group.replies, { b: { wallTimeMs: 5000 }, c: UNKNOWN_CALL, d: DOWN });
  group.delaysMs['b'] = 200;
  await group.runtime.advance(1000);
  await group.runtime.finish(group.leader.probes.probeAll());
  assert.deepEqual(group.leader.voterClocks, { size: 3, timesMs: [5100] });
  await group.runtime.advance(9999);
  assert.deepEqual(group.leader.voterClocks, { size: 3, timesMs: [15_099] });
  await group.runtime.advance(1);
  assert.deepEqual(group.leader.voterClocks, { size: 3, timesMs: [] });
});

test('a fresh round probes again after a probe in flight, unless that member hangs', async () => {
  const group = new FakeGroup('abc');
  const { probes } = group.leader;
  group.replies['c'] = DOWN;
  await probes.probeAll();
  Object.assign(group.delaysMs, { b: 100, c: 100 });
  group.probed = '';
  const rounds = [probes.probeAll(), probes.probeAll(), probes.probeAfresh()];
  await group.runtime.finish(Promise.all(rounds));
  assert.equal(group.probed, 'bcb');
  await group.runtime.finish(probes.probeAfresh());
  assert.equal(group.probed, 'bcbbc');
});

test('what was known of a member is forgotten when it leaves', async () => {
  const group = new FakeGroup('abc');
  const { roster, leader } = group;
  await leader.probes.probeAll();
  group.roster = { voters: [nodeOf('a'), nodeOf('c')], listeners: [] };
  await leader.probes.probeAll();
  group.roster = roster;
  assert.deepEqual(healthOf(group), ['healthy', 'unreachable', 'healthy']);
});
