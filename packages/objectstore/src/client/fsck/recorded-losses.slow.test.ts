import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { test } from 'node:test';
import { inProcessCluster } from '../../node/test/cluster.test-support.js';
import {
  blockFilesIn,
  fill,
  untilFinding,
  untilNoFinding,
} from '../../node/test/mistakes.test-support.js';

test('the recorded loss of a key that must stay holds up nothing (O-98)', async () => {
  await using cluster = await inProcessCluster(1);
  const { client } = await cluster.start(0);
  const { admin } = client;
  await fill(client, 'key');
  await client.snapshots.create('data', { name: 'kept' });
  for (const path of await blockFilesIn(cluster.directoryOf(0))) await rm(path);
  assert.match((await untilFinding(client, /is corrupt/)).next, /--record-losses/);

  await admin.repair({ confirm: () => false, recordsLosses: true });
  assert.equal((await admin.fsck()).lostKeyCount, 1);
  const report = await admin.repair({ confirm: () => true, recordsLosses: true });
  assert.equal(report.recordedBlocks, 1);
  await untilNoFinding(client);
  const { isHealthy, lostKeys, recordedLosses = [] } = await admin.fsck();
  assert.deepEqual(
    [isHealthy, lostKeys, recordedLosses.map(({ key }) => key)],
    [true, [], ['.snapshot/kept/key1']],
  );
  assert.equal((await client.getBytes('data', 'key0')).length, 1000);

  await client.snapshots.delete('data', 'kept');
  assert.deepEqual((await admin.fsck()).recordedLosses ?? [], []);
});

test('a repair records no loss unless it is asked to (O-98)', async () => {
  await using cluster = await inProcessCluster(1);
  const { client } = await cluster.start(0);
  await fill(client, 'key');
  await client.snapshots.create('data', { name: 'kept' });
  await client.delete('data', 'key1');
  for (const path of await blockFilesIn(cluster.directoryOf(0))) await rm(path);
  await untilFinding(client, /is corrupt/);
  const { lockedKeys, recordedBlocks } = await client.admin.repair({ confirm: () => true });
  assert.deepEqual([lockedKeys, recordedBlocks], [1, undefined]);
  assert.equal((await client.admin.fsck()).lostKeyCount, 1);
});
