import assert from 'node:assert/strict';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  isCorruption,
  type MultiFileSnapshot,
  MultiFileStateMachine,
  NULL_LOGGER,
  nodeFileSystem,
  nodeRuntime,
  type TransactionContext,
} from '#src/index.js';
import { inspectStorage } from '#src/server/offline/index.js';
import {
  leaveBehind,
  machineOf,
  OneFileStateMachine,
  PURGING,
  snapshotAndPurge,
  textsUpTo,
  writeTexts,
} from '#src/testing/cluster/snapshot-helpers.test-support.js';
import { checkStateMachine } from '#src/testing/compliance/index.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, text } from '#src/testing/recording-state-machine.js';

const INSPECT = { fs: nodeFileSystem(), runtime: nodeRuntime(), logger: NULL_LOGGER };

/** Keeps its first text in one file and the others in a second one. */
class TwoFileStateMachine extends MultiFileStateMachine {
  applied: string[] = [];

  override applyTransaction(context: TransactionContext): undefined {
    this.applied.push(text(context.logData));
  }

  override query(): Uint8Array {
    return bytes(this.applied.join());
  }

  override takeSnapshot(captured?: () => void): Promise<number> {
    const saved = this.saveSnapshotFiles([
      { name: 'first', content: bytes(JSON.stringify(this.applied.slice(0, 1))) },
      { name: 'more/others', content: bytes(JSON.stringify(this.applied.slice(1))) },
      { name: 'more/empty', content: [] },
    ]);
    captured?.();
    return saved;
  }

  protected override async restoreFiles({ directory, files }: MultiFileSnapshot): Promise<void> {
    assert.deepEqual(
      files.map(({ name }) => name),
      ['first', 'more/empty', 'more/others'],
    );
    const read = async (name: string) => JSON.parse(await readFile(join(directory, name), 'utf8'));
    this.applied = [...(await read('first')), ...(await read('more/others'))];
  }

  protected override restore(content: Uint8Array): void {
    this.applied = text(content).split(',');
  }
}

test('a follower installs a multi-file snapshot and restarts from it', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new TwoFileStateMachine(),
    options: PURGING,
  });
  const follower = await leaveBehind(cluster, { wipe: false });
  await cluster.startServer(follower);
  await cluster.waitForAgreement();
  const received = cluster.division(follower).stateMachine.getLatestSnapshot();
  assert.equal(received?.files.filter(({ digest }) => digest !== undefined).length, 3);
  await cluster.stopServer(follower);
  await cluster.startServer(follower);
  await cluster.waitForAgreement();
  assert.deepEqual(machineOf(cluster, follower).applied, textsUpTo(100));
});

test('multi-file snapshots follow a single-file one, and are retained and verified', async () => {
  let isUpgraded = false;
  await using cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: () => (isUpgraded ? new TwoFileStateMachine() : new OneFileStateMachine()),
    options: { ...PURGING, 'raft.server.snapshot.retention.file.num': 1 },
  });
  const root = cluster.division('n0').storageDirectory ?? '';
  for (const count of [30, 60, 90]) {
    const before = cluster.division('n0').appliedIndex;
    await writeTexts(cluster, count - 30, count);
    await snapshotAndPurge(cluster, 'n0', Math.max(0, before));
    await cluster.stopServer('n0');
    isUpgraded = true;
    await cluster.startServer('n0');
    await cluster.waitForAgreement();
    assert.deepEqual(machineOf(cluster, 'n0').applied, textsUpTo(count));
  }
  await cluster.stopServer('n0');
  const directories = (await readdir(join(root, 'sm'))).filter((name) => name.endsWith('.d'));
  assert.equal(directories.length, 1);
  const intact = await inspectStorage(root, INSPECT);
  assert.deepEqual([intact.canStart, intact.problems], [true, []]);

  await writeFile(join(root, 'sm', directories[0] ?? '', 'first'), '["changed"]');
  const corrupt = await inspectStorage(root, INSPECT);
  assert.equal(corrupt.canStart, false);
  assert.match(corrupt.problems.join(), /first does not match its MD5 file/);
  await assert.rejects(cluster.startServer('n0'), isCorruption);
});

test('a multi-file state machine keeps the state machine contract', async () => {
  const subject = {
    create: () => new TwoFileStateMachine(),
    transactions: () => textsUpTo(200).map(bytes),
    queries: [bytes('')],
  };
  const report = await checkStateMachine(subject, { runs: 1, transactions: 20 });
  assert.ok(report.entries > 0);
});
