/** Message streams across leader changes (spec: client 11, consensus 7.6). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftClient } from '#src/client/index.js';
import { RaftIOException, StreamException } from '#src/protocol/exceptions.js';
import { eventually, WAIT_MS } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine } from '#src/testing/recording-state-machine.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';

function start(): Promise<MiniCluster> {
  return MiniCluster.start({ stateMachine: () => new RecordingStateMachine() });
}

function clientOf(cluster: MiniCluster): RaftClient {
  return RaftClient.create({ group: cluster.group, transport: cluster.transport() });
}

async function leaderOf(cluster: MiniCluster): Promise<string> {
  return cluster.idOf(await cluster.waitForLeader());
}

/** Makes another server the leader, or the same one once more. */
async function changeLeader(cluster: MiniCluster, client: RaftClient, back: boolean) {
  const from = await leaderOf(cluster);
  const to = cluster.peers.find(({ id }) => id !== from)?.id ?? '';
  for (const target of back ? [to, from] : [to]) {
    await client.admin().transferLeadership(target, WAIT_MS);
    await eventually('it leads', () => cluster.division(target).isLeaderReady);
  }
}

for (const back of [false, true]) {
  const whom = back ? 'the same server leads again' : 'another server leads';
  test(`a message whose first part is lost is not written without it: ${whom}`, async () => {
    await using cluster = await start();
    await using client = clientOf(cluster);
    await client.async().send('before');
    const stream = client.messageStream().stream();
    await stream.sendAsync('aa');
    await changeLeader(cluster, client, back);
    const parts = [stream.sendAsync('bb'), stream.sendAsync('cc'), stream.closeAsync()];
    const outcomes = await Promise.allSettled(parts);
    const last = outcomes.at(-1);
    assert.ok(last?.status === 'rejected' && last.reason instanceof StreamException);
    // The client's other calls continue, and the message can be sent again.
    await client.async().send('between');
    await client.messageStream().streamAsync('aabbcc', { submessageBytes: 2 });
    await cluster.waitForAgreement();
    for (const division of cluster.divisions()) {
      const { applied } = division.stateMachine as RecordingStateMachine;
      assert.deepEqual(applied, ['before', 'between', 'aabbcc']);
    }
  });
}

test('a message is not written if its only server restarts between the parts', async () => {
  const stateMachine = () => new RecordingStateMachine();
  await using cluster = await MiniCluster.start({ servers: 1, stateMachine });
  await using client = clientOf(cluster);
  await client.async().send('before');
  const stream = client.messageStream().stream();
  await stream.sendAsync('aa');
  await cluster.killServer('n0');
  await cluster.startServer('n0');
  await assert.rejects(stream.sendAsync('bb'), StreamException);
  await assert.rejects(stream.sendAsync('cc', { endOfRequest: true }), StreamException);
  await client.messageStream().streamAsync('aabbcc', { submessageBytes: 2 });
  const { applied } = cluster.division('n0').stateMachine as RecordingStateMachine;
  assert.deepEqual(applied, ['before', 'aabbcc']);
});

test('a leader that is transferring leadership accepts the parts of a message', async () => {
  await using cluster = await start();
  await using client = clientOf(cluster);
  const leader = await cluster.waitForLeader();
  const from = cluster.idOf(leader);
  const to = cluster.peers.find(({ id }) => id !== from)?.id ?? '';
  const elections = client.leaderElectionManagement(to);
  await elections.pause();
  const transfer = client.admin().transferLeadership(to, WAIT_MS);
  const { engine } = leader.inspection ?? assert.fail();
  await eventually('it hands over', () => engine.leaderCheck(false) === 'steppingDown');
  const part = (messageId: number, endOfRequest: boolean) => {
    const type = { kind: 'messageStream', streamId: 1, messageId, endOfRequest } as const;
    return leader.submitClientRequest(cluster.request(bytes('a'), {}, type));
  };
  assert.equal((await part(0, false)).success, true);
  assert.equal((await part(1, true)).exception?.name, 'LeaderSteppingDownException');
  await elections.resume();
  await transfer;
});

test('R-6: a retry of the last part of a message gets the same reply', async () => {
  await using cluster = await start();
  const part = (message: string, messageId: number, endOfRequest: boolean) => {
    const type = { kind: 'messageStream', streamId: 1, messageId, endOfRequest } as const;
    return cluster.request(bytes(message), {}, type);
  };
  const leader = await cluster.waitForLeader();
  await leader.submitClientRequest(part('ab', 0, false));
  const last = part('cd', 1, true);
  const { logIndex } = await leader.submitClientRequest(last);
  assert.equal((await leader.submitClientRequest(last)).logIndex, logIndex);
  const next = await cluster.changeLeader();
  assert.equal((await next.submitClientRequest(last)).logIndex, logIndex);
  await cluster.waitForAgreement();
  assert.deepEqual((next.stateMachine as RecordingStateMachine).applied, ['abcd']);
});

test('a temporarily refused message is written on retry', async () => {
  const stateMachine = () => new TestStateMachine();
  await using cluster = await MiniCluster.start({ servers: 1, stateMachine });
  await using client = clientOf(cluster);
  await client.async().send('before');
  const machine = (await cluster.waitForLeader()).stateMachine as TestStateMachine;
  machine.fail('startTransaction', new RaftIOException('the disk is busy'));
  const sent = client.messageStream().streamAsync('aabbcc', { submessageBytes: 2 });
  sent.catch(() => undefined);
  await eventually('it was refused', () => machine.cancelled.length > 0);
  machine.fail('startTransaction', undefined);
  assert.equal((await sent).success, true);
  assert.deepEqual(machine.applied, ['before', 'aabbcc']);
});

test('ending a message without any part is refused, and later calls continue', async () => {
  await using cluster = await start();
  await using client = clientOf(cluster);
  const stream = client.messageStream().stream();
  const end = stream.closeAsync();
  const after = client.async().send('after');
  await assert.rejects(end, StreamException);
  assert.equal((await after).success, true);
  await assert.rejects(stream.closeAsync(), StreamException);
});
