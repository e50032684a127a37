/** Tests of storage directories left by stops and by crashes at awkward moments. */
import assert from 'node:assert/strict';
import { cp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { NULL_LOGGER } from '../../common/logger.js';
import { createConfigurationEntry } from '../../proto/wire/index.js';
import { createConfiguration } from '../../protocol/configuration.js';
import { nodeFileSystem, nodeRuntime } from '../../runtime/index.js';
import { temporaryFolder } from '../../runtime/vfs/temporary-folder.test-support.js';
import { openLog } from '../../storage/log/open-log.js';
import { CONFIG } from '../../storage/log.test-support.js';
import {
  OneFileStateMachine,
  PURGING,
  snapshotAndPurge,
  writeTexts,
} from '../../testing/cluster/snapshot-helpers.test-support.js';
import { MiniCluster } from '../../testing/mini-cluster.js';
import { copyStorage, inspectStorage, readSegment, recoverGroup } from './index.js';

const fs = nodeFileSystem();
const OPTIONS = { fs };

/** A group of one server, stopped, whose log was purged after a snapshot. */
async function purged(): Promise<[MiniCluster, directory: string]> {
  const stateMachine = () => new OneFileStateMachine();
  const cluster = await MiniCluster.start({ servers: 1, stateMachine, options: PURGING });
  await writeTexts(cluster, 0, 100);
  await snapshotAndPurge(cluster, 'n0');
  const directory = cluster.division('n0').storageDirectory ?? '';
  await cluster.stopServer('n0');
  return [cluster, directory];
}

test('a directory with an interrupted snapshot swap is intact and can be copied', async (t) => {
  const [cluster, directory] = await purged();
  await using _ = cluster;
  const machine = join(directory, 'sm');
  await cp(machine, `${machine}.installing`, { recursive: true });
  await rename(machine, `${machine}.replaced`);
  const { canStart, problems, snapshots } = await inspectStorage(directory, OPTIONS);
  assert.deepEqual([canStart, problems, snapshots.length > 0], [true, [], true]);
  const copy = join(await temporaryFolder(t), 'copy');
  await copyStorage(directory, copy, OPTIONS);
  assert.equal((await inspectStorage(copy, OPTIONS)).canStart, true);
  assert.deepEqual(await readdir(join(copy, '..')), ['copy'], 'no part of it is left beside');
  await cluster.startServer('n0');
  await writeTexts(cluster, 100, 101);
});

test('a start fails on a corrupt newest snapshot, even if the log covers it', async () => {
  const stateMachine = () => new OneFileStateMachine();
  await using cluster = await MiniCluster.start({ servers: 1, stateMachine });
  await writeTexts(cluster, 0, 3);
  await cluster.division('n0').takeSnapshot(1, 10_000);
  const directory = cluster.division('n0').storageDirectory ?? '';
  await cluster.stopServer('n0');
  assert.equal((await inspectStorage(directory, OPTIONS)).canStart, true);
  const machine = join(directory, 'sm');
  const [name = ''] = (await readdir(machine)).filter((one) => /^snapshot\.\d+_\d+$/.test(one));
  await writeFile(join(machine, name), 'rotten');
  const { canStart, problems } = await inspectStorage(directory, OPTIONS);
  assert.equal(canStart, false);
  assert.match(problems.join(), /does not match its MD5 file/);
  await assert.rejects(cluster.startServer('n0'), /MD5|corrupt/);
});

test('a snapshot with a corrupt MD5 file is reported, and a start loads it', async () => {
  const [cluster, directory] = await purged();
  await using _ = cluster;
  const machine = join(directory, 'sm');
  const name = (await readdir(machine)).filter((one) => one.endsWith('.md5')).at(-1) ?? '';
  await writeFile(join(machine, name), 'no digest');
  const report = await inspectStorage(directory, OPTIONS);
  assert.deepEqual(report.problems, [
    `${join(machine, name)} is corrupt: the snapshot will be loaded unverified`,
  ]);
  assert.ok(report.canStart);
  await cluster.startServer('n0');
});

test('unacknowledged bytes after a failed write are not corruption', async () => {
  const stateMachine = () => new OneFileStateMachine();
  await using cluster = await MiniCluster.start({ servers: 1, stateMachine });
  await writeTexts(cluster, 0, 3);
  const directory = cluster.division('n0').storageDirectory ?? '';
  await cluster.stopServer('n0');
  const current = join(directory, 'current');
  const [name = ''] = (await readdir(current)).filter((one) => one.startsWith('log_inprogress'));
  const path = join(current, name);
  const { totalBytes } = await readSegment(path, { fs, onEntry: () => undefined });
  const whole = (await readFile(path)).subarray(0, totalBytes);
  await writeFile(path, Buffer.concat([whole, Uint8Array.of(0, 0, 0, 1)]));
  const before = await inspectStorage(directory, OPTIONS);
  assert.notDeepEqual(before.problems, []);
  await writeFile(join(current, 'log-sync-failed'), `${name} ${totalBytes}\n`);
  const { canStart, problems } = await inspectStorage(directory, OPTIONS);
  assert.deepEqual([canStart, problems], [true, []]);
});

test('a backup is read without locking it', async (t) => {
  const [cluster, directory] = await purged();
  await using _ = cluster;
  const folder = await temporaryFolder(t);
  const backup = join(folder, 'backup');
  await copyStorage(directory, backup, OPTIONS);
  const names = await readdir(backup);
  assert.ok(!names.includes('in_use.lock'));
  let during: string[] = [];
  const finish = async () => {
    during = await readdir(backup);
  };
  await copyStorage(backup, join(folder, 'copy'), { ...OPTIONS, isFromBackup: true, finish });
  assert.deepEqual(during, names);
});

test('a state machine may use any file names for its snapshots', async () => {
  const [cluster, directory] = await purged();
  await using _ = cluster;
  const machine = join(directory, 'sm');
  for (const name of await readdir(machine)) {
    await rename(join(machine, name), join(machine, name.replace('snapshot.', 'checkpoint-')));
  }
  const { canStart, problems, repairs } = await inspectStorage(directory, OPTIONS);
  assert.deepEqual([canStart, problems], [true, []]);
  assert.match(repairs.join(), /log begins at \d+: the state machine has to have a snapshot/);
});

test('a start creates the state machine directory if a copy omitted it', async () => {
  const stateMachine = () => new OneFileStateMachine();
  await using cluster = await MiniCluster.start({ servers: 1, stateMachine });
  await writeTexts(cluster, 0, 3);
  const directory = cluster.division('n0').storageDirectory ?? '';
  await cluster.stopServer('n0');
  await rm(join(directory, 'sm'), { recursive: true });
  await cluster.startServer('n0');
  await cluster.waitForLeader();
  assert.ok((await cluster.division('n0').takeSnapshot(1, 10_000)) > 0);
});

test('a forced configuration overrides the last entry, across restarts too', async () => {
  const stateMachine = () => new OneFileStateMachine();
  await using cluster = await MiniCluster.start({ stateMachine });
  await writeTexts(cluster, 0, 3);
  await cluster.waitForAgreement();
  const directory = cluster.division('n0').storageDirectory ?? '';
  for (const { id } of cluster.peers) await cluster.stopServer(id);
  // The entry that a new leader wrote just before the others were lost.
  const { log } = await openLog({
    storage: { currentDirectory: join(directory, 'current') },
    config: CONFIG,
    dataStore: undefined,
    listener: {
      onFlushed: () => undefined,
      onFailed: (error) => assert.fail(error),
    },
    snapshotIndex: -1,
    fs,
    runtime: nodeRuntime(),
    logger: NULL_LOGGER,
  });
  const index = log.lastIndex + 1;
  const three = createConfiguration({ voters: cluster.peers, listeners: [] }, undefined, index);
  log.append([createConfigurationEntry((log.lastTermIndex?.term ?? 0) + 1, three)], 0);
  await log.settled();
  await log.close();
  const [only] = cluster.peers.filter(({ id }) => id === 'n0');
  assert.ok(only);
  const how = { ...OPTIONS, logger: NULL_LOGGER, nowText: 'now' };
  const { configuration } = await recoverGroup(directory, [only], how);
  assert.equal(configuration.index, index + 1);
  assert.ok((await readFile(join(directory, 'current/raft-meta.recovery'))).length > 0);
  for (const text of ['first start', 'second start']) {
    await cluster.startServer('n0');
    await cluster.waitForLeader();
    assert.equal(cluster.division('n0').configuration?.cur.voters.length, 1, text);
    await cluster.stopServer('n0');
  }
});

test('a check and a start both refuse a retry cache file of an unknown version', async () => {
  const [cluster, directory] = await purged();
  await using _ = cluster;
  const current = join(directory, 'current');
  const name = (await readdir(current)).find((one) => one.startsWith('retry-cache.'));
  const path = join(current, name!);
  await writeFile(path, (await readFile(path)).with('kontiki retries'.length, 2));
  const { canStart, problems } = await inspectStorage(directory, OPTIONS);
  assert.equal(canStart, false);
  assert.match(problems.join(), /has format version 2/);
  await assert.rejects(cluster.startServer('n0'), { code: 'KONTIKI_UNSUPPORTED_FORMAT' });
});
