import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { RecordingStateMachine } from '#src/testing/recording-state-machine.js';

test('groups are spread over as many connections as configured, and each is measured', async () => {
  await using cluster = await MiniCluster.start({
    groups: 4,
    stateMachine: () => new RecordingStateMachine(),
    options: {
      'raft.grpc.server.log.appender.connections': 2,
      'kontiki.grpc.server.log.appender.connection-policy': 'balanced',
    },
  });
  for (const group of cluster.groups) {
    await using client = cluster.client({ group });
    assert.ok((await client.async().send('x')).success);
  }
  const samples = () =>
    [...cluster.servers.values()].flatMap((server) =>
      server.metrics
        .list()
        .filter(({ info }) => info.component === 'append_connections')
        .flatMap((registry) => registry.snapshot()),
    );
  const sum = (what: string) =>
    samples()
      .filter(({ name }) => name.endsWith(`_${what}`))
      .reduce((total, sample) => total + ('value' in sample ? sample.value : 0), 0);
  // Each group has a leader that sends to two followers.
  await eventually('all groups have connections', () => sum('groups') === 8 || undefined);
  assert.ok(sum('messages') >= 8);
  assert.ok(sum('bytes') > sum('messages'));
  const numbers = new Set(samples().map(({ labels }) => labels['connection']));
  assert.deepEqual([...numbers].sort(), ['0', '1']);
});
