import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { writeTexts } from '#src/testing/cluster/snapshot-helpers.test-support.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';

const WRITES = 20;

test('disks replaced one by one are refilled even without new writes', async () => {
  await using cluster = await MiniCluster.start({ stateMachine: () => new TestStateMachine() });
  await writeTexts(cluster, 0, WRITES);
  const leader = cluster.idOf(await cluster.waitForLeader());
  const others = cluster.peers.map(({ id }) => id).filter((id) => id !== leader);
  for (const id of [...others, leader]) {
    await cluster.waitForAgreement();
    await cluster.stopServer(id);
    await rm(join(cluster.directory, id), { recursive: true });
    await cluster.startServer(id);
  }
  await cluster.waitForAgreement();
  for (const { stateMachine } of cluster.divisions()) {
    assert.equal((stateMachine as TestStateMachine).applied.length, WRITES);
  }
});
