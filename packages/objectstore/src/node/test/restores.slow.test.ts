/** Nodes of a cluster that come back as another state of themselves. */
import assert from 'node:assert/strict';
import { cp, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually } from 'kontiki/testing';
import { inProcessCluster, untilHealthy, WAIT_MS } from './cluster.test-support.js';
import { fill, replace, untilFinding } from './mistakes.test-support.js';

type Cluster = Awaited<ReturnType<typeof inProcessCluster>>;

/** Leaves the first two nodes as they were before the keys `late*`, and all three stopped. */
async function restoreTwo(cluster: Cluster) {
  const stopAll = () => Promise.all([0, 1, 2].map(cluster.stop));
  const restored = [0, 1].map(cluster.directoryOf);
  const checkEarly = await fill((await cluster.form())[0]!.client, 'early');
  await stopAll();
  for (const path of restored) await cp(path, `${path}-old`, { recursive: true });
  const { client } = (await cluster.form())[0]!;
  const checkLate = await fill(client, 'late');
  await untilHealthy(client, 3);
  await stopAll();
  for (const path of restored) await replace(path, `${path}-old`);
  return { checkEarly, checkLate };
}

/** The bytes of each block file and pack below a directory, by its path. */
async function dataIn(directory: string): Promise<Map<string, Buffer>> {
  const files = new Map<string, Buffer>();
  for (const name of await readdir(directory, { recursive: true })) {
    if (/\.(block|pack)$/.test(name)) files.set(name, await readFile(join(directory, name)));
  }
  return files;
}

test('a node with another history than a restored majority stops and keeps its data', async () => {
  await using cluster = await inProcessCluster(3);
  const { checkEarly } = await restoreTwo(cluster);
  const blocks = join(cluster.directoryOf(2), 'blocks');
  const before = await dataIn(blocks);
  assert.equal([...before.keys()].filter((name) => name.endsWith('.block')).length, 2);
  const [{ client }] = await Promise.all([cluster.start(0), cluster.start(1)]);
  const checkNew = await fill(client, 'new');
  await assert.rejects(cluster.start(2), {
    reason: 'WrongCluster',
    message: /different histories/,
  });
  // Until the node stops, a pipeline whose history has not forked may add blocks to it.
  const after = await dataIn(blocks);
  for (const [name, bytes] of before) {
    assert.ok(after.get(name)?.subarray(0, bytes.length).equals(bytes), `${name} has changed`);
  }
  await checkEarly(client);
  await checkNew(client);
  await untilFinding(client, new RegExp(`^${cluster.addresses[2]}, a member .* does not answer`));
});

test('the newer data wins if the node that has it starts first', async () => {
  await using cluster = await inProcessCluster(3);
  const checks = await restoreTwo(cluster);
  await Promise.all([cluster.start(2), cluster.start(0)]);
  const { client } = await cluster.start(1);
  await untilHealthy(client, 3);
  await cluster.stop(2);
  for (const check of Object.values(checks)) await check(client);
});

test('a node that once started without its directory votes again when that is back', async () => {
  await using cluster = await inProcessCluster(3);
  const [node, , third] = await cluster.form();
  const { client } = node!;
  const check = await fill(client, 'key');
  const [directory, peers] = [cluster.directoryOf(2), cluster.addresses];
  await cluster.stop(2);
  await rename(directory, `${directory}-volume`);
  assert.notEqual((await cluster.start(2, { peers })).id, third!.id);
  await cluster.stop(2);
  await rm(directory, { recursive: true });
  await rename(`${directory}-volume`, directory);
  assert.equal((await cluster.start(2, { peers })).id, third!.id);
  await untilFinding(client, /om\.former-1/);
  const mayStop = async () => (await client.admin.checkStop({ node: peers[1]! })).isSafe;
  await eventually('the second node may stop', mayStop, WAIT_MS);
  await cluster.stop(1);
  await client.put('data', 'later', 'bytes');
  await check(client);
});
