import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftClient } from '#src/client/index.js';
import { ResourceUnavailableException } from '#src/protocol/exceptions.js';
import { createGroup } from '#src/protocol/group.js';
import { RaftGroupId } from '#src/protocol/ids.js';
import { ReplicationLevel, type RequestType } from '#src/protocol/requests.js';
import type { TransactionContext } from '#src/statemachine/types.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { followerOf, machineOf } from '#src/testing/cluster/snapshot-helpers.test-support.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';

function clientOf(cluster: MiniCluster): RaftClient {
  return RaftClient.create({ group: cluster.group, transport: cluster.transport() });
}

for (const victim of ['a follower', 'the leader'] as const) {
  test(`ten writes reach five servers in order while ${victim} is killed`, async () => {
    await using cluster = await MiniCluster.start({
      servers: 5,
      stateMachine: () => new RecordingStateMachine(),
    });
    await cluster.waitForLeader();
    for (const { id } of cluster.peers) await cluster.restartServer(id);
    const [leader, follower] = await followerOf(cluster);
    const term = cluster.division(leader).currentTerm;
    await using client = clientOf(cluster);
    const killed = victim === 'the leader' ? leader : follower;
    const texts = Array.from({ length: 10 }, (_, i) => `w${i}`);
    for (const [i, one] of texts.entries()) {
      const sent = client.io().send(bytes(one));
      if (i === 2) await cluster.stopServer(killed);
      if (i === 6) await cluster.startServer(killed);
      assert.equal((await sent).success, true);
    }
    await cluster.waitForAgreement();
    for (const { id } of cluster.peers) {
      const { applied, positions } = machineOf(cluster, id);
      assert.deepEqual(applied, texts, id);
      assert.ok(positions.every((position) => position.term >= term));
    }
  });
}

for (const elementLimit of [1, 0]) {
  const what = elementLimit === 0 ? 'many entries' : 'one entry';
  test(`appenders that send ${what} at once lose and repeat nothing of five clients`, async () => {
    await using cluster = await MiniCluster.start({
      stateMachine: () => new RecordingStateMachine(),
      options: {
        'raft.server.log.appender.buffer.element-limit': elementLimit,
        'raft.server.log.appender.buffer.byte-limit': '8KB',
        'raft.server.log.segment.size.max': '8KB',
      },
    });
    const clients = Array.from({ length: 5 }, () => clientOf(cluster));
    const writes = clients.flatMap((client, c) =>
      Array.from({ length: 60 }, (_, i) => {
        const fill = '.'.repeat(1024 + ((c * 60 + i) % 5) * 1024);
        return client.async().send(bytes(`${c}:${i}${fill}`));
      }),
    );
    for (const reply of await Promise.all(writes)) assert.equal(reply.success, true);
    await Promise.all(clients.map((client) => client.close()));
    await cluster.waitForAgreement();
    for (const { id } of cluster.peers) {
      const { applied } = machineOf(cluster, id);
      assert.equal(applied.length, 300);
      for (let c = 0; c < clients.length; c++) {
        const own = applied
          .filter((one) => one.startsWith(`${c}:`))
          .map((one) => parseInt(one.slice(2), 10));
        assert.deepEqual(
          own,
          Array.from({ length: 60 }, (_, i) => i),
        );
      }
    }
  });
}

/** Applies finish when the test releases them. */
class HeldStateMachine extends RecordingStateMachine {
  readonly held: { readonly asked: string; readonly finish: () => void }[] = [];
  holds = false;
  closed = false;

  override applyTransaction(context: TransactionContext) {
    if (!this.holds) return super.applyTransaction(context);
    return new Promise<Uint8Array | undefined>((resolve) => {
      const finish = (): void => resolve(super.applyTransaction(context) as Uint8Array);
      this.held.push({ asked: text(context.logData), finish });
    });
  }

  override close(): void {
    this.closed = true;
  }
}

test('writes and watches above their limits are refused, and those below are served', async () => {
  await using cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: () => Object.assign(new HeldStateMachine(), { holds: true }),
    options: { 'raft.server.write.element-limit': 5, 'raft.server.watch.element-limit': 2 },
  });
  const leader = await cluster.waitForLeader();
  const machine = machineOf(cluster, 'n0') as HeldStateMachine;
  const write = () => leader.submitClientRequest(cluster.request(bytes('a')));
  const watch = (index: number) => {
    const type: RequestType = { kind: 'watch', index, replication: ReplicationLevel.MAJORITY };
    return leader.submitClientRequest(cluster.request(new Uint8Array(0), {}, type));
  };
  const writes = Array.from({ length: 5 }, write);
  const watches = [watch(1000), watch(1001)];
  await eventually('all are committed', () => machine.held.length === 5);
  await assert.rejects(write(), ResourceUnavailableException);
  await assert.rejects(watch(1002), ResourceUnavailableException);
  for (const { finish } of machine.held) finish();
  for (const reply of await Promise.all(writes)) assert.equal(reply.success, true);
  await cluster.stopServer('n0');
  for (const reply of await Promise.all(watches)) assert.equal(reply.success, false);
});

test('a server that closes finishes all applies of committed entries first', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new HeldStateMachine(),
    options: LASTING_LEADER,
  });
  const [leader, follower] = await followerOf(cluster);
  const machine = machineOf(cluster, follower) as HeldStateMachine;
  machine.holds = true;
  const type: RequestType = { kind: 'write', replication: ReplicationLevel.ALL_COMMITTED };
  const writes = ['a', 'b'].map((one) =>
    cluster.division(leader).submitClientRequest(cluster.request(bytes(one), {}, type)),
  );
  const replies = await Promise.all(writes);
  await eventually('both are given to it', () => machine.held.length === 2);
  const division = cluster.division(follower);
  let isClosed = false;
  const closing = division.close().then(() => {
    isClosed = true;
  });
  const [first, second] = machine.held;
  second?.finish();
  for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
  assert.equal(isClosed, false);
  assert.equal(machine.closed, false);
  first?.finish();
  await closing;
  assert.equal(machine.closed, true);
  assert.deepEqual([...machine.applied].sort(), ['a', 'b']);
  assert.ok(division.appliedIndex >= Math.max(...replies.map((reply) => reply.logIndex)));
});

/** Records the contexts that it gets back with its transactions. */
class ContextStateMachine extends RecordingStateMachine {
  started = 0;
  readonly contexts: unknown[] = [];
  readonly requests: boolean[] = [];

  override startTransaction(context: TransactionContext): void {
    context.stateMachineContext = ++this.started;
  }

  override applyTransaction(context: TransactionContext) {
    this.contexts.push(context.stateMachineContext);
    this.requests.push(context.clientRequest !== undefined);
    return super.applyTransaction(context);
  }
}

for (const inMemory of [false, true]) {
  const which = inMemory ? 'a log in memory' : 'a log on disk';
  test(`only the leader's state machine gets its contexts back, with ${which}`, async () => {
    await using cluster = await MiniCluster.start({
      stateMachine: () => new ContextStateMachine(),
      options: { ...LASTING_LEADER, 'raft.server.log.use.memory': inMemory },
    });
    const leader = await cluster.waitForLeader();
    const texts = Array.from({ length: 100 }, (_, i) => `w${i}`);
    await Promise.all(texts.map((one) => leader.submitClientRequest(cluster.request(bytes(one)))));
    await cluster.waitForAgreement();
    for (const { id } of cluster.peers) {
      const machine = machineOf(cluster, id) as ContextStateMachine;
      const isLeader = id === cluster.idOf(leader);
      assert.deepEqual(machine.applied, texts);
      assert.deepEqual(
        machine.contexts,
        texts.map((_, i) => (isLeader ? i + 1 : undefined)),
      );
      assert.ok(machine.requests.every((has) => has === isLeader));
    }
  });
}

test('each added group gets its state machine from the registry', async () => {
  const machines = new Map<string, RecordingStateMachine>();
  await using cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: (_, groupId) => {
      const machine = new RecordingStateMachine();
      machines.set(groupId.uuid, machine);
      return machine;
    },
  });
  const uuids = ['11111111-0000-4000-8000-000000000000', '22222222-0000-4000-8000-000000000000'];
  for (const uuid of uuids) {
    const group = createGroup(RaftGroupId.parse(uuid), cluster.peers);
    await cluster.server('n0').addGroup(group, true);
    const leader = await cluster.waitForLeader(group);
    assert.equal(leader.stateMachine, machines.get(uuid));
    const { groupId } = group;
    await leader.submitClientRequest(cluster.request(bytes(uuid), { groupId }));
  }
  for (const uuid of uuids) assert.deepEqual(machines.get(uuid)?.applied, [uuid]);
  assert.equal(machines.size, 3);
});

for (const isEnabled of [true, false]) {
  const what = isEnabled ? 'knows' : 'does not know';
  const how = isEnabled ? 'with' : 'without';
  test(`${how} metadata entries a server that starts alone ${what} what is committed`, async () => {
    await using cluster = await MiniCluster.start({
      stateMachine: () => new RecordingStateMachine(),
      options: { 'raft.server.log.log-metadata.enabled': isEnabled },
    });
    const reply = await cluster.write(bytes('a'));
    const leader = cluster.idOf(await cluster.waitForLeader());
    const behind = reply.logIndex + (isEnabled ? 1 : 0);
    await eventually('the commit is everywhere', () =>
      cluster.divisions().every((division) => division.commitIndex >= behind),
    );
    for (const { id } of cluster.peers) await cluster.stopServer(id);
    await cluster.startServer(leader);
    const { commitIndex } = cluster.division(leader);
    if (isEnabled) assert.ok(commitIndex >= reply.logIndex, `it knows ${commitIndex}`);
    else assert.equal(commitIndex, -1);
  });
}
