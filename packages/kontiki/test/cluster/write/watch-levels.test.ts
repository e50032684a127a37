/** Watches of a cluster (spec: consensus 7.5, client 13). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftClient } from '#src/client/index.js';
import { NotLeaderException, NotReplicatedException } from '#src/protocol/exceptions.js';
import {
  type RaftClientReply,
  ReplicationLevel,
  type RequestType,
} from '#src/protocol/requests.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { followerOf } from '#src/testing/cluster/snapshot-helpers.test-support.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine } from '#src/testing/recording-state-machine.js';

const SHORT = { 'raft.server.watch.timeout': 300, 'raft.server.watch.timeout.denomination': 100 };
const { MAJORITY, ALL, MAJORITY_COMMITTED, ALL_COMMITTED } = ReplicationLevel;

function start(options = {}): Promise<MiniCluster> {
  return MiniCluster.start({ stateMachine: () => new RecordingStateMachine(), options });
}

function write(replication: ReplicationLevel): RequestType {
  return { kind: 'write', replication };
}

/** A busy machine may need more than one short watch. */
function reached(
  client: RaftClient,
  index: number,
  level: ReplicationLevel,
): Promise<RaftClientReply> {
  return eventually(`level ${level} is reached`, async () => {
    try {
      return await client.async().watch(index, level);
    } catch (error) {
      if (error instanceof NotReplicatedException) return undefined;
      throw error;
    }
  });
}

test('with a server down, the majority levels are reached and the ALL levels are not', async () => {
  await using cluster = await start(SHORT);
  const [, follower] = await followerOf(cluster);
  await cluster.stopServer(follower);
  await using client = RaftClient.create({ group: cluster.group, transport: cluster.transport() });
  const { logIndex } = await client.async().send('a');
  for (const level of [MAJORITY, MAJORITY_COMMITTED]) {
    const reply = await reached(client, logIndex, level);
    assert.ok(reply.logIndex >= logIndex);
  }
  for (const level of [ALL, ALL_COMMITTED]) {
    await assert.rejects(client.async().watch(logIndex, level), (error) => {
      assert.ok(error instanceof NotReplicatedException);
      assert.equal(error.replication, level);
      return true;
    });
  }
});

test('the blocking API retries a watch after a timeout until the level is reached', async () => {
  await using cluster = await start(SHORT);
  const [, follower] = await followerOf(cluster);
  await cluster.stopServer(follower);
  await using client = RaftClient.create({ group: cluster.group, transport: cluster.transport() });
  const { logIndex } = await client.async().send('a');
  const watch = client.io().watch(logIndex, ALL_COMMITTED);
  await assert.rejects(client.async().watch(logIndex, ALL_COMMITTED), NotReplicatedException);
  await cluster.startServer(follower);
  assert.ok((await watch).logIndex >= logIndex);
});

test('a retried write waits for the requested replication level (RATIS-270)', async () => {
  await using cluster = await start({ ...SHORT, ...LASTING_LEADER });
  const [leader, follower] = await followerOf(cluster);
  await cluster.stopServer(follower);
  const request = cluster.request(bytes('a'), {}, write(ALL));
  for (let i = 0; i < 2; i++) {
    const reply = await cluster.division(leader).submitClientRequest(request);
    assert.ok(reply.exception instanceof NotReplicatedException, `attempt ${i}`);
  }
  await cluster.startServer(follower);
  await cluster.waitForAgreement();
  await eventually('the retry succeeds', async () => {
    const { success } = await cluster.division(leader).submitClientRequest(request);
    return success;
  });
  const { applied } = cluster.division(leader).stateMachine as RecordingStateMachine;
  assert.deepEqual(applied, ['a']);
});

test('a stopping leader rejects its watches, and the client retries at the next', async () => {
  await using cluster = await start();
  await using client = RaftClient.create({ group: cluster.group, transport: cluster.transport() });
  const { logIndex } = await client.async().send('a');
  const [leader] = await followerOf(cluster);
  const type: RequestType = { kind: 'watch', index: logIndex + 100, replication: MAJORITY };
  const refused = cluster
    .division(leader)
    .submitClientRequest(cluster.request(new Uint8Array(0), {}, type));
  const watch = client.async().watch(logIndex + 20, MAJORITY);
  await client.io().sendReadOnly('all');
  await cluster.stopServer(leader);
  assert.ok((await refused).exception instanceof NotLeaderException);
  for (let i = 0; i < 21; i++) await client.async().send(`w${i}`);
  assert.ok((await watch).logIndex >= logIndex + 20);
});

test('listeners do not count toward any level', async () => {
  await using cluster = await start();
  const listener = await cluster.startNewServer();
  await using client = RaftClient.create({ group: cluster.group, transport: cluster.transport() });
  await client.admin().setConfiguration(cluster.peers, [listener]);
  await eventually('it listens', () => cluster.division(listener.id).roleInfo.role === 3);
  await cluster.stopServer(listener.id);
  const { logIndex } = await client.async().send('a');
  for (const level of Object.values(ReplicationLevel)) {
    assert.ok((await client.async().watch(logIndex, level)).logIndex >= logIndex);
  }
});

test('during a configuration change, a watch waits for both sets of voters', async () => {
  await using cluster = await start();
  const added = await cluster.startNewServer();
  await using client = RaftClient.create({ group: cluster.group, transport: cluster.transport() });
  const [leader, follower] = await followerOf(cluster);
  const { logIndex } = await client.async().send('a');
  const kept = cluster.peers.filter(({ id }) => id !== follower);
  await client.admin().setConfiguration([...kept, added]);
  await cluster.stopServer(follower);
  const next = await client.async().send('b');
  assert.ok((await client.async().watch(next.logIndex, ALL_COMMITTED)).logIndex > logIndex);
  for (const id of [leader, added.id]) {
    assert.ok(cluster.division(id).commitIndex >= next.logIndex, id);
  }
});

test('an aborted watch does not affect the others on its stream', async () => {
  await using cluster = await start();
  await using client = RaftClient.create({ group: cluster.group, transport: cluster.transport() });
  const { logIndex } = await client.async().send('a');
  const abort = new AbortController();
  const given = client.async().watch(logIndex + 1000, MAJORITY, { signal: abort.signal });
  const kept = client.async().watch(logIndex + 1, MAJORITY);
  abort.abort();
  await assert.rejects(given, { name: 'AbortError' });
  await client.async().send('b');
  assert.ok((await kept).logIndex > logIndex);
});
