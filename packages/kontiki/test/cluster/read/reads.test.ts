import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftClient, type RaftClientOptions } from '#src/client/index.js';
import type { RaftOptions } from '#src/config/registry.js';
import { TimeDuration } from '#src/config/time-duration.js';
import { ReadException, ReadIndexException } from '#src/protocol/exceptions.js';
import { ExceptionDependentRetry } from '#src/protocol/retry/exception-dependent.js';
import { NO_RETRY, RetryForeverWithSleep } from '#src/protocol/retry/simple-policies.js';
import {
  type InstallSnapshotRequest,
  InstallSnapshotResult,
} from '#src/protocol/server-messages.js';
import type { TermIndex } from '#src/protocol/term-index.js';
import type { InstallSnapshotAnswer } from '#src/rpc/ratis/server/handler.js';
import type { Division } from '#src/server/division/division.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, text } from '#src/testing/recording-state-machine.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';

function start(options: RaftOptions = {}): Promise<MiniCluster> {
  return MiniCluster.start({ stateMachine: () => new TestStateMachine({ data: true }), options });
}

function clientOf(cluster: MiniCluster, fields: Partial<RaftClientOptions> = {}): RaftClient {
  return RaftClient.create({ group: cluster.group, transport: cluster.transport(), ...fields });
}

function machineOf(cluster: MiniCluster, id: string): TestStateMachine {
  return cluster.division(id).stateMachine as TestStateMachine;
}

async function rolesOf(cluster: MiniCluster): Promise<[leader: string, followers: string[]]> {
  const leader = cluster.idOf(await cluster.waitForLeader());
  return [leader, cluster.peers.map(({ id }) => id).filter((id) => id !== leader)];
}

/** Leaves a server without a quorum. */
async function loseMajority(cluster: MiniCluster, id: string): Promise<void> {
  for (const peer of cluster.peers) if (peer.id !== id) await cluster.stopServer(peer.id);
}

async function regainMajority(cluster: MiniCluster): Promise<void> {
  const stopped = cluster.peers.filter(({ id }) => !cluster.servers.has(id));
  await Promise.all(stopped.map(({ id }) => cluster.startServer(id)));
}

const count = bytes('count');

for (const option of ['DEFAULT', 'LINEARIZABLE']) {
  test(`each read sees the write before it (${option})`, async () => {
    await using cluster = await start({ 'raft.server.read.option': option });
    await using client = clientOf(cluster);
    for (let i = 1; i <= 10; i++) {
      assert.equal(text((await client.io().send(bytes('a'))).message), String(i));
      const read = await (i % 2 === 0 ? client.io() : client.async()).sendReadOnly(count);
      assert.equal(text(read.message), String(i));
    }
  });

  test(`a read that finds no leader fails, or waits for the next one (${option})`, async () => {
    await using cluster = await start({ 'raft.server.read.option': option });
    await using patient = clientOf(cluster);
    await patient.io().send(bytes('a'));
    const [leader] = await rolesOf(cluster);
    await loseMajority(cluster, leader);
    await eventually('it steps down', () => !cluster.division(leader).isLeader);
    await using hasty = clientOf(cluster, { leaderId: leader, retryPolicy: NO_RETRY });
    await assert.rejects(hasty.io().sendReadOnly(count), { code: /^RAFT_/ });
    const read = patient.io().sendReadOnly(count);
    await regainMajority(cluster);
    assert.equal(text((await read).message), '1');
  });
}

test('a server that has had no contact since its start suggests the members', async () => {
  await using cluster = await start({ 'raft.server.read.option': 'LINEARIZABLE' });
  await cluster.write(bytes('a'));
  await loseMajority(cluster, 'n0');
  await cluster.stopServer('n0');
  await cluster.startServer('n0');
  const how = { preferNonLinearizable: false, readAfterWriteConsistent: false, dummy: false };
  const request = cluster.request(count, { serverId: 'n0' }, { kind: 'read', ...how });
  const { exception, commitInfos } = await cluster.send(request);
  assert.ok(exception instanceof ReadIndexException);
  assert.deepEqual(commitInfos.map(({ server }) => server.id).sort(), ['n0', 'n1', 'n2']);
  assert.ok(commitInfos.every(({ server }) => server.address !== ''));
});

for (const index of ['COMMIT_INDEX', 'APPLIED_INDEX', 'REPLIED_INDEX']) {
  for (const lease of [false, true]) {
    const options: RaftOptions = {
      'raft.server.read.option': 'LINEARIZABLE',
      'raft.server.read.read-index.type': index,
      'raft.server.read.leader.lease.enabled': lease,
    };
    const title = `${index}, ${lease ? 'with' : 'without'} leases`;

    test(`followers read acknowledged writes (${title})`, async () => {
      await using cluster = await start(options);
      await using client = clientOf(cluster);
      const [leader, followers] = await rolesOf(cluster);
      const reads: Promise<void>[] = [];
      for (let i = 1; i <= 100; i++) {
        const written = await client.io().send(bytes('a'));
        assert.equal(text(written.message), String(i));
        for (const serverId of [...followers, leader]) {
          const read = client.async().sendReadOnlyUnordered(count, { serverId });
          reads.push(read.then((reply) => assert.ok(Number(text(reply.message)) >= i)));
        }
      }
      await Promise.all(reads);
    });

    test(`a client reads its own writes, acknowledged or not (${title})`, async () => {
      await using cluster = await start(options);
      await using client = clientOf(cluster);
      const read = async (written: number): Promise<void> => {
        const reply = await client.async().sendReadAfterWrite(count);
        assert.ok(Number(text(reply.message)) >= written);
      };
      await client.io().send(bytes('a'));
      await read(1);
      const pairs: Promise<unknown>[] = [];
      for (let i = 2; i <= 100; i++) {
        const written = client.async().send(bytes('a'));
        pairs.push(written.then((reply) => assert.equal(text(reply.message), String(i))));
        pairs.push(read(i));
      }
      await Promise.all(pairs);
    });

    test(`a follower without a leader gives no read index (${title})`, async () => {
      await using cluster = await start(options);
      await using client = clientOf(cluster, {
        retryPolicy: new ExceptionDependentRetry({
          defaultPolicy: NO_RETRY,
          policies: [[ReadIndexException, new RetryForeverWithSleep(TimeDuration.of(20, 'ms'))]],
        }),
      });
      const [leaderId, [follower = '']] = await rolesOf(cluster);
      await using writer = clientOf(cluster, { leaderId });
      await writer.io().send(bytes('a'));
      await loseMajority(cluster, follower);
      await eventually('it has no leader', () => cluster.division(follower).leaderId === undefined);
      const at = { serverId: follower };
      await using hasty = clientOf(cluster, { retryPolicy: NO_RETRY });
      for (const api of [hasty.async(), hasty.io()]) {
        await assert.rejects(api.sendReadOnly(count, at), ReadIndexException);
      }
      const read = client.io().sendReadOnly(count, at);
      await regainMajority(cluster);
      assert.equal(text((await read).message), '1');
    });
  }
}

test('H-4: a linearizable read waits for a write in flight, a stale read does not', async () => {
  await using cluster = await start(LASTING_LEADER);
  await using client = clientOf(cluster);
  await client.async().send(bytes('a'));
  const [leader] = await rolesOf(cluster);
  const machine = machineOf(cluster, leader);
  // This state machine changes its state at once, so both reads see two; the test is which one
  // waits.
  machine.gate('applyTransaction').close();
  const write = client.async().send(bytes('b'));
  await eventually('it is being applied', () => machine.applied.length === 2);
  let done = false;
  const read = client
    .async()
    .sendReadOnlyUnordered(count)
    .finally(() => {
      done = true;
    });
  const stale = await client.async().sendStaleRead(count, 0, leader);
  assert.equal(text(stale.message), '2');
  assert.equal(done, false);
  machine.gate('applyTransaction').open();
  assert.equal(text((await read).message), '2');
  assert.equal((await write).success, true);
});

test('a stale read waits until the asynchronous apply of its minIndex has finished', async () => {
  await using cluster = await start({ ...LASTING_LEADER, 'raft.server.read.timeout': '200ms' });
  await using client = clientOf(cluster);
  await using impatient = clientOf(cluster, { retryPolicy: NO_RETRY });
  await client.async().send(bytes('a'));
  const [leader] = await rolesOf(cluster);
  const machine = machineOf(cluster, leader);
  machine.gate('applyTransaction').close();
  const write = client.async().send(bytes('b'));
  await eventually('it is being applied', () => machine.applied.length === 2);
  const minIndex = machine.lastAppliedTermIndex.index;
  const early = await impatient.io().sendStaleRead(count, minIndex, leader).catch(String);
  const registries = cluster.servers.get(leader)!.metrics.list();
  const samples = registries.flatMap((registry) => registry.snapshot());
  const gauge = samples.find(({ fullName }) => fullName.endsWith('applyCompletedIndex'));
  const read = client.async().sendStaleRead(count, minIndex, leader);
  machine.gate('applyTransaction').open();
  assert.equal(text((await read).message), '2');
  const { logIndex } = await write;
  assert.equal(gauge?.kind === 'gauge' && gauge.value, logIndex - 1);
  assert.match(String(early), new RegExp(`index ${minIndex} was not applied in time`));
});

test('a read times out while waiting for its read index', async () => {
  await using cluster = await start({ ...LASTING_LEADER, 'raft.server.read.timeout': '200ms' });
  await using client = clientOf(cluster, { retryPolicy: NO_RETRY });
  await cluster.waitForLeader();
  await using writer = clientOf(cluster);
  await writer.async().send(bytes('a'));
  const [leader] = await rolesOf(cluster);
  machineOf(cluster, leader).gate('applyTransaction').close();
  const write = writer.async().send(bytes('b'));
  await eventually('it is being applied', () => machineOf(cluster, leader).applied.length === 2);
  const serverId = leader;
  await assert.rejects(client.io().sendReadOnly(count, { serverId }), ReadException);
  machineOf(cluster, leader).gate('applyTransaction').open();
  assert.equal((await write).success, true);
});

/** Fetches snapshots under the test's control. */
class FetchingStateMachine extends TestStateMachine {
  fetched: (() => void) | undefined;

  notifyInstallSnapshotFromLeader(): Promise<TermIndex | undefined> {
    return new Promise((resolve) => {
      this.fetched = () => resolve(undefined);
    });
  }
}

/** Sends the notification that a leader sends when a follower needs a snapshot. */
function notify(cluster: MiniCluster, leader: string, follower: Division, index: number) {
  const request: InstallSnapshotRequest = {
    requestorId: leader,
    replyId: cluster.idOf(follower),
    groupId: cluster.group.groupId,
    callId: 0,
    leaderTerm: follower.currentTerm,
    body: { kind: 'notification', firstAvailable: { term: follower.currentTerm, index } },
    lastConfiguration: undefined,
  };
  return new Promise<InstallSnapshotAnswer>((resolve, reject) => {
    follower.installSnapshot(request, (error, answer) => {
      if (answer === undefined) reject(error);
      else resolve(answer);
    });
  });
}

test('while a follower fetches a snapshot its reads fail, including pending ones', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new FetchingStateMachine({ data: true }),
    options: { ...LASTING_LEADER, 'raft.server.log.appender.install.snapshot.enabled': false },
  });
  await using client = clientOf(cluster);
  await client.async().send(bytes('a'));
  await cluster.waitForAgreement();
  const [leader, [id = '']] = await rolesOf(cluster);
  const follower = cluster.division(id);
  const machine = follower.stateMachine as FetchingStateMachine;
  machine.gate('applyTransaction').close();
  await client.async().send(bytes('b'));
  await using reader = clientOf(cluster, { retryPolicy: NO_RETRY });
  const failed = { code: 'RAFT_READ', message: /a snapshot is being installed/ };
  const waiting = assert.rejects(
    reader.async().sendReadOnlyUnordered(count, { serverId: id }),
    failed,
  );
  await eventually('it waits', () => follower.appliedIndex < follower.commitIndex);
  const result = async () => (await notify(cluster, leader, follower, 1000)).result;
  // The read contacts the leader first. It fails whether it is already pending or arrives later.
  assert.equal(await result(), InstallSnapshotResult.IN_PROGRESS);
  await waiting;
  await assert.rejects(reader.io().sendReadOnly(count, { serverId: id }), failed);
  machine.fetched?.();
  assert.equal(await result(), InstallSnapshotResult.SNAPSHOT_UNAVAILABLE);
  machine.gate('applyTransaction').open();
  const read = await reader.io().sendReadOnly(count, { serverId: id });
  assert.equal(text(read.message), '2');
});

test('a read after a write waits for the write, also on a single server', async () => {
  await using cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: () => new TestStateMachine({ data: true }),
    options: { 'raft.server.read.option': 'LINEARIZABLE' },
  });
  await using client = clientOf(cluster);
  await client.async().send(bytes('a'));
  const machine = machineOf(cluster, 'n0');
  machine.gate('dataApi.write').close();
  const write = client.async().send(bytes('b'));
  await eventually('it is on its way', () => machine.gate('dataApi.write').passes === 2);
  let done = false;
  const read = client
    .async()
    .sendReadAfterWrite(count)
    .finally(() => {
      done = true;
    });
  const other = await client.async().sendReadOnlyUnordered(count);
  assert.equal(text(other.message), '1');
  assert.equal(done, false);
  machine.gate('dataApi.write').open();
  assert.equal((await write).success, true);
  assert.equal(text((await read).message), '2');
});
