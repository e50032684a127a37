import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { cp, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import type { RaftPeer } from '#src/protocol/peer.js';
import type { TermIndex } from '#src/protocol/term-index.js';
import { SimpleSnapshotStorage } from '#src/statemachine/simple-snapshot-storage.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import {
  followerOf,
  leaveBehind,
  machineOf,
  OneFileStateMachine,
  PURGING,
  snapshotAndPurge,
  textsUpTo,
  writeTexts,
} from '#src/testing/cluster/snapshot-helpers.test-support.js';
import { eventually, WAIT_MS } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, text } from '#src/testing/recording-state-machine.js';
import { FilesStateMachine } from './files-state-machine.js';

for (const wipe of [false, true]) {
  const what = wipe ? 'an empty' : 'a lagging';
  test(`${what} follower catches up by a snapshot of several files, in chunks`, async () => {
    await using cluster = await MiniCluster.start({
      stateMachine: () => new FilesStateMachine(),
      options: { ...PURGING, ...LASTING_LEADER },
    });
    const follower = await leaveBehind(cluster, { wipe });
    await cluster.startServer(follower);
    await writeTexts(cluster, 100, 120);
    await cluster.waitForAgreement();
    const machine = machineOf(cluster, follower) as FilesStateMachine;
    assert.deepEqual(machine.applied, textsUpTo(120));
    assert.deepEqual(machine.calls, ['pause', 'reinitialize']);
    const root = cluster.division(follower).storageDirectory ?? '';
    assert.deepEqual(await readdir(join(root, 'tmp')).catch(() => []), []);
    assert.equal((await readdir(root)).includes('sm.replaced'), false);
    // The installed snapshot survives a restart.
    await cluster.restartServer(follower);
    await cluster.waitForAgreement();
    assert.deepEqual(machineOf(cluster, follower).applied, textsUpTo(120));
    assert.equal(text((await cluster.read(bytes('count'))).message), '120');
  });
}

function temporaryOf(cluster: MiniCluster, id: string): string {
  return join(cluster.division(id).storageDirectory ?? '', 'tmp');
}

function temporaryFiles(cluster: MiniCluster, id: string): string[] {
  const directory = temporaryOf(cluster, id);
  return existsSync(directory) ? readdirSync(directory) : [];
}

test('a file whose MD5 differs is refused and kept aside; the leader makes another', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new OneFileStateMachine(),
    options: { ...PURGING, ...LASTING_LEADER },
  });
  const follower = await leaveBehind(cluster, { wipe: false });
  const [leader] = await followerOf(cluster);
  const file = machineOf(cluster, leader).getLatestSnapshot()?.files[0]?.path ?? '';
  const content = await readFile(file);
  content[3] = (content[3] ?? 0) ^ 1;
  await writeFile(file, content);
  await cluster.startServer(follower);
  await eventually('the corrupt file is kept', () => {
    return temporaryFiles(cluster, follower).some((name) => /\.corrupt\d{8}-/.test(name));
  });
  assert.equal(cluster.division(follower).failure, undefined);
  // There are no writes, and no snapshot is due.
  await cluster.waitForAgreement();
  assert.deepEqual(machineOf(cluster, follower).applied, textsUpTo(100));
  assert.equal(temporaryFiles(cluster, follower).filter((one) => one.endsWith('.md5')).length, 0);
});

test('an interrupted transfer starts over and leaves nothing behind', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new FilesStateMachine(),
    options: {
      ...PURGING,
      ...LASTING_LEADER,
      'raft.server.log.appender.snapshot.chunk.size.max': '64B',
    },
  });
  const follower = await leaveBehind(cluster, { wipe: true });
  await cluster.startServer(follower);
  for (let i = 0; i < 3; i++) {
    const before = temporaryFiles(cluster, follower)[0];
    await eventually('a transfer is in progress', () => {
      const [now] = temporaryFiles(cluster, follower);
      return now !== undefined && now !== before;
    });
    cluster.isolate(follower);
    assert.equal(machineOf(cluster, follower).applied.length, 0);
    await writeTexts(cluster, 100 + i, 101 + i);
    cluster.rejoin(follower);
  }
  await cluster.waitForAgreement();
  assert.deepEqual(machineOf(cluster, follower).applied, textsUpTo(103));
  assert.deepEqual(temporaryFiles(cluster, follower), []);
});

test('writes continue, and heartbeats prevent an election, while a snapshot is sent', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new FilesStateMachine(),
    options: {
      ...PURGING,
      ...LASTING_LEADER,
      'raft.server.log.appender.snapshot.chunk.size.max': '64B',
    },
  });
  const follower = await leaveBehind(cluster, { wipe: true });
  const leader = await cluster.waitForLeader();
  const term = leader.currentTerm;
  await cluster.startServer(follower);
  await eventually('the transfer began', () => temporaryFiles(cluster, follower).length > 0);
  let during = 0;
  for (let i = 100; i < 160; i++) {
    await writeTexts(cluster, i, i + 1);
    if (machineOf(cluster, follower).applied.length === 0) during++;
  }
  await cluster.waitForAgreement();
  assert.ok(during >= 5, `only ${during} writes were answered during the transfer`);
  assert.equal(leader.currentTerm, term);
  assert.deepEqual(machineOf(cluster, follower).applied, textsUpTo(160));
});

/** Fetches a snapshot from any server that has one. */
class FetchingStateMachine extends FilesStateMachine {
  static cluster: MiniCluster;
  readonly installed: string[] = [];
  asked = 0;
  fail = 0;

  async notifyInstallSnapshotFromLeader(): Promise<TermIndex | undefined> {
    if (this.asked++ < this.fail) throw new Error('not now');
    const { cluster } = FetchingStateMachine;
    const machines = cluster.divisions().map((one) => one.stateMachine as FetchingStateMachine);
    const indexOf = (one: FetchingStateMachine) => one.getLatestSnapshot()?.termIndex.index ?? -1;
    const [source] = machines.sort((a, b) => indexOf(b) - indexOf(a));
    const snapshot = source?.getLatestSnapshot();
    if (source === undefined || snapshot === undefined) return undefined;
    const { term, index } = snapshot.termIndex;
    const name = `state.${term}_${index}`;
    await cp(join(source.directory, name), join(this.directory, name), { recursive: true });
    return snapshot.termIndex;
  }

  notifySnapshotInstalled(result: string, _index: number, peer: RaftPeer): void {
    this.installed.push(`${result} ${peer.id}`);
  }
}

test('H-14: a state machine fetches a snapshot when notified, and after a failure', async () => {
  let fail = 0;
  await using cluster = await MiniCluster.start({
    stateMachine: () => Object.assign(new FetchingStateMachine(), { fail }),
    options: {
      ...PURGING,
      ...LASTING_LEADER,
      'raft.server.log.appender.install.snapshot.enabled': false,
    },
  });
  FetchingStateMachine.cluster = cluster;
  const follower = await leaveBehind(cluster, { wipe: true });
  const [leader] = await followerOf(cluster);
  fail = 2;
  await cluster.startServer(follower);
  await writeTexts(cluster, 100, 120);
  await cluster.waitForAgreement();
  const machine = machineOf(cluster, follower) as FetchingStateMachine;
  assert.deepEqual(machine.applied, textsUpTo(120));
  assert.equal(machine.asked, 3);
  const events = [`SNAPSHOT_INSTALLED ${follower}`, `SUCCESS ${follower}`];
  assert.deepEqual(machine.installed, events);
  const notified = (machineOf(cluster, leader) as FetchingStateMachine).installed;
  assert.deepEqual(notified, [`SUCCESS ${follower}`]);
});

test('by default a log is purged only up to the index that all members have', async () => {
  const options = {
    ...PURGING,
    ...LASTING_LEADER,
    'raft.server.log.purge.upto.snapshot.index': false,
  };
  await using cluster = await MiniCluster.start({
    stateMachine: () => new OneFileStateMachine(),
    options,
  });
  const [leader, follower] = await followerOf(cluster);
  await cluster.stopServer(follower);
  await writeTexts(cluster, 0, 100);
  await cluster.division(leader).takeSnapshot(1, WAIT_MS);
  const current = join(cluster.division(leader).storageDirectory ?? '', 'current');
  assert.ok(readdirSync(current).some((name) => name.startsWith('log_0-')));
  await cluster.startServer(follower);
  await cluster.waitForAgreement();
  await writeTexts(cluster, 100, 101);
  await snapshotAndPurge(cluster, leader);
});

test('entries that contradict a fetched snapshot are not applied after a crash', async () => {
  await using cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: () => new OneFileStateMachine(),
  });
  const id = cluster.idOf(await cluster.waitForLeader());
  await writeTexts(cluster, 0, 20);
  const directory = join(cluster.division(id).storageDirectory ?? '', 'sm');
  await cluster.stopServer(id);
  const fetched = new SimpleSnapshotStorage(directory);
  await fetched.save({ term: 9, index: 10 }, [bytes('other')]);
  await cluster.startServer(id);
  await cluster.waitForLeader();
  await cluster.write(bytes('new'));
  assert.deepEqual(machineOf(cluster, id).applied, ['other', 'new']);
});

for (const isOver of [true, false]) {
  const when = isOver ? 'is fetched' : 'arrives, and goes on being fetched,';
  test(`a snapshot that ${when} during a pause is installed when the pause ends`, async () => {
    let pauses = async (): Promise<void> => undefined;
    class Paused extends FetchingStateMachine {
      override async notifyInstallSnapshotFromLeader(): Promise<TermIndex | undefined> {
        const fetched = await super.notifyInstallSnapshotFromLeader();
        await pauses();
        return fetched;
      }
    }
    await using cluster = await MiniCluster.start({
      stateMachine: () => new Paused(),
      options: {
        ...PURGING,
        ...LASTING_LEADER,
        'raft.server.log.appender.install.snapshot.enabled': false,
      },
    });
    FetchingStateMachine.cluster = cluster;
    const follower = await leaveBehind(cluster, { wipe: false });
    let goOn = (): void => undefined;
    const resumed = new Promise<void>((resolve) => {
      goOn = resolve;
    });
    pauses = async () => {
      await cluster.division(follower).pause();
      if (!isOver) await resumed;
    };
    await cluster.startServer(follower);
    const division = cluster.division(follower);
    await eventually('it is paused', () => division.lifeCycleState === 'PAUSED');
    assert.equal(await division.resume(), true);
    assert.ok(division.appliedIndex > 90);
    goOn();
    await writeTexts(cluster, 100, 105);
    await cluster.waitForAgreement();
    assert.deepEqual(machineOf(cluster, follower).applied, textsUpTo(105));
    assert.equal(division.failure, undefined);
  });
}
