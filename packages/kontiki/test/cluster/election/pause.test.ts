import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftOptions } from '#src/config/registry.js';
import { ServerNotReadyException } from '#src/protocol/exceptions.js';
import { RaftPeerRole } from '#src/protocol/peer.js';
import type { Division } from '#src/server/division/division.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { followerOf, writeTexts } from '#src/testing/cluster/snapshot-helpers.test-support.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, text } from '#src/testing/recording-state-machine.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';

function start(servers = 3, options: RaftOptions = {}): Promise<MiniCluster> {
  return MiniCluster.start({ servers, stateMachine: () => new TestStateMachine(), options });
}

function machineOf(division: Division): TestStateMachine {
  return division.stateMachine as TestStateMachine;
}

test('a paused follower takes no part, and catches up when it resumes', async () => {
  await using cluster = await start(3, LASTING_LEADER);
  const [leaderId, id] = await followerOf(cluster);
  const division = cluster.division(id);
  await writeTexts(cluster, 0, 5);
  await cluster.waitForAgreement();
  assert.equal(await division.resume(), false);
  assert.equal(await division.pause(), true);
  assert.equal(division.lifeCycleState, 'PAUSED');
  assert.equal(await division.pause(), false);
  const { calls, applied } = machineOf(division);
  assert.equal(calls.at(-1), 'pause');
  await writeTexts(cluster, 5, 10);
  await assert.rejects(
    division.submitClientRequest(cluster.request(bytes('x'))),
    ServerNotReadyException,
  );
  assert.equal(applied.length, 5);
  assert.equal(await division.resume(), true);
  assert.equal(division.lifeCycleState, 'RUNNING');
  assert.equal(calls.at(-1), 'reinitialize');
  await eventually('it has what was written meanwhile', () => applied.length === 10);
  assert.deepEqual(applied, machineOf(cluster.division(leaderId)).applied);
});

test('entries after the snapshot are applied again after a pause', async () => {
  await using cluster = await start(1);
  await writeTexts(cluster, 0, 5);
  const division = cluster.division('n0');
  await division.takeSnapshot(1, 0);
  await writeTexts(cluster, 5, 8);
  const before = division.appliedIndex;
  await division.pause();
  await division.resume();
  await eventually('all is applied again', () => division.appliedIndex >= before);
  assert.deepEqual(
    machineOf(division).applied,
    Array.from({ length: 8 }, (_, i) => `w${i}`),
  );
  const reapplied = machineOf(division).calls.filter((call) => call === 'applyTransaction');
  assert.equal(reapplied.length, 8 + 3);
  await writeTexts(cluster, 8, 9);
  assert.equal(machineOf(division).applied.length, 9);
});

test('reads do not go back in time after two pauses', async () => {
  class Slow extends TestStateMachine {
    override applyTransaction(...args: Parameters<TestStateMachine['applyTransaction']>) {
      for (const untilMs = performance.now() + delayMs; performance.now() < untilMs; );
      return super.applyTransaction(...args);
    }
  }
  let delayMs = 0;
  const options = { 'raft.server.read.option': 'DEFAULT' };
  const stateMachine = () => new Slow();
  await using cluster = await MiniCluster.start({ servers: 1, stateMachine, options });
  await writeTexts(cluster, 0, 1);
  const division = cluster.division('n0');
  await division.takeSnapshot(1, 0);
  await writeTexts(cluster, 1, 20);
  delayMs = 10;
  for (let i = 0; i < 2; i++) {
    await division.pause();
    await division.resume();
  }
  const reply = await cluster.read(bytes('count'), 'n0');
  assert.equal(text(reply.message), '20');
});

test('a pause waits for applies in flight and holds back later ones', async () => {
  await using cluster = await start(1);
  const division = await cluster.waitForLeader();
  const gate = machineOf(division).hold('applyTransaction');
  const first = division.submitClientRequest(cluster.request(bytes('a')));
  await eventually('a is applied', () => gate.passes === 1);
  const paused = division.pause();
  assert.equal(division.lifeCycleState, 'PAUSING');
  assert.equal(machineOf(division).calls.includes('pause'), false);
  gate.open();
  assert.equal((await first).success, true);
  assert.equal(await paused, true);
  assert.equal(division.role, RaftPeerRole.LEADER);
});

test('a paused server does not campaign', async () => {
  await using cluster = await start();
  const [leader, id] = await followerOf(cluster);
  const division = cluster.division(id);
  await division.pause();
  const term = division.currentTerm;
  await cluster.stopServer(leader);
  // The third server keeps requesting votes, and the paused one never replies.
  const other = cluster.divisions().find((one) => one !== division);
  await eventually('the third one campaigns', () => other?.role === RaftPeerRole.CANDIDATE);
  await new Promise((resolve) => setTimeout(resolve, 1000));
  assert.equal(division.role, RaftPeerRole.FOLLOWER);
  assert.equal(division.currentTerm, term);
  assert.notEqual(other?.role, RaftPeerRole.LEADER);
  await division.resume();
  await cluster.waitForLeader();
});

test('a paused division closes without applying or saving anything', async () => {
  await using cluster = await start(3, LASTING_LEADER);
  const [, id] = await followerOf(cluster);
  const division = cluster.division(id);
  await division.pause();
  await writeTexts(cluster, 0, 3);
  await cluster.server(id).close();
  assert.equal(division.lifeCycleState, 'CLOSED');
  assert.deepEqual(machineOf(division).calls.slice(-2), ['pause', 'close']);
  assert.equal(await division.pause(), false);
  assert.equal(await division.resume(), false);
});

test('a close ends a pending pause or resume', async () => {
  for (const method of ['pause', 'reinitialize'] as const) {
    await using cluster = await start(1);
    const division = await cluster.waitForLeader();
    const gate = machineOf(division).hold(method);
    if (method === 'reinitialize') await division.pause();
    const changed = method === 'pause' ? division.pause() : division.resume();
    await eventually(`${method} is called`, () => gate.passes === 1);
    const closed = cluster.server('n0').close();
    gate.open();
    assert.equal(await changed, false);
    await closed;
    assert.equal(division.failure, undefined);
  }
});

test('a state machine that cannot pause or resume closes its division', async () => {
  class BrokenMachine extends TestStateMachine {
    broken = '';
    override async pause(): Promise<void> {
      if (this.broken === 'pause') throw new RangeError('no pause');
    }
    override async reinitialize(): Promise<void> {
      if (this.broken === 'reinitialize') throw new RangeError('no reload');
    }
  }
  for (const broken of ['pause', 'reinitialize']) {
    await using cluster = await MiniCluster.start({
      servers: 1,
      stateMachine: () => new BrokenMachine(),
    });
    const division = await cluster.waitForLeader();
    const machine = division.stateMachine as BrokenMachine;
    machine.broken = broken;
    if (broken === 'reinitialize') await division.pause();
    const changed = broken === 'pause' ? division.pause() : division.resume();
    await assert.rejects(changed, RangeError);
    await eventually('it closes', () => division.lifeCycleState === 'CLOSED');
    assert.ok(division.failure instanceof RangeError);
  }
});
