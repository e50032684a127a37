import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdir, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { eventually } from 'kontiki/testing';
import { Scrubber } from '../../datanode/repair/scrubber.js';
import { inProcessCluster, WAIT_MS } from '../../node/test/cluster.test-support.js';
import {
  blockFilesIn,
  fill,
  untilFinding,
  untilNoFinding,
} from '../../node/test/mistakes.test-support.js';
import { COMMAND_PATH } from '../../testing/node-process.js';

type Cluster = Awaited<ReturnType<typeof inProcessCluster>>;
const SETTINGS = { scm: { settings: { heartbeatMs: 100 } } };

/** Leaves a stopped node whose only copy of a block is in a folder that a lost one had replaced. */
async function loseReplacement(cluster: Cluster) {
  const disks = ['a', 'b', 'c'].map((name) => `${cluster.directoryOf(0)}-${name}`);
  const start = () => cluster.start(0, { disks, redundancy: 'mirror-2' });
  const holders = async (some: string[]) =>
    (await Promise.all(some.map(blockFilesIn))).flatMap((files, n) => (files[0] ? some[n]! : []));
  const { client } = await start();
  // The copies of a smaller block go into packs.
  const check = await fill(client, 'key', 2, 1_100_000);
  await eventually('two copies', async () => (await holders(disks)).length === 2, WAIT_MS);
  await untilNoFinding(client);
  await cluster.stop(0);
  const [kept = ''] = await holders(disks);
  const lost = disks.filter((disk) => disk !== kept);
  await rename(kept, `${kept}.away`);
  const { admin } = (await start()).client;
  const isRebuilt = async () =>
    (await holders(lost)).length === 2 && (await admin.fsck()).isHealthy;
  await eventually('the new copy', isRebuilt, WAIT_MS);
  await cluster.stop(0);
  await rename(`${kept}.away`, kept);
  for (const disk of lost) {
    // Without the copies of its metadata, the node would need a restore first.
    const names = (await readdir(disk)).filter((name) => name !== 'metadata');
    for (const name of names) await rm(`${disk}/${name}`, { recursive: true });
  }
  const folder = dirname((await blockFilesIn(kept))[0]!);
  return { start, check, kept, lost, folder };
}

for (const since of ['the start', 'the write-off']) {
  test(`a repair takes a spare folder that was away at ${since} (O-29)`, async () => {
    await using cluster = await inProcessCluster(1, SETTINGS);
    const { start, check, kept, lost, folder } = await loseReplacement(cluster);
    const moveAway = () => rename(folder, `${kept}.held`);
    if (since === 'the start') await moveAway();
    const { client, address } = await start();
    if (since !== 'the start') await moveAway();
    for (const disk of lost) await client.admin.writeOffDisk(address, disk);
    await rename(`${kept}.held`, folder);
    const { lostKeys, paths } = await client.admin.repair({ confirm: () => true });
    assert.deepEqual([lostKeys, paths], [[], []]);
    await eventually('the keys can be read', () => check(client).then(() => true), WAIT_MS);
  });
}

test('a disk that keeps unaccounted data is not called empty', async (t) => {
  await using cluster = await inProcessCluster(1, SETTINGS);
  const { start, kept, lost } = await loseReplacement(cluster);
  t.mock.method(Scrubber.prototype, 'patrol', async () => undefined);
  const { client, address } = await start();
  const command = [COMMAND_PATH, 'disk', 'empty', address, kept, '--wait'];
  const env = { ...process.env, KONTIKI_NODE: address };
  await assert.rejects(promisify(execFile)(process.execPath, command, { env }), {
    code: 1,
    stdout: /may be a last copy\. Leave the disk in/,
  });
  const report = await client.admin.getDisk(address, kept);
  assert.deepEqual([report.containersLeft, report.keepsData], [0, true]);
  await untilFinding(client, /is being emptied, and keeps data/);
  // The folders that the write-offs bring back must not wait for a patrol to be verified.
  for (const disk of lost) await client.admin.writeOffDisk(address, disk);
  const finding = await untilFinding(client, /^The disk .* is empty$/);
  assert.deepEqual([finding.what.includes(kept), await blockFilesIn(kept)], [true, []]);
});
