/**
 * State machines that are slow, hang or return invalid results, and disks with transient errors.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { StateMachineException } from '#src/protocol/exceptions.js';
import { createGroup } from '#src/protocol/group.js';
import { RaftGroupId } from '#src/protocol/ids.js';
import { ReplicationLevel } from '#src/protocol/requests.js';
import { BaseStateMachine, type StateMachineServer } from '#src/statemachine/index.js';
import type { RaftStorage } from '#src/storage/types.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, text } from '#src/testing/recording-state-machine.js';

/** Counts its writes, with configurable call durations. */
class SlowCounter extends BaseStateMachine {
  count = 0;
  applyMs = 0;
  snapshotMs = 0;
  isPaused = false;
  readonly askedWhilePaused: string[] = [];

  override async applyTransaction(): Promise<undefined> {
    if (this.applyMs > 0) await sleep(this.applyMs);
    this.count++;
  }

  override query(message: Uint8Array): Uint8Array {
    if (this.isPaused) this.askedWhilePaused.push(text(message));
    return bytes(`${this.count}`);
  }

  override pause(): void {
    this.isPaused = true;
  }

  override async reinitialize(): Promise<void> {
    await super.reinitialize();
    this.isPaused = false;
  }

  override async takeSnapshot(captured?: () => void): Promise<number> {
    const saved = this.saveSnapshot(bytes(`${this.count}`));
    captured?.();
    // Delay only requested snapshots; the shutdown snapshot has nothing to wait for.
    if (captured !== undefined) await sleep(this.snapshotMs);
    return saved;
  }

  protected override restore(content: Uint8Array): void {
    this.count = Number(text(content));
  }
}

const machineOf = (cluster: MiniCluster, id: string) =>
  cluster.division(id).stateMachine as SlowCounter;

test('the shutdown snapshot includes everything applied, however late', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new SlowCounter(),
    options: { ...LASTING_LEADER, 'raft.server.snapshot.auto.trigger.enabled': true },
  });
  await cluster.waitForLeader();
  for (let i = 0; i < 5; i++) await cluster.write(bytes('x'));
  await cluster.waitForAgreement();
  const id = cluster.idOf(cluster.followers()[0] ?? assert.fail());
  Object.assign(machineOf(cluster, id), { applyMs: 200, snapshotMs: 150 });
  const snapshot = cluster.division(id).takeSnapshot(1, 0);
  snapshot.catch(() => undefined);
  // The log becomes durable only while the division closes.
  const disk = cluster.disk(id).delay(60, { operation: 'write', path: /log_inprogress/ });
  for (let i = 0; i < 2; i++) await cluster.write(bytes('y'));
  await cluster.stopServer(id);
  disk.end();
  await cluster.startServer(id);
  await eventually('it has all writes', () => machineOf(cluster, id).count === 7);
});

test('a leader survives a transient error reading an old entry, and reads it later', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new SlowCounter(),
    options: LASTING_LEADER,
  });
  await cluster.waitForLeader();
  const lost = cluster.idOf(cluster.followers()[0] ?? assert.fail());
  await cluster.stopServer(lost);
  // A restart caches only a log of up to 16 KiB, so these entries must then be read from the disk.
  for (let i = 0; i < 5; i++) await cluster.write(new Uint8Array(8 << 10));
  for (const id of [...cluster.servers.keys()]) await cluster.restartServer(id);
  const leader = cluster.idOf(await cluster.waitForLeader());
  // The error is meant for the follower's catch-up, and not for the leader's own replay.
  await eventually('the leader has applied all', () => machineOf(cluster, leader).count === 5);
  let failures = 0;
  cluster.disk(leader).intercept({ operation: 'open', path: /current\/log/ }, ({ isChange }) => {
    if (isChange || failures > 0) return;
    failures++;
    throw Object.assign(new Error('EMFILE: too many open files'), { code: 'EMFILE' });
  });
  await cluster.startServer(lost);
  await eventually('the follower has all', () => machineOf(cluster, lost).count === 5);
  assert.equal(failures, 1);
  assert.equal(cluster.division(leader).lifeCycleState, 'RUNNING');
});

test('a query that returns something other than bytes fails only its caller', async () => {
  class Careless extends SlowCounter {
    override query(message: Uint8Array): Uint8Array {
      const answers = new Map<string, unknown>([
        ['null', null],
        ['number', 7],
        ['object', {}],
      ]);
      return answers.get(text(message)) as Uint8Array;
    }
  }
  await using cluster = await MiniCluster.start({ servers: 1, stateMachine: () => new Careless() });
  const division = await cluster.waitForLeader();
  const ask = (message: string) =>
    division.submitClientRequest(
      cluster.request(
        bytes(message),
        {},
        {
          ...{ kind: 'read', preferNonLinearizable: false, readAfterWriteConsistent: false },
          dummy: false,
        },
      ),
    );
  assert.equal((await ask('null')).message, undefined);
  for (const message of ['number', 'object']) {
    const { exception } = await ask(message);
    assert.ok(exception instanceof StateMachineException);
    assert.match(exception.causeMessage, /expected a Uint8Array/);
  }
  assert.equal(division.lifeCycleState, 'RUNNING');
});

for (const [what, type, replication] of [
  ['at once', 'COMMIT_INDEX', ReplicationLevel.MAJORITY],
  ['in batches', 'REPLIED_INDEX', ReplicationLevel.MAJORITY],
  ['when all servers have the write', 'COMMIT_INDEX', ReplicationLevel.ALL],
] as const) {
  test(`replies returned in a reused buffer stay distinct, returned ${what}`, async () => {
    class Thrifty extends BaseStateMachine {
      readonly #answer = new Uint8Array(1);

      override applyTransaction(): Uint8Array {
        this.#answer[0] = (this.#answer[0] ?? 0) + 1;
        return this.#answer;
      }

      override query(message: Uint8Array): Uint8Array {
        this.#answer.set(message);
        return this.#answer;
      }
    }
    await using cluster = await MiniCluster.start({
      stateMachine: () => new Thrifty(),
      options: { 'raft.server.read.read-index.type': type },
    });
    const leader = await cluster.waitForLeader();
    const numbers = [1, 2, 3, 4, 5];
    const answers = (kind: Parameters<MiniCluster['request']>[2]) =>
      Promise.all(
        numbers.map(async (number) => {
          const request = cluster.request(Uint8Array.of(number), {}, kind);
          return (await leader.submitClientRequest(request)).message?.[0];
        }),
      );
    assert.deepEqual(await answers({ kind: 'write', replication }), numbers);
    assert.deepEqual(await answers({ kind: 'staleRead', minIndex: 0 }), numbers);
  });
}

test('a group whose start hangs can be removed, and blocks no other group', async () => {
  const hanging = RaftGroupId.of(new Uint8Array(16).fill(1));
  class Hanging extends SlowCounter {
    readonly #groupId: RaftGroupId;

    constructor(groupId: RaftGroupId) {
      super();
      this.#groupId = groupId;
    }

    override initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
      if (this.#groupId.equals(hanging)) return new Promise(() => undefined);
      return super.initialize(server, storage);
    }
  }
  await using cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: (_id, groupId) => new Hanging(groupId),
    options: { 'kontiki.server.close.timeout': 100 },
  });
  const server = cluster.server('n0');
  const adding = server.addGroup(createGroup(hanging, cluster.peers), true);
  adding.catch(() => undefined);
  const other = RaftGroupId.of(new Uint8Array(16).fill(2));
  await server.addGroup(createGroup(other, cluster.peers), true);
  await server.removeGroup(hanging, { deleteDirectory: true, renameDirectory: false });
  await assert.rejects(adding);
});

test('no read reaches a state machine that is paused or behind an earlier read', async () => {
  await using cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: () => new SlowCounter(),
    options: { 'raft.server.read.option': 'DEFAULT' },
  });
  const division = await cluster.waitForLeader();
  for (let i = 0; i < 3; i++) await cluster.write(bytes('x'));
  await division.takeSnapshot(1, 0);
  for (let i = 0; i < 5; i++) await cluster.write(bytes('x'));
  const machine = machineOf(cluster, 'n0');
  machine.applyMs = 20;
  const reads = Array.from({ length: 5 }, () => cluster.read(bytes('q')).catch(() => undefined));
  await division.pause();
  await Promise.all(reads);
  await division.resume();
  assert.equal(text((await cluster.read(bytes('q'))).message), '8');
  assert.deepEqual(machine.askedWhilePaused, []);
});
