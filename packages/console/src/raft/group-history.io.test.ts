import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterSurveyor } from 'kontiki/inspect';
import { eventually, MiniCluster, RecordingStateMachine } from 'kontiki/testing';
import { GroupHistory } from './group-history.js';
import { Timeline } from './timeline.js';

test('an outdated survey says nothing about health, and a removed group is forgotten', async () => {
  const stateMachine = () => new RecordingStateMachine();
  await using cluster = await MiniCluster.start({ rpc: 'grpc', servers: 1, stateMachine });
  await using surveyor = new ClusterSurveyor({ peers: cluster.peers, timeoutMs: 60_000 });
  const { groupId } = cluster.group;
  await surveyor.discover();
  const history = new GroupHistory(groupId, new Timeline());
  const healthWith = (maxAgeMs: number, silent: [string, number][] = []) =>
    history.summary({ maxAgeMs, silentSinceMs: new Map(silent) }).health;
  assert.equal(healthWith(1e9), 'unknown');
  await eventually('a leader', async () => {
    history.record((await surveyor.survey(groupId))!);
    return healthWith(1e9) !== 'error';
  });
  assert.notEqual(healthWith(1e9), 'unknown');
  assert.equal(healthWith(0), 'unknown');
  assert.equal(healthWith(1e9, [[cluster.peer('n0').address, performance.now()]]), 'unknown');

  await using client = cluster.client();
  await client.groupManagement('n0').remove(groupId);
  await surveyor.discover();
  assert.deepEqual(surveyor.groups, []);
});

test('a slow fsync is a finding while it is recent, and not once the group is idle', async () => {
  const stateMachine = () => new RecordingStateMachine();
  await using cluster = await MiniCluster.start({ rpc: 'grpc', servers: 1, stateMachine });
  await using surveyor = new ClusterSurveyor({ peers: cluster.peers, timeoutMs: 60_000 });
  await surveyor.discover();
  const { groupId } = cluster.group;
  const real = (await surveyor.survey(groupId))!;
  const history = new GroupHistory(groupId, new Timeline());
  const isSlowAt = (atMs: number, syncs: number) => {
    const values = { 'sync.count': syncs, 'sync.ms': syncs * 500, 'sync.p99Ms': 500 };
    const members = real.members.map((member) => ({
      ...member,
      info: { ...member.info!, diagnostics: { values, notes: {} } },
    }));
    history.record({ groupId, members, atMs });
    const { findings } = history.report({ maxAgeMs: 1e9, silentSinceMs: new Map() });
    return findings.some(({ what }) => what.includes('is slow'));
  };
  assert.deepEqual(
    [isSlowAt(0, 1), isSlowAt(1000, 2), isSlowAt(10_000, 2), isSlowAt(20_000, 2)],
    [false, true, true, false],
  );
});
