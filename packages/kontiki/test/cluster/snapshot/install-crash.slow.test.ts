import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  leaveBehind,
  machineOf,
  PURGING,
  snapshotAndPurge,
  textsUpTo,
  writeTexts,
} from '#src/testing/cluster/snapshot-helpers.test-support.js';
import { eventually } from '#src/testing/eventually.js';
import { CrashPoint } from '#src/testing/faults/index.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';

class SavingStateMachine extends RecordingStateMachine {
  override takeSnapshot(): Promise<number> {
    return this.saveSnapshot(bytes(this.applied.join(',')));
  }

  protected override restore(content: Uint8Array): void {
    this.applied.splice(0, this.applied.length, ...text(content).split(','));
  }
}

test('a follower killed at any step of an installation comes back and catches up', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new SavingStateMachine(),
    options: {
      ...PURGING,
      'raft.server.log.appender.snapshot.chunk.size.max': '512B',
      // The follower stops right after a transfer, and the leader would keep its entries.
      'kontiki.server.log.catch-up.byte-limit': 0,
    },
  });
  const follower = await leaveBehind(cluster, { wipe: false });
  let count = 100;
  for (let crashAt = 1; ; crashAt += crashAt < 4 ? 1 : 4) {
    const isTransfer = (path: string): boolean => path.includes('/tmp/snapshot-');
    const crash = new CrashPoint(cluster.disk(follower), { at: crashAt, from: isTransfer });
    await cluster.startServer(follower);
    const division = cluster.division(follower);
    const done = count;
    await eventually('it crashed or caught up', () => {
      const isUp = machineOf(cluster, follower).applied.length === done;
      return crash.hasCrashed || division.failure !== undefined || isUp;
    });
    await cluster.stopServer(follower);
    crash.end();
    await cluster.startServer(follower);
    await cluster.waitForAgreement();
    assert.deepEqual(machineOf(cluster, follower).applied, textsUpTo(count), `step ${crashAt}`);
    const reached = cluster.division(follower).appliedIndex;
    await cluster.stopServer(follower);
    if (!crash.hasCrashed) {
      assert.ok(crash.steps > 20, `an installation took ${crash.steps} steps`);
      break;
    }
    await writeTexts(cluster, count, count + 40);
    count += 40;
    await cluster.waitForAgreement();
    // Any leader must then send a snapshot.
    for (const id of cluster.servers.keys()) await snapshotAndPurge(cluster, id, reached);
  }
});
