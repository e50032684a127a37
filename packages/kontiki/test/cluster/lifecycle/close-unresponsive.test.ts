import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { AlreadyClosedException, ServerNotReadyException } from '#src/protocol/exceptions.js';
import { createGroup } from '#src/protocol/group.js';
import { RaftGroupId } from '#src/protocol/ids.js';
import { ReplicationLevel, type RequestType } from '#src/protocol/requests.js';
import type { Division } from '#src/server/division/division.js';
import { StateMachineFailedError, StateMachineUnresponsiveError } from '#src/statemachine/index.js';
import { StorageUnavailableError } from '#src/storage/index.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes } from '#src/testing/recording-state-machine.js';
import { type MachineMethod, TestStateMachine } from '#src/testing/test-state-machine.js';

const WRITE: RequestType = { kind: 'write', replication: ReplicationLevel.MAJORITY };
const LOCAL_READ: RequestType = {
  kind: 'read',
  preferNonLinearizable: true,
  readAfterWriteConsistent: false,
  dummy: false,
};

function start(options = {}, hasData = false): Promise<MiniCluster> {
  return MiniCluster.start({
    servers: 1,
    stateMachine: () => new TestStateMachine({ data: hasData }),
    options: { 'kontiki.server.close.timeout': 300, ...options },
  });
}

function machineOf(division: Division): TestStateMachine {
  return division.stateMachine as TestStateMachine;
}

/** Waits until a call reaches the gate of a method. */
async function held(division: Division, method: MachineMethod): Promise<void> {
  const { calls } = machineOf(division);
  await eventually(`${method} is called`, () => calls.includes(method));
}

interface Case {
  readonly method: MachineMethod;
  readonly type: RequestType;
  /** The unfinished work that the close reports; undefined if the close does not wait for it. */
  readonly open: readonly [string, number][] | undefined;
  readonly outcome: RegExp;
}

const CASES: readonly Case[] = [
  {
    method: 'startTransaction',
    type: WRITE,
    open: [['startTransaction', 1]],
    outcome: /^NotLeaderException/,
  },
  {
    method: 'applyTransaction',
    type: WRITE,
    open: [['applyTransaction', 1]],
    outcome: /^NotLeaderException/,
  },
  { method: 'query', type: LOCAL_READ, open: undefined, outcome: /^ServerNotReadyException/ },
  {
    method: 'queryStale',
    type: { kind: 'staleRead', minIndex: 0 },
    open: undefined,
    outcome: /^ServerNotReadyException/,
  },
];

for (const { method, type, open, outcome } of CASES) {
  test(`a server closes and replies even if ${method} never finishes`, async () => {
    await using cluster = await start();
    const division = await cluster.waitForLeader();
    machineOf(division).hold(method);
    const answer = division.submitClientRequest(cluster.request(bytes('a'), {}, type)).then(
      ({ exception }) => `${exception?.name}`,
      (error: Error) => error.name,
    );
    await held(division, method);
    await cluster.server('n0').close();
    assert.match(await answer, outcome);
    const { failure } = division;
    if (open === undefined) assert.equal(failure, undefined);
    else {
      assert.ok(failure instanceof StateMachineUnresponsiveError, String(failure));
      assert.deepEqual([...failure.openCalls], open);
    }
    assert.equal(machineOf(division).calls.at(-1), 'close');
    assert.equal(division.lifeCycleState, 'CLOSED');
    // Its directory is free again.
    cluster.servers.delete('n0');
    await cluster.startServer('n0');
  });
}

test('a server closes even if its state machine never does', async () => {
  await using cluster = await start();
  const division = await cluster.waitForLeader();
  machineOf(division).hold('close');
  await cluster.server('n0').close();
  assert.deepEqual((division.failure as StateMachineUnresponsiveError).openCalls.get('close'), 1);
});

test('a server closes even if its state machine never finishes writing data', async () => {
  await using cluster = await start({}, true);
  const division = await cluster.waitForLeader();
  machineOf(division).hold('dataApi.write');
  const answer = division.submitClientRequest(cluster.request(bytes('a')));
  await held(division, 'dataApi.write');
  await cluster.server('n0').close();
  assert.equal((await answer).exception?.name, 'NotLeaderException');
  assert.ok(division.failure instanceof StateMachineUnresponsiveError);
});

test('a server closes even if a snapshot hangs, and notifies those waiting for it', async () => {
  await using cluster = await start();
  await cluster.write(bytes('a'));
  const division = await cluster.waitForLeader();
  machineOf(division).hold('takeSnapshot');
  const asked = assert.rejects(division.takeSnapshot(1, 0), { code: 'RAFT_IO' });
  await held(division, 'takeSnapshot');
  await cluster.server('n0').close();
  await asked;
  assert.ok(division.failure instanceof StateMachineUnresponsiveError);
});

test('a server closes even if the disk of a group hangs, which stays locked', async () => {
  await using cluster = await start();
  await cluster.write(bytes('a'));
  const division = await cluster.waitForLeader();
  const server = cluster.server('n0');
  const hung = cluster.disk('n0').hold({ changesOnly: true });
  const answer = division.submitClientRequest(cluster.request(bytes('b')));
  const how = { deleteDirectory: true, renameDirectory: false };
  await assert.rejects(server.removeGroup(division.groupId, how), StorageUnavailableError);
  assert.equal((await answer).success, false);
  await server.close();
  assert.equal(division.lifeCycleState, 'CLOSED');
  assert.ok(division.failure instanceof StorageUnavailableError);
  assert.equal(division.isStorageOpen, true);
  hung.end();
  await eventually('its files are closed', () => !division.isStorageOpen);
  cluster.servers.delete('n0');
  await cluster.startServer('n0');
});

test('a close waits for timely work, and cancels starting transactions', async () => {
  await using cluster = await start({ 'kontiki.server.close.timeout': '60s' });
  const division = await cluster.waitForLeader();
  const starts = machineOf(division).hold('startTransaction');
  const answer = division.submitClientRequest(cluster.request(bytes('late')));
  // A read that comes after the write waits for it, too.
  const type = { ...LOCAL_READ, preferNonLinearizable: false, readAfterWriteConsistent: true };
  const read = division.submitClientRequest(cluster.request(bytes('all'), {}, type));
  const closed = cluster.server('n0').close();
  assert.equal((await answer).exception?.name, 'NotLeaderException');
  assert.deepEqual(machineOf(division).cancelled, []);
  starts.open();
  assert.equal((await read).exception?.name, 'NotLeaderException');
  await closed;
  assert.deepEqual(machineOf(division).cancelled, ['late']);
  assert.equal(machineOf(division).calls.at(-1), 'close');
  assert.equal(division.failure, undefined);
});

test('a result that arrives after the close changes nothing', async () => {
  await using cluster = await start();
  const division = await cluster.waitForLeader();
  const applies = machineOf(division).hold('applyTransaction');
  const answer = division.submitClientRequest(cluster.request(bytes('a')));
  await held(division, 'applyTransaction');
  const before = division.appliedIndex;
  await cluster.server('n0').close();
  assert.equal((await answer).success, false);
  applies.open();
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(division.appliedIndex, before);
});

test('a server closes even if a group being added never initializes', async () => {
  const machines: TestStateMachine[] = [];
  await using cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: () => {
      const machine = new TestStateMachine();
      if (machines.push(machine) > 1) machine.hold('initialize');
      return machine;
    },
    options: { 'kontiki.server.close.timeout': 300 },
  });
  const server = cluster.server('n0');
  const second = createGroup(RaftGroupId.parse('one more group 1'), cluster.peers);
  const added = assert.rejects(server.addGroup(second, true), StateMachineUnresponsiveError);
  await eventually('it initializes', () => machines[1]?.calls.includes('initialize'));
  await server.close();
  await added;
  await assert.rejects(server.addGroup(second, true), AlreadyClosedException);
});

test('a group that fails to start closes the state machine that it initialized', async () => {
  const machine = new TestStateMachine({ data: true });
  const start = MiniCluster.start({
    servers: 1,
    stateMachine: () => machine,
    options: { 'raft.server.log.use.memory': true },
  });
  await assert.rejects(start, { code: 'KONTIKI_CONFIG_INVALID' });
  assert.deepEqual(machine.calls, ['initialize', 'close']);
});

test('the shutdown snapshot is skipped if the state machine failed to apply', async () => {
  class FailingMachine extends TestStateMachine {
    override applyTransaction(): never {
      throw new TypeError('cannot');
    }
  }
  await using cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: () => new FailingMachine(),
    options: { 'raft.server.snapshot.auto.trigger.enabled': true },
  });
  const division = await cluster.waitForLeader();
  await division.submitClientRequest(cluster.request(bytes('a')));
  await eventually('it closes', () => division.lifeCycleState === 'CLOSED');
  assert.ok(division.failure instanceof StateMachineFailedError);
  assert.deepEqual(readdirSync(join(division.storageDirectory ?? '', 'sm')), []);
  await assert.rejects(
    division.submitClientRequest(cluster.request(bytes('b'))),
    ServerNotReadyException,
  );
});
