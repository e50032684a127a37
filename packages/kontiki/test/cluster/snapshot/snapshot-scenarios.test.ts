import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { cp, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { CounterStateMachine } from '#src/examples/counter/counter-state-machine.js';
import { decodeCounterValue, GET, INCREMENT } from '#src/examples/counter/messages.js';
import { EntryKind } from '#src/proto/wire/types.js';
import type { RaftPeer } from '#src/protocol/peer.js';
import type { RaftClientReply } from '#src/protocol/requests.js';
import type { TermIndex } from '#src/protocol/term-index.js';
import { TestLog } from '#src/storage/log.test-support.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import {
  followerOf,
  machineOf,
  PURGING,
  snapshotAndPurge,
  textsUpTo,
  writeTexts,
} from '#src/testing/cluster/snapshot-helpers.test-support.js';
import { eventually, WAIT_MS } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';
import { FilesStateMachine } from './files-state-machine.js';

/** Takes single-file snapshots and records leader changes. */
class OneFileStateMachine extends RecordingStateMachine {
  readonly leaders: string[] = [];

  notifyLeaderChanged(_memberId: string, leaderId: string): void {
    this.leaders.push(leaderId);
  }

  override takeSnapshot(): Promise<number> {
    return this.saveSnapshot(bytes(this.applied.join(',')));
  }

  protected override restore(content: Uint8Array): void {
    this.applied.splice(0, this.applied.length, ...text(content).split(','));
  }
}

function snapshotFiles(cluster: MiniCluster, id: string): string[] {
  const sm = join(cluster.division(id).storageDirectory ?? '', 'sm');
  return readdirSync(sm).filter((name) => /^snapshot\.\d+_\d+$/.test(name));
}

function addMembers(cluster: MiniCluster, added: RaftPeer[], listeners: RaftPeer[] = []) {
  return cluster.admin('n0', {
    kind: 'setConfiguration',
    peers: added,
    listeners,
    mode: 'ADD',
    currentPeers: [],
    currentListeners: [],
  });
}

function createSnapshot(cluster: MiniCluster, id: string): Promise<RaftClientReply> {
  return cluster.admin(id, { kind: 'snapshotCreate', creationGap: 0 }, WAIT_MS);
}

/** Stops n0 and reads the end of its log. */
async function stopAndRead(cluster: MiniCluster) {
  const division = cluster.division('n0');
  const snapshotIndex = division.stateMachine.getLatestSnapshot()?.termIndex.index ?? -1;
  const current = join(division.storageDirectory ?? '', 'current');
  await cluster.stopServer('n0');
  const { opened } = await TestLog.open(current, { snapshotIndex });
  const { log, lastMetadataCommitIndex: recorded } = opened;
  const { lastIndex } = log;
  const kind = log.kindAt(lastIndex);
  await log.close();
  return { lastIndex, kind, recorded };
}

test('a server restarted from a snapshot has all data and is notified of the leader', async () => {
  await using cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: () => new OneFileStateMachine(),
    options: {
      'raft.server.snapshot.auto.trigger.enabled': true,
      'raft.server.snapshot.auto.trigger.threshold': 10,
    },
  });
  await writeTexts(cluster, 0, 19);
  await eventually('there is a snapshot', () => snapshotFiles(cluster, 'n0').length > 0);
  const before = await stopAndRead(cluster);
  await cluster.startServer('n0');
  const division = await cluster.waitForLeader();
  await eventually('all is applied', () => machineOf(cluster, 'n0').applied.length === 19);
  const machine = machineOf(cluster, 'n0') as OneFileStateMachine;
  assert.deepEqual(machine.applied, textsUpTo(19));
  assert.ok(machine.positions.length < 19, 'the rest came from the snapshot');
  assert.deepEqual(machine.leaders, ['n0']);
  // The new leader's no-op entry is followed by a metadata entry that records its commit.
  const last = before.lastIndex + 2;
  await eventually('the record is there', () => division.commitIndex === last);
  const after = await stopAndRead(cluster);
  assert.deepEqual(after, { lastIndex: last, kind: EntryKind.METADATA, recorded: last - 1 });
});

test('a requested snapshot is taken on the addressed server, including a listener', async () => {
  await using cluster = await MiniCluster.start({
    servers: 2,
    stateMachine: () => new OneFileStateMachine(),
    options: { ...LASTING_LEADER, 'raft.server.snapshot.creation.gap': 20 },
  });
  const listener = await cluster.startNewServer();
  const leader = cluster.idOf(await cluster.waitForLeader());
  const reply = await cluster.admin(leader, {
    kind: 'setConfiguration',
    peers: cluster.peers,
    listeners: [listener],
    mode: 'SET_UNCONDITIONALLY',
    currentPeers: [],
    currentListeners: [],
  });
  assert.equal(reply.success, true);
  await writeTexts(cluster, 0, 20);
  await cluster.waitForAgreement();
  for (const { id } of [...cluster.peers, listener]) {
    assert.deepEqual(snapshotFiles(cluster, id), []);
    const created = await createSnapshot(cluster, id);
    assert.equal(created.success, true);
    const [name] = snapshotFiles(cluster, id);
    assert.equal(Number(name?.split('_')[1]), created.logIndex);
    assert.ok(created.logIndex >= 20);
    // Too few entries have been applied since, so the reply names the existing snapshot.
    assert.equal((await createSnapshot(cluster, id)).logIndex, created.logIndex);
    assert.equal(snapshotFiles(cluster, id).length, 1);
  }
});

/** Fetches the snapshot of one server when notified. */
class FetchingStateMachine extends FilesStateMachine {
  static cluster: MiniCluster;
  static source = 'n0';
  readonly installed: string[] = [];
  asked = 0;

  async notifyInstallSnapshotFromLeader(): Promise<TermIndex | undefined> {
    this.asked++;
    const { cluster, source: id } = FetchingStateMachine;
    const source = machineOf(cluster, id) as FetchingStateMachine;
    const snapshot = source.getLatestSnapshot();
    if (snapshot === undefined) return undefined;
    const { term, index } = snapshot.termIndex;
    const name = `state.${term}_${index}`;
    await cp(join(source.directory, name), join(this.directory, name), { recursive: true });
    return snapshot.termIndex;
  }

  notifySnapshotInstalled(result: string, index: number, peer: RaftPeer): void {
    this.installed.push(`${result} ${index} ${peer.id}`);
  }
}

for (const isRestarted of [false, true]) {
  const whose = isRestarted ? 'a leader that has only its snapshot left' : 'a leader';
  test(`new members of ${whose} fetch its snapshot when notified`, async () => {
    await using cluster = await MiniCluster.start({
      servers: 1,
      stateMachine: () => new FetchingStateMachine(),
      options: {
        ...PURGING,
        ...LASTING_LEADER,
        'raft.server.leaderelection.member.majority-add': true,
        'raft.server.log.appender.install.snapshot.enabled': false,
      },
    });
    FetchingStateMachine.cluster = cluster;
    await writeTexts(cluster, 0, 127);
    const index = await cluster.division('n0').takeSnapshot(1, WAIT_MS);
    if (isRestarted) {
      const current = join(cluster.division('n0').storageDirectory ?? '', 'current');
      await cluster.stopServer('n0');
      for (const name of await readdir(current)) {
        if (name.startsWith('log_')) await rm(join(current, name));
      }
      await cluster.startServer('n0');
    }
    await writeTexts(cluster, 127, 130);
    const added = [await cluster.startNewServer(), await cluster.startNewServer()];
    assert.equal((await addMembers(cluster, added)).success, true);
    await writeTexts(cluster, 130, 135);
    await cluster.waitForAgreement();
    for (const { id } of added) {
      const machine = machineOf(cluster, id) as FetchingStateMachine;
      assert.deepEqual(machine.applied, textsUpTo(135));
      const events = ['SNAPSHOT_INSTALLED', 'SUCCESS'].map((result) => `${result} ${index} ${id}`);
      assert.deepEqual(machine.installed, events);
      assert.equal(machine.getLatestSnapshot()?.termIndex.index, index);
      const temporary = join(cluster.division(id).storageDirectory ?? '', 'tmp');
      assert.deepEqual(existsSync(temporary) ? readdirSync(temporary) : [], []);
    }
    const leader = machineOf(cluster, 'n0') as FetchingStateMachine;
    assert.deepEqual(
      [...leader.installed].sort(),
      added.map(({ id }) => `SUCCESS ${index} ${id}`).sort(),
    );
    assert.equal(leader.getLatestSnapshot()?.termIndex.index, index);
    await cluster.restartServer('n0');
    await writeTexts(cluster, 135, 136);
    await cluster.waitForAgreement();
  });
}

test('a fetched snapshot is installed even if the notifying leader is gone', async () => {
  let fetched = (): void => undefined;
  const isFetched = new Promise<void>((resolve) => {
    fetched = resolve;
  });
  class SlowlyFetching extends FetchingStateMachine {
    override async notifyInstallSnapshotFromLeader(): Promise<TermIndex | undefined> {
      const snapshot = await super.notifyInstallSnapshotFromLeader();
      await isFetched;
      return snapshot;
    }
  }
  await using cluster = await MiniCluster.start({
    stateMachine: () => new SlowlyFetching(),
    options: { ...PURGING, 'raft.server.log.appender.install.snapshot.enabled': false },
  });
  FetchingStateMachine.cluster = cluster;
  const [leader, follower] = await followerOf(cluster);
  FetchingStateMachine.source = leader;
  await writeTexts(cluster, 0, 10);
  await cluster.stopServer(follower);
  await writeTexts(cluster, 10, 60);
  await cluster.waitForAgreement();
  // The next leader still has all of its log, and never announces a snapshot.
  await snapshotAndPurge(cluster, leader);
  await cluster.startServer(follower);
  const machine = machineOf(cluster, follower) as SlowlyFetching;
  await eventually('the follower is told', () => machine.asked === 1);
  await cluster.stopServer(leader);
  fetched();
  await writeTexts(cluster, 60, 61);
  await eventually('the follower has everything', () => machine.applied.length === 61);
  assert.deepEqual(machine.applied, textsUpTo(61));
});

test('a follower without its log continues from a manually copied snapshot', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new CounterStateMachine(),
    options: LASTING_LEADER,
  });
  const increment = async (count: number) => {
    for (let i = 0; i < count; i++) await cluster.write(INCREMENT);
  };
  const [leader, follower] = await followerOf(cluster);
  await increment(5);
  const directoryOf = (id: string) => cluster.division(id).storageDirectory ?? '';
  const [source, target] = [directoryOf(leader), directoryOf(follower)];
  await cluster.stopServer(follower);
  await increment(3);
  const index = await cluster.division(leader).takeSnapshot(1, WAIT_MS);
  for (const name of await readdir(join(target, 'current'))) {
    if (name.startsWith('log_')) await rm(join(target, 'current', name));
  }
  const [name] = snapshotFiles(cluster, leader);
  await cp(join(source, 'sm', name ?? ''), join(target, 'sm', name ?? ''));
  await cluster.startServer(follower);
  const machine = cluster.division(follower).stateMachine as CounterStateMachine;
  assert.equal(machine.getLatestSnapshot()?.termIndex.index, index);
  assert.ok(cluster.division(follower).appliedIndex >= index);
  assert.ok(machine.value >= 8);
  await increment(7);
  await cluster.waitForAgreement();
  assert.equal(machine.value, 15);
  assert.equal(decodeCounterValue((await cluster.read(GET)).message), 15);
});
