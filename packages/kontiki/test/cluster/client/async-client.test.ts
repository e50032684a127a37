import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftClient, type RaftClientOptions } from '#src/client/index.js';
import { toError } from '#src/common/errors.js';
import { RaftProperties } from '#src/config/raft-properties.js';
import type { RaftOptions } from '#src/config/registry.js';
import { TimeDuration } from '#src/config/time-duration.js';
import {
  AlreadyClosedException,
  GroupMismatchException,
  RaftRetryFailureException,
  StateMachineException,
  TimeoutIOException,
} from '#src/protocol/exceptions.js';
import { createGroup } from '#src/protocol/group.js';
import { RaftGroupId } from '#src/protocol/ids.js';
import { ReplicationLevel } from '#src/protocol/requests.js';
import { ExceptionDependentRetry } from '#src/protocol/retry/exception-dependent.js';
import {
  NO_RETRY,
  RETRY_FOREVER_NO_SLEEP,
  RetryForeverWithSleep,
  RetryLimited,
} from '#src/protocol/retry/simple-policies.js';
import { MemoryNetwork, MemoryTransport } from '#src/rpc/memory/index.js';
import { nodeRuntime } from '#src/runtime/index.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';

/** Disables the client's dummy request, which would fail first. */
const NO_DUMMY = { 'raft.client.async.experimental.send-dummy-request': false };

const OTHER_GROUP_ID = RaftGroupId.parse('11111111-2222-4333-8444-555555555555');

function start(servers: number, options: RaftOptions = {}): Promise<MiniCluster> {
  return MiniCluster.start({
    servers,
    stateMachine: () => new TestStateMachine({ data: true }),
    options,
  });
}

function machineOf(cluster: MiniCluster, id: string): TestStateMachine {
  return cluster.division(id).stateMachine as TestStateMachine;
}

function clientOf(
  cluster: MiniCluster,
  fields: Partial<RaftClientOptions> = {},
  properties: RaftOptions = {},
): RaftClient {
  return RaftClient.create({
    group: cluster.group,
    transport: cluster.transport(),
    properties: RaftProperties.from(properties),
    ...fields,
  });
}

/** The rejection reason of each promise. */
async function failuresOf(promises: readonly Promise<unknown>[]): Promise<Error[]> {
  const outcomes = await Promise.allSettled(promises);
  return outcomes.map((one) => {
    assert.equal(one.status, 'rejected');
    return toError(one.reason);
  });
}

function sendAll(client: RaftClient, texts: readonly string[]) {
  return texts.map((one) => client.async().send(bytes(one)));
}

function textsOf(count: number, prefix = 'w'): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i}`);
}

async function followersOf(cluster: MiniCluster): Promise<string[]> {
  const leader = cluster.idOf(await cluster.waitForLeader());
  return cluster.peers.map(({ id }) => id).filter((id) => id !== leader);
}

test('with no server running, the first write fails and later ones are not sent', async () => {
  const runtime = nodeRuntime();
  const transport = new MemoryTransport({ runtime, network: new MemoryNetwork() });
  await using cluster = await start(1);
  const retryPolicy = new RetryLimited(3, TimeDuration.of(10, 'ms'));
  await using client = clientOf(cluster, { transport, retryPolicy }, NO_DUMMY);
  const early = sendAll(client, textsOf(5));
  const later = new Promise<Promise<unknown>[]>((resolve) => {
    runtime.timers.enqueue(() => resolve(sendAll(client, textsOf(5))));
  });
  const [first, ...others] = await failuresOf([...early, ...(await later)]);
  assert.ok(first instanceof RaftRetryFailureException, String(first));
  assert.ok(first.message.includes(String(retryPolicy)), first.message);
  assert.equal(others.length, 9);
  for (const error of others) {
    assert.ok(error instanceof AlreadyClosedException);
    assert.equal(error.cause, first);
  }
  const [last] = await failuresOf(sendAll(client, ['last']));
  assert.ok(last instanceof RaftRetryFailureException, 'it was tried');
});

test('ordered writes continue while a follower goes down and comes back', async () => {
  await using cluster = await start(5);
  for (const { id } of cluster.peers) await cluster.restartServer(id);
  await using client = clientOf(cluster);
  const [away = ''] = await followersOf(cluster);
  const texts = textsOf(100);
  const replies = sendAll(client, texts);
  await cluster.stopServer(away);
  await cluster.startServer(away);
  for (const reply of await Promise.all(replies)) assert.equal(reply.success, true);
  await cluster.waitForAgreement();
  for (const { id } of cluster.peers) assert.deepEqual(machineOf(cluster, id).applied, texts);
});

test('writes of five clients are applied once and in order across leader changes', async (t) => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new RecordingStateMachine(),
  });
  const clients = textsOf(5, 'c').map((name) => ({ name, client: clientOf(cluster) }));
  // Otherwise they would retry forever after a failure.
  t.after(() => Promise.all(clients.map(({ client }) => client.close())));
  const writes = clients.map(async ({ name, client }) => {
    await Promise.all(sendAll(client, textsOf(500, name)));
  });
  const done = Promise.all(writes);
  for (let i = 0; i < 3; i++) {
    const id = cluster.idOf(await cluster.waitForLeader());
    cluster.isolate(id);
    await cluster.waitForOtherLeader(id);
    cluster.rejoin(id);
  }
  await done;
  await cluster.waitForAgreement();
  for (const { stateMachine } of cluster.divisions()) {
    const { applied } = stateMachine as RecordingStateMachine;
    assert.equal(applied.length, 5 * 500);
    for (const { name } of clients) {
      assert.deepEqual(
        applied.filter((one) => one.startsWith(name)),
        textsOf(500, name),
      );
    }
  }
});

test('a stale read queries one server and does not wait', async () => {
  await using cluster = await start(3);
  await using client = clientOf(cluster);
  await Promise.all(sendAll(client, textsOf(10)));
  await cluster.waitForAgreement();
  const [follower = ''] = await followersOf(cluster);
  const { commitIndex } = cluster.division(follower);
  const stale = await client.async().sendStaleRead(bytes('all'), commitIndex, follower);
  const linear = await client.async().sendReadOnly(bytes('all'));
  assert.equal(text(stale.message), text(linear.message));
  assert.equal(stale.serverId, follower);
  for (const api of [client.async(), client.io()]) {
    const [error] = await failuresOf([api.sendStaleRead(bytes('all'), 1e9, follower)]);
    assert.ok(error instanceof StateMachineException);
    assert.match(error.causeClass, /\.StaleReadException$/);
  }
});

test('a write committed by all servers reports that in its commit infos', async () => {
  await using cluster = await start(3);
  await using client = clientOf(cluster);
  const options = { replication: ReplicationLevel.ALL_COMMITTED };
  const writes = textsOf(20).map((one) => client.async().send(bytes(one), options));
  for (const reply of await Promise.all(writes)) {
    assert.equal(reply.commitInfos.length, 3);
    for (const { commitIndex } of reply.commitInfos) assert.ok(commitIndex >= reply.logIndex);
  }
});

test('a write keeps retrying while followers store nothing', async () => {
  await using cluster = await start(3, LASTING_LEADER);
  await using client = clientOf(cluster, {}, { 'raft.client.rpc.request.timeout': '100ms' });
  await client.async().send(bytes('a'));
  const followers = await followersOf(cluster);
  for (const id of followers) machineOf(cluster, id).gate('dataApi.write').close();
  let replied = false;
  const write = client.async().send(bytes('b'));
  void write.finally(() => {
    replied = true;
  });
  const division = await cluster.waitForLeader();
  const { hits } = division.retryCacheStatistics;
  await eventually('the client asked again, twice', () => {
    return division.retryCacheStatistics.hits >= hits + 2;
  });
  assert.equal(replied, false);
  for (const id of followers) machineOf(cluster, id).gate('dataApi.write').open();
  assert.equal((await write).success, true);
  await cluster.waitForAgreement();
  for (const { id } of cluster.peers) assert.deepEqual(machineOf(cluster, id).applied, ['a', 'b']);
});

test('a client redirected by a follower goes to the leader without a delay', async () => {
  await using cluster = await start(3, LASTING_LEADER);
  const [leaderId] = await followersOf(cluster);
  assert.ok(leaderId !== undefined);
  const retryPolicy = new RetryForeverWithSleep(TimeDuration.of(600, 's'));
  await using client = clientOf(cluster, { leaderId, retryPolicy });
  assert.equal((await client.async().send(bytes('a'))).success, true);
  assert.equal(client.leaderId, cluster.idOf(await cluster.waitForLeader()));
});

test('a client of another group gets a group mismatch, and its window is closed', async () => {
  await using cluster = await start(3);
  await cluster.waitForLeader();
  const group = createGroup(OTHER_GROUP_ID, cluster.peers);
  await using client = clientOf(cluster, { group }, NO_DUMMY);
  const [first, ...others] = await failuresOf(sendAll(client, textsOf(5)));
  assert.ok(first instanceof GroupMismatchException);
  assert.equal(others.length, 4);
  for (const error of others) {
    assert.ok(error instanceof AlreadyClosedException);
    assert.equal(error.cause, first);
  }
});

test('requests of another group are refused on every path', async () => {
  await using cluster = await start(3);
  await cluster.waitForLeader();
  const group = createGroup(OTHER_GROUP_ID, cluster.peers);
  await using client = clientOf(cluster, { group });
  const failures = await failuresOf([
    client.io().send(bytes('a')),
    client.io().sendReadOnly(bytes('a')),
    client.async().sendReadOnlyUnordered(bytes('a')),
    client.async().watch(1, ReplicationLevel.MAJORITY),
    client.admin().setConfiguration(cluster.peers),
    client.groupManagement('n0').remove(OTHER_GROUP_ID),
    client.groupManagement('n0').info(),
  ]);
  for (const error of failures) assert.ok(error instanceof GroupMismatchException, String(error));
});

test('a write that stalls before the log is retried and eventually succeeds', async () => {
  await using cluster = await start(3, LASTING_LEADER);
  await using client = clientOf(cluster, {}, { 'raft.client.rpc.request.timeout': '100ms' });
  await client.async().send(bytes('a'));
  const leader = cluster.idOf(await cluster.waitForLeader());
  const startGate = machineOf(cluster, leader).gate('startTransaction');
  startGate.close();
  const writes = [client.async().send(bytes('b')), client.io().send(bytes('c'))];
  const division = cluster.division(leader);
  await eventually('the client asked again', () => division.retryCacheStatistics.hits > 1);
  startGate.open();
  for (const write of writes) assert.equal((await write).success, true);
  await cluster.waitForAgreement();
  const { applied } = machineOf(cluster, leader);
  assert.deepEqual([...applied].sort(), ['a', 'b', 'c']);
});

test('a retry policy for timeouts counts the attempts that timed out', async () => {
  await using cluster = await start(1);
  const retryPolicy = new ExceptionDependentRetry({
    defaultPolicy: RETRY_FOREVER_NO_SLEEP,
    policies: [[TimeoutIOException, new RetryLimited(6, TimeDuration.of(1, 'ms'))]],
  });
  const options = { 'raft.client.rpc.request.timeout': '50ms' };
  await cluster.waitForLeader();
  machineOf(cluster, 'n0').gate('dataApi.write').close();
  for (const api of ['async', 'io'] as const) {
    await using client = clientOf(cluster, { retryPolicy }, options);
    const [error] = await failuresOf([client[api]().send(bytes('a'))]);
    assert.ok(error instanceof RaftRetryFailureException, String(error));
    assert.match(error.message, / for 6 attempts with ExceptionDependentRetry/);
    assert.ok(error.cause instanceof TimeoutIOException);
  }
  machineOf(cluster, 'n0').gate('dataApi.write').open();
});

test('a single attempt without a timely reply fails with a timeout', async () => {
  await using cluster = await start(1);
  const options = { 'raft.client.rpc.request.timeout': '100ms' };
  await using client = clientOf(cluster, { retryPolicy: NO_RETRY }, options);
  await cluster.waitForLeader();
  machineOf(cluster, 'n0').gate('startTransaction').close();
  const [error] = await failuresOf([client.io().send(bytes('a'))]);
  assert.ok(error instanceof TimeoutIOException);
  machineOf(cluster, 'n0').gate('startTransaction').open();
});

test('a message stream produces one write per end of request', async () => {
  await using cluster = await start(3);
  await using client = clientOf(cluster);
  const stream = client.messageStream().stream();
  for (const part of '123456789') {
    const options = { endOfRequest: part === '6' };
    assert.equal((await stream.sendAsync(bytes(part), options)).success, true);
  }
  assert.equal((await stream.closeAsync()).success, true);
  await cluster.waitForAgreement();
  for (const { id } of cluster.peers) {
    assert.deepEqual(machineOf(cluster, id).applied, ['123456', '789']);
  }
});
