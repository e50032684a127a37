import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftClient } from '#src/client/index.js';
import type { RaftOptions } from '#src/config/registry.js';
import {
  LeaderSteppingDownException,
  NotLeaderException,
  ResourceUnavailableException,
  StateMachineException,
} from '#src/protocol/exceptions.js';
import type { RaftClientReply, RaftClientRequest } from '#src/protocol/requests.js';
import type { TransactionContext } from '#src/statemachine/types.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { eventually, WAIT_MS } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';

/** Rejects writes in the configured way. */
class RefusingStateMachine extends RecordingStateMachine {
  readonly cancelled: string[] = [];
  readonly started: string[] = [];
  preAppends = 0;
  applies = 0;

  override startTransaction(context: TransactionContext): void {
    this.started.push(text(context.logData));
  }

  override preAppendTransaction(context: TransactionContext): void {
    const asked = text(context.logData);
    if (!asked.startsWith('before the log')) return;
    this.preAppends++;
    throw new StateMachineException(undefined, 'RangeError', asked, {
      leaderShouldStepDown: asked.endsWith('step down'),
    });
  }

  override cancelTransaction(context: TransactionContext): void {
    this.cancelled.push(text(context.logData));
  }

  override applyTransaction(context: TransactionContext) {
    if (text(context.logData) !== 'when applied') return super.applyTransaction(context);
    this.applies++;
    return Promise.reject(new RangeError('not that'));
  }
}

function startRefusing(options: RaftOptions = {}): Promise<MiniCluster> {
  return MiniCluster.start({ stateMachine: () => new RefusingStateMachine(), options });
}

function startGated(options: RaftOptions = {}): Promise<MiniCluster> {
  return MiniCluster.start({ stateMachine: () => new TestStateMachine({ data: true }), options });
}

function refusingAt(cluster: MiniCluster, id: string): RefusingStateMachine {
  return cluster.division(id).stateMachine as RefusingStateMachine;
}

async function send(cluster: MiniCluster, request: RaftClientRequest): Promise<RaftClientReply> {
  const leader = await cluster.waitForLeader();
  return leader.submitClientRequest({ ...request, serverId: cluster.idOf(leader) });
}

test('R-2: during a transfer the leader serves retries and refuses new writes', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new RecordingStateMachine(),
  });
  const leader = await cluster.waitForLeader();
  const [first] = cluster.followers();
  assert.ok(first !== undefined);
  const target = cluster.idOf(first);
  const request = cluster.request(bytes('a'), { callId: 999 });
  const reply = await send(cluster, request);
  // Otherwise the target would take over at once.
  await cluster.stopServer(target);
  await using client = cluster.client();
  const transfer = client.admin().transferLeadership(target, 60_000);
  transfer.catch(() => undefined);
  let refusal: RaftClientReply;
  do refusal = await leader.submitClientRequest(cluster.request(bytes('b')));
  while (refusal.success);
  assert.ok(refusal.exception instanceof LeaderSteppingDownException, String(refusal.exception));
  const again = await leader.submitClientRequest({ ...request, serverId: cluster.idOf(leader) });
  assert.deepEqual({ ...again, commitInfos: reply.commitInfos }, reply);
  await cluster.startServer(target);
  assert.equal((await transfer).success, true);
});

test('R-2: a call that is sent six times is one entry, with one reply', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new RecordingStateMachine(),
    options: LASTING_LEADER,
  });
  await cluster.waitForLeader();
  const request = cluster.request(bytes('a'), { callId: 999 });
  const replies: RaftClientReply[] = [];
  for (let i = 0; i < 6; i++) replies.push(await send(cluster, request));
  const [first] = replies;
  for (const reply of replies) {
    assert.deepEqual({ ...reply, commitInfos: first?.commitInfos }, first);
  }
  assert.equal(replies[0]?.success, true);
  await cluster.waitForAgreement();
  for (const division of cluster.divisions()) {
    assert.deepEqual((division.stateMachine as RecordingStateMachine).applied, ['a']);
    assert.equal(division.retryCacheStatistics.size, 1);
  }
});

test('R-6: an attempt that arrives after the client has its reply is not applied', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new RecordingStateMachine(),
    options: LASTING_LEADER,
  });
  const request = cluster.request(bytes('a'));
  const reply = await send(cluster, request);
  await send(cluster, cluster.request(bytes('b'), { repliedCallIds: [request.callId] }));
  assert.equal((await send(cluster, request)).logIndex, reply.logIndex);
  await cluster.waitForAgreement();
  for (const division of cluster.divisions()) {
    assert.deepEqual((division.stateMachine as RecordingStateMachine).applied, ['a', 'b']);
  }
});

test('R-3: a write that was refused for lack of capacity succeeds on retry', async () => {
  await using cluster = await startGated({
    ...LASTING_LEADER,
    'raft.server.write.element-limit': 1,
  });
  const leader = await cluster.waitForLeader();
  const followers = cluster.divisions().filter((division) => division !== leader);
  const gates = followers.map(({ stateMachine }) =>
    (stateMachine as TestStateMachine).gate('dataApi.write'),
  );
  for (const gate of gates) gate.close();
  const first = leader.submitClientRequest(cluster.request(bytes('a')));
  const request = cluster.request(bytes('b'));
  for (let i = 0; i < 2; i++) {
    await assert.rejects(leader.submitClientRequest(request), ResourceUnavailableException);
  }
  for (const gate of gates) gate.open();
  assert.equal((await first).success, true);
  assert.equal((await leader.submitClientRequest(request)).success, true);
  await cluster.waitForAgreement();
  for (const { stateMachine } of cluster.divisions()) {
    assert.deepEqual((stateMachine as RecordingStateMachine).applied, ['a', 'b']);
  }
});

test('a rejection during apply is cached, and the next leader returns it too', async () => {
  await using cluster = await startRefusing(LASTING_LEADER);
  await cluster.waitForLeader();
  const request = cluster.request(bytes('when applied'), { callId: 999 });
  const replies: RaftClientReply[] = [];
  for (let i = 0; i < 6; i++) replies.push(await send(cluster, request));
  await cluster.waitForAgreement();
  const old = cluster.idOf(await cluster.waitForLeader());
  for (const { id } of cluster.peers) {
    assert.equal(refusingAt(cluster, id).applies, 1);
    assert.equal(cluster.division(id).retryCacheStatistics.size, 1);
  }
  await cluster.stopServer(old);
  replies.push(await send(cluster, request));
  for (const { exception } of replies) {
    assert.ok(exception instanceof StateMachineException);
    assert.deepEqual([exception.causeClass, exception.causeMessage], ['RangeError', 'not that']);
  }
  for (const id of cluster.servers.keys()) assert.equal(refusingAt(cluster, id).applies, 1);
});

for (const stepsDown of [false, true]) {
  const title = `a refusal before the log ${stepsDown ? 'ends' : 'does not end'} leadership`;
  test(`W-2: ${title}, cancels nothing, and is not cached for a retry`, async () => {
    await using cluster = await startRefusing(stepsDown ? {} : LASTING_LEADER);
    const leader = await cluster.waitForLeader();
    const term = leader.currentTerm;
    const asked = `before the log${stepsDown ? ', and step down' : ''}`;
    const request = cluster.request(bytes(asked));
    for (let i = 0; i < 2; i++) {
      const { exception } = await send(cluster, request);
      assert.ok(exception instanceof StateMachineException, String(exception));
      assert.equal(exception.causeMessage, asked);
      if (stepsDown) {
        await eventually('there is a leader of a later term', () =>
          cluster.divisions().some((one) => one.isLeaderReady && one.currentTerm > term + i),
        );
      }
    }
    if (!stepsDown) assert.equal(leader.currentTerm, term);
    assert.equal((await send(cluster, cluster.request(bytes('a')))).success, true);
    const machines = cluster.peers.map(({ id }) => refusingAt(cluster, id));
    assert.equal(
      machines.reduce((sum, machine) => sum + machine.preAppends, 0),
      2,
    );
    for (const machine of machines) assert.deepEqual(machine.cancelled, []);
  });
}

test('a deposed leader suggests the new leader, and its client finds it', async () => {
  await using cluster = await startRefusing();
  await using client = RaftClient.create({ group: cluster.group, transport: cluster.transport() });
  await client.async().send(bytes('a'));
  const old = await cluster.waitForLeader();
  const oldId = cluster.idOf(old);
  // Isolate the leader until another is elected.
  cluster.isolate(oldId);
  const next = await eventually('another one leads', () =>
    cluster.divisions().find((one) => one !== old && one.isLeaderReady),
  );
  cluster.rejoin(oldId);
  await eventually('the old one knows it', () => old.leaderId === cluster.idOf(next));
  const { exception } = await old.submitClientRequest(cluster.request(bytes('b')));
  assert.ok(exception instanceof NotLeaderException);
  assert.equal(exception.suggestedLeader?.id, cluster.idOf(next));
  const reply = await client.async().send(bytes('c'));
  assert.equal(reply.success, true);
  assert.equal(reply.serverId, cluster.idOf(next));
});

test('I-17: a write that another leader had while it was starting is not appended', async () => {
  await using cluster = await startGated(LASTING_LEADER);
  const first = await cluster.waitForLeader();
  const id = cluster.idOf(first);
  const machine = first.stateMachine as TestStateMachine;
  const request = cluster.request(bytes('a'));
  machine.gate('startTransaction').close();
  const slow = first.submitClientRequest(request);
  const nextId = cluster.peers.find((peer) => peer.id !== id)?.id ?? '';
  for (const newLeader of [nextId, id]) {
    const from = cluster.idOf(await cluster.waitForLeader());
    await cluster.admin(from, { kind: 'transferLeadership', newLeader }, WAIT_MS);
    const division = cluster.division(newLeader);
    await eventually('it leads', () => division.isLeaderReady);
    if (newLeader !== id) assert.equal((await division.submitClientRequest(request)).success, true);
  }
  machine.gate('startTransaction').open();
  const reply = await slow;
  assert.equal(text(reply.message), '1');
  assert.equal((await cluster.write(bytes('b'))).success, true);
  await cluster.waitForAgreement();
  for (const { stateMachine } of cluster.divisions()) {
    assert.deepEqual((stateMachine as RecordingStateMachine).applied, ['a', 'b']);
  }
});
