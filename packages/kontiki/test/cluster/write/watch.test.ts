import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftClient } from '#src/client/index.js';
import { RaftProperties } from '#src/config/raft-properties.js';
import {
  NotReplicatedException,
  ResourceUnavailableException,
  TimeoutIOException,
} from '#src/protocol/exceptions.js';
import { type RaftClientReply, ReplicationLevel } from '#src/protocol/requests.js';
import { NO_RETRY } from '#src/protocol/retry/simple-policies.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes } from '#src/testing/recording-state-machine.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';

function start(servers: number, options = {}): Promise<MiniCluster> {
  return MiniCluster.start({
    servers,
    stateMachine: () => new TestStateMachine({ data: true }),
    options,
  });
}

function machineOf(cluster: MiniCluster, id: string): TestStateMachine {
  return cluster.division(id).stateMachine as TestStateMachine;
}

type Level = keyof typeof ReplicationLevel;

interface Watched {
  readonly level: Level;
  readonly promise: Promise<RaftClientReply>;
  reply?: RaftClientReply;
}

/** Writes, and watches what it wrote at every level, each as soon as its index is known. */
function writeAndWatch(client: RaftClient, count: number): Watched[] {
  return Array.from({ length: count }, (_, i) => {
    const written = client.async().send(bytes(`w${i}`));
    return (Object.keys(ReplicationLevel) as Level[]).map((level) => {
      const promise = written.then((reply) =>
        client.async().watch(reply.logIndex, ReplicationLevel[level]),
      );
      const watched: Watched = { level, promise };
      void promise.then((reply) => Object.assign(watched, { reply }));
      return watched;
    });
  }).flat();
}

for (const count of [1, 20]) {
  test(`watches of ${count} writes complete in the order of their levels`, async () => {
    await using cluster = await start(3, LASTING_LEADER);
    await using client = RaftClient.create({
      group: cluster.group,
      transport: cluster.transport(),
    });
    await client.async().send(bytes('first'));
    const leader = cluster.idOf(await cluster.waitForLeader());
    const [slow = ''] = cluster.peers.map(({ id }) => id).filter((id) => id !== leader);
    machineOf(cluster, leader).gate('startTransaction').close();
    machineOf(cluster, slow).gate('dataApi.write').close();
    const watches = writeAndWatch(client, count);
    const started = machineOf(cluster, leader).gate('startTransaction');
    await eventually('the leader has a write', () => started.passes > 1);
    assert.ok(watches.every(({ reply }) => reply === undefined));
    started.open();

    const byMajority = watches.filter(({ level }) => level.startsWith('MAJORITY'));
    for (const { promise } of byMajority) {
      const reply = await promise;
      assert.equal(reply.success, true);
      assert.equal(reply.commitInfos.length, 3);
      const commits = reply.commitInfos.map(({ commitIndex }) => commitIndex).sort((a, b) => a - b);
      const [least = 0, ...others] = commits;
      assert.ok(least < reply.logIndex);
      assert.ok(others.every((index) => index >= least));
    }
    const byAll = watches.filter(({ level }) => level.startsWith('ALL'));
    assert.ok(byAll.every(({ reply }) => reply === undefined));

    machineOf(cluster, slow).gate('dataApi.write').open();
    for (const { level, promise } of byAll) {
      const reply = await promise;
      assert.equal(reply.success, true);
      if (level === 'ALL_COMMITTED') {
        assert.ok(reply.commitInfos.every(({ commitIndex }) => commitIndex >= reply.logIndex));
      }
    }
  });
}

test('a watch that exceeds the client timeout fails with a timeout', async () => {
  await using cluster = await start(3, { ...LASTING_LEADER, 'raft.server.watch.timeout': '100s' });
  const leaderId = cluster.idOf(await cluster.waitForLeader());
  await using client = RaftClient.create({
    group: cluster.group,
    leaderId,
    transport: cluster.transport(),
    retryPolicy: NO_RETRY,
    properties: RaftProperties.from({ 'raft.client.rpc.watch.request.timeout': '300ms' }),
  });
  const watch = client.async().watch(1000, ReplicationLevel.MAJORITY);
  await assert.rejects(watch, TimeoutIOException);
});

test('watches above the limit are refused, and the others run until they time out', async () => {
  await using cluster = await start(1, {
    'raft.server.watch.element-limit': 10,
    'raft.server.watch.timeout': '4s',
  });
  await cluster.waitForLeader();
  // One client per watch, because a refusal ends the stream and all watches on it.
  const clients = Array.from({ length: 11 }, () =>
    RaftClient.create({
      group: cluster.group,
      transport: cluster.transport(),
      retryPolicy: NO_RETRY,
    }),
  );
  const watches = clients.map((client, i) =>
    client.async().watch(10_001 + i, ReplicationLevel.MAJORITY),
  );
  const outcomes = await Promise.allSettled(watches);
  const failures = outcomes.map((one) => (one.status === 'rejected' ? one.reason : undefined));
  const refused = failures.filter((error) => error instanceof ResourceUnavailableException);
  assert.equal(refused.length, 1);
  const late = failures.filter((error) => error instanceof NotReplicatedException);
  assert.equal(late.length, 10);
  await Promise.all(clients.map((client) => client.close()));
});
