import assert from 'node:assert/strict';
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import type { Logger } from '#src/common/logger.js';
import { NotLeaderException, StateMachineException } from '#src/protocol/exceptions.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import {
  followerOf,
  leaveBehind,
  machineOf,
  PURGING,
  snapshotAndPurge,
  writeTexts,
} from '#src/testing/cluster/snapshot-helpers.test-support.js';
import { eventually, WAIT_MS } from '#src/testing/eventually.js';
import { CrashPoint } from '#src/testing/faults/index.js';
import { Gate } from '#src/testing/gate.js';
import { MiniCluster, type MiniClusterOptions } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';

class SavingStateMachine extends RecordingStateMachine {
  override takeSnapshot(): Promise<number> {
    return this.saveSnapshot(bytes(this.applied.join(',')));
  }

  protected override restore(content: Uint8Array): void {
    this.applied.splice(0, this.applied.length, ...text(content).split(','));
  }
}

function start(options: Partial<MiniClusterOptions> = {}): Promise<MiniCluster> {
  return MiniCluster.start({
    stateMachine: () => new SavingStateMachine(),
    options: { ...PURGING, ...LASTING_LEADER },
    ...options,
  });
}

/** Retries a write, which must get the same reply and be applied only once. */
async function assertCachedReply(
  cluster: MiniCluster,
  callId: number | bigint,
  first: { readonly logIndex: number; readonly message: Uint8Array | undefined },
): Promise<void> {
  const again = await cluster.write(bytes('once'), { callId });
  assert.equal(again.exception, undefined);
  assert.equal(again.logIndex, first.logIndex);
  assert.equal(text(again.message), text(first.message));
  await cluster.waitForAgreement();
  for (const { id } of cluster.peers) {
    if (!cluster.servers.has(id)) continue;
    assert.equal(machineOf(cluster, id).applied.filter((one) => one === 'once').length, 1, id);
  }
}

const CALL = 1_000_000;

async function leadBy(cluster: MiniCluster, newLeader: string): Promise<void> {
  const from = cluster.idOf(await cluster.waitForLeader());
  await cluster.admin(from, { kind: 'transferLeadership', newLeader }, WAIT_MS);
  await eventually('it leads', () => cluster.division(newLeader).isLeaderReady);
}

test('a retry gets its cached reply after snapshot, purge and restart of all servers', async () => {
  await using cluster = await start();
  const first = await cluster.write(bytes('once'), { callId: CALL });
  await writeTexts(cluster, 0, 60);
  await cluster.waitForAgreement();
  for (const { id } of cluster.peers) await snapshotAndPurge(cluster, id);
  for (const { id } of cluster.peers) await cluster.stopServer(id);
  await Promise.all(cluster.peers.map(({ id }) => cluster.startServer(id)));
  await assertCachedReply(cluster, CALL, first);
});

test('a retry of a failed write gets its error after snapshot and restart', async () => {
  class Failing extends SavingStateMachine {
    override applyTransaction(context: Parameters<SavingStateMachine['applyTransaction']>[0]) {
      const result = super.applyTransaction(context);
      if (text(context.logData) === 'once') {
        throw new StateMachineException(this.server.id, 'RangeError', 'not this one');
      }
      return result;
    }
  }
  await using cluster = await start({ servers: 1, stateMachine: () => new Failing() });
  const first = await cluster.write(bytes('once'), { callId: CALL });
  await writeTexts(cluster, 0, 60);
  await snapshotAndPurge(cluster, 'n0');
  await cluster.restartServer('n0');
  const again = await cluster.write(bytes('once'), { callId: CALL });
  assert.match(first.exception?.message ?? '', /not this one/);
  assert.equal(again.exception?.message, first.exception?.message);
  assert.equal(machineOf(cluster, 'n0').applied.filter((one) => one === 'once').length, 1);
});

test('a follower that caught up by snapshot serves a retry once it is leader', async () => {
  await using cluster = await start();
  await cluster.waitForLeader();
  const first = await cluster.write(bytes('once'), { callId: CALL });
  const follower = await leaveBehind(cluster, { wipe: true });
  await cluster.startServer(follower);
  await cluster.waitForAgreement();
  const [leader] = await followerOf(cluster);
  const moved = await cluster.admin(
    leader,
    { kind: 'transferLeadership', newLeader: follower },
    WAIT_MS,
  );
  assert.equal(moved.exception, undefined);
  assert.equal(cluster.idOf(await cluster.waitForLeader()), follower);
  await assertCachedReply(cluster, CALL, first);
});

test('a snapshot of one small file also carries the retry cache', async () => {
  const small = {
    ...PURGING,
    ...LASTING_LEADER,
    'raft.server.log.appender.snapshot.chunk.size.max': '1MB',
  };
  await using cluster = await start({ options: small });
  const first = await cluster.write(bytes('once'), { callId: CALL });
  const follower = await leaveBehind(cluster, { wipe: true });
  await cluster.startServer(follower);
  await cluster.waitForAgreement();
  // Installed results survive a restart, like the server's own.
  await cluster.restartServer(follower);
  await cluster.waitForAgreement();
  const [leader] = await followerOf(cluster);
  await cluster.admin(leader, { kind: 'transferLeadership', newLeader: follower }, WAIT_MS);
  assert.equal(cluster.idOf(await cluster.waitForLeader()), follower);
  await assertCachedReply(cluster, CALL, first);
});

test('cached results pass from member to member through successive snapshots', async () => {
  await using cluster = await start();
  await cluster.waitForLeader();
  const first = await cluster.write(bytes('once'), { callId: CALL });
  const second = await leaveBehind(cluster, { wipe: true });
  await cluster.startServer(second);
  await cluster.waitForAgreement();
  await leadBy(cluster, second);
  // This server never saw the write itself, and forwards the results that it received.
  const third = await leaveBehind(cluster, { wipe: true });
  await cluster.startServer(third);
  await cluster.waitForAgreement();
  await leadBy(cluster, third);
  await assertCachedReply(cluster, CALL, first);
});

for (const [what, options] of [
  ['at the stop', { 'raft.server.snapshot.trigger-when-stop.enabled': true }],
  ['beside a log in memory', { 'raft.server.log.use.memory': true }],
] as const) {
  test(`a retry gets its cached reply after a snapshot ${what}, and a restart`, async () => {
    const auto = { 'raft.server.snapshot.auto.trigger.enabled': true };
    await using cluster = await start({ servers: 1, options: { ...PURGING, ...auto, ...options } });
    const first = await cluster.write(bytes('once'), { callId: CALL });
    const isAtStop = what === 'at the stop';
    if (!isAtStop) await cluster.division('n0').takeSnapshot(1, WAIT_MS);
    await cluster.restartServer('n0');
    assert.equal(machineOf(cluster, 'n0').positions.length, 0, 'nothing is applied again');
    await assertCachedReply(cluster, CALL, first);
  });
}

for (const [what, goesOn] of [
  ['while a snapshot is written', false],
  ['by a state machine that goes on', true],
] as const) {
  test(`a write applied ${what} keeps its cached reply after a restart`, async () => {
    /** Captures its state before the writes that arrive during or after the snapshot. */
    class Capturing extends SavingStateMachine {
      readonly writing = new Gate();

      override async takeSnapshot(captured: () => void = () => undefined): Promise<number> {
        const { writing } = this;
        const state = bytes(this.applied.join(','));
        writing.close();
        if (goesOn) {
          captured();
          await writing.pass();
          return this.saveSnapshot(bytes(this.applied.join(',')), this.lastAppliedTermIndex);
        }
        const saved = this.saveSnapshot(
          (async function* content() {
            await writing.pass();
            yield state;
          })(),
        );
        captured();
        return saved;
      }
    }
    await using cluster = await start({ servers: 1, stateMachine: () => new Capturing() });
    const machine = machineOf(cluster, 'n0') as Capturing;
    await writeTexts(cluster, 0, 5);
    const taken = cluster.division('n0').takeSnapshot(1, WAIT_MS);
    await eventually('it is being written', () => machine.writing.passes === 1);
    const first = await cluster.write(bytes('once'), { callId: CALL });
    await writeTexts(cluster, 5, 10);
    machine.writing.open();
    await taken;
    await cluster.restartServer('n0');
    await assertCachedReply(cluster, CALL, first);
  });
}

/** Copies its state when released, after further applies. May return one write's result late. */
class LateCopying extends SavingStateMachine {
  readonly copying = new Gate();
  readonly answering = new Gate();

  override applyTransaction(context: Parameters<SavingStateMachine['applyTransaction']>[0]) {
    const result = super.applyTransaction(context);
    const late = text(context.logData) === 'once' ? this.answering.pass() : undefined;
    return late === undefined ? result : late.then(() => result);
  }

  override async takeSnapshot(captured?: () => void): Promise<number> {
    captured?.();
    await this.copying.pass();
    return this.saveSnapshot(bytes(this.applied.join(',')), this.lastAppliedTermIndex);
  }
}

async function startLateCopying(): Promise<[MiniCluster, LateCopying, Promise<number>]> {
  const cluster = await start({ servers: 1, stateMachine: () => new LateCopying() });
  await writeTexts(cluster, 0, 5);
  const machine = machineOf(cluster, 'n0') as LateCopying;
  machine.copying.close();
  const taken = cluster.division('n0').takeSnapshot(1, WAIT_MS);
  await eventually('the snapshot begins', () => machine.copying.passes === 1);
  return [cluster, machine, taken];
}

test('a write that is in a snapshot before its result is ready is not applied again', async () => {
  const [cluster, machine, taken] = await startLateCopying();
  await using _ = cluster;
  const first = await cluster.write(bytes('once'), { callId: CALL });
  const outage = cluster.disk('n0').fail({ path: /retry-cache/ });
  machine.copying.open();
  await assert.rejects(taken);
  outage.end();
  for (const what of ['a restart', 'another one']) {
    await cluster.restartServer('n0');
    const again = await cluster.write(bytes('once'), { callId: CALL });
    assert.match(again.exception?.message ?? '', /was applied as entry/, what);
    assert.equal(again.logIndex, first.logIndex);
    assert.equal(machineOf(cluster, 'n0').applied.filter((one) => one === 'once').length, 1);
  }
});

test('a snapshot waits for the results of the writes that it covers', async () => {
  const [cluster, machine, taken] = await startLateCopying();
  await using _ = cluster;
  machine.answering.close();
  const write = cluster.write(bytes('once'), { callId: CALL });
  await eventually('it is applied', () => machine.answering.passes === 1);
  machine.copying.open();
  await eventually('the snapshot is there', () => machine.getLatestSnapshot() !== undefined);
  await new Promise((resolve) => setTimeout(resolve, 100));
  machine.answering.open();
  const first = await write;
  // The server may have appended a metadata entry by then.
  assert.ok((await taken) >= (first.logIndex ?? 0));
  await cluster.restartServer('n0');
  await assertCachedReply(cluster, CALL, first);
});

test('a retry gets its cached reply, whichever snapshot step the server is killed at', async () => {
  await using cluster = await start({ servers: 1 });
  let count = 0;
  for (let crashAt = 1; ; crashAt++) {
    const callId = CALL + crashAt;
    const before = machineOf(cluster, 'n0').applied.length;
    await cluster.stopServer('n0');
    const isSnapshot = (path: string): boolean => /(retry-cache|snapshot)\./.test(path);
    const crash = new CrashPoint(cluster.disk('n0'), { at: crashAt, from: isSnapshot });
    await cluster.startServer('n0');
    const name = `call ${crashAt}`;
    const first = await cluster.write(bytes(name), { callId });
    await writeTexts(cluster, count, count + 30);
    count += 30;
    const division = cluster.division('n0');
    await division.takeSnapshot(1, WAIT_MS).catch(() => undefined);
    await eventually('the snapshot is over', () => {
      return crash.hasCrashed || division.failure !== undefined || crash.steps > 0;
    });
    await cluster.stopServer('n0');
    crash.end();
    await cluster.startServer('n0');
    const again = await cluster.write(bytes(name), { callId });
    assert.equal(again.logIndex, first.logIndex, `step ${crashAt}`);
    assert.equal(machineOf(cluster, 'n0').applied.length, before + 31, `step ${crashAt}`);
    if (!crash.hasCrashed) {
      assert.ok(crash.steps > 8, `a snapshot took ${crash.steps} steps`);
      break;
    }
  }
});

for (const [what, spoil] of [
  ['missing', (path: string) => rmSync(path)],
  ['damaged', (path: string) => writeFileSync(path, 'kontiki retries\x01damaged')],
] as const) {
  test(`a server starts with a retry cache file that is ${what}, and reports it`, async () => {
    const warnings: string[] = [];
    const logger: Logger = {
      isEnabled: () => true,
      log: (level, message) => {
        if (level === 'warn') warnings.push(message);
      },
    };
    await using cluster = await start({ servers: 1, logger });
    await writeTexts(cluster, 0, 60);
    await snapshotAndPurge(cluster, 'n0');
    const current = join(cluster.division('n0').storageDirectory ?? '', 'current');
    await cluster.stopServer('n0');
    const names = readdirSync(current).filter((name) => name.startsWith('retry-cache.'));
    assert.equal(names.length, 1);
    for (const name of names) spoil(join(current, name));
    warnings.length = 0;
    await cluster.startServer('n0');
    assert.ok(warnings.some((warning) => /a late retry of one would be applied/.test(warning)));
    await writeTexts(cluster, 60, 61);
  });
}

test('a deposed leader serves a retry of its own write after an installation', async () => {
  await using cluster = await start({
    stateMachine: () => new TestStateMachine({ data: true }),
    options: PURGING,
  });
  const [leader] = await followerOf(cluster);
  await writeTexts(cluster, 0, 10);
  const followers = cluster.divisions().filter((one) => cluster.idOf(one) !== leader);
  const gates = followers.map(({ stateMachine }) =>
    (stateMachine as TestStateMachine).gate('dataApi.write'),
  );
  const passes = gates.map((gate) => gate.passes);
  for (const gate of gates) gate.close();
  const request = cluster.request(bytes('once'), { callId: CALL });
  const lost = cluster.division(leader).submitClientRequest(request);
  await eventually('they have it', () => gates.every((gate, i) => gate.passes > (passes[i] ?? 0)));
  cluster.isolate(leader);
  for (const gate of gates) gate.open();
  assert.ok((await lost).exception instanceof NotLeaderException);
  const next = await eventually('another one leads', () =>
    followers.find((one) => one.isLeaderReady),
  );
  const first = await next.submitClientRequest(request);
  assert.equal(first.success, true);
  for (let i = 10; i < 100; i++) await next.submitClientRequest(cluster.request(bytes(`w${i}`)));
  await snapshotAndPurge(cluster, cluster.idOf(next), first.logIndex);
  cluster.rejoin(leader);
  await cluster.waitForAgreement();
  const to = { kind: 'transferLeadership', newLeader: leader } as const;
  await cluster.admin(cluster.idOf(await cluster.waitForLeader()), to, WAIT_MS);
  await eventually('it leads again', () => cluster.division(leader).isLeaderReady);
  await assertCachedReply(cluster, CALL, first);
});

/** One server with many cached results, whose snapshot is waiting for them to be prewritten. */
async function startPrewriting(cluster: MiniCluster) {
  const first = await cluster.write(bytes('once'), { callId: CALL });
  for (let round = 0; round < 17; round++) {
    await Promise.all(Array.from({ length: 1_000 }, () => cluster.write(bytes('w'))));
  }
  const gate = new Gate();
  gate.close();
  cluster.disk('n0').intercept({ operation: 'sync', path: 'retry-cache' }, () => gate.pass());
  const snapshot = cluster.division('n0').takeSnapshot(1, WAIT_MS);
  await eventually('outcomes are written', () => gate.passes > 0);
  return { first, gate, snapshot };
}

test('writes continue while many cached results are written for a snapshot', async () => {
  await using cluster = await start({ servers: 1, options: LASTING_LEADER });
  const { first, gate, snapshot } = await startPrewriting(cluster);
  const meanwhile = await cluster.write(bytes('meanwhile'), { callId: CALL + 1 });
  gate.open();
  assert.ok((await snapshot) >= meanwhile.logIndex);
  await cluster.stopServer('n0');
  await cluster.startServer('n0');
  await assertCachedReply(cluster, CALL, first);
  const again = await cluster.write(bytes('meanwhile'), { callId: CALL + 1 });
  assert.equal(again.logIndex, meanwhile.logIndex);
});

test('a server killed while it prewrites cached results still serves retries', async () => {
  const options = { ...LASTING_LEADER, 'raft.server.retrycache.expirytime': '1h' };
  await using cluster = await start({ servers: 1, options });
  const { first, gate, snapshot } = await startPrewriting(cluster);
  const meanwhile = await cluster.write(bytes('meanwhile'), { callId: CALL + 1 });
  let crash = new CrashPoint(cluster.disk('n0'), { at: 1 });
  gate.open();
  await assert.rejects(snapshot);
  // Then crash at each step of the following snapshots, keeping the leftovers of earlier ones.
  const from = (path: string): boolean => path.includes('retry-cache');
  for (let at = 1; crash.hasCrashed; at++) {
    await cluster.stopServer('n0');
    crash.end();
    await cluster.startServer('n0');
    await assertCachedReply(cluster, CALL, first);
    const again = await cluster.write(bytes('meanwhile'), { callId: CALL + 1 });
    assert.equal(again.logIndex, meanwhile.logIndex, `before step ${at}`);
    await cluster.write(bytes('w'));
    crash = new CrashPoint(cluster.disk('n0'), { at, from });
    await cluster
      .division('n0')
      .takeSnapshot(1, WAIT_MS)
      .catch(() => undefined);
  }
  crash.end();
  assert.ok(crash.steps > 8, `a snapshot took ${crash.steps} steps`);
});

for (const action of ['pause', 'close'] as const) {
  test(`a ${action} does not overtake a snapshot that is writing cached results`, async () => {
    await using cluster = await start({ servers: 1, options: LASTING_LEADER });
    const { gate, snapshot } = await startPrewriting(cluster);
    const division = cluster.division('n0');
    const done = division[action]();
    await turn();
    gate.open();
    await done;
    assert.ok((division.stateMachine.getLatestSnapshot()?.termIndex.index ?? 0) > 17_000);
    assert.ok((await snapshot) > 17_000);
  });
}
