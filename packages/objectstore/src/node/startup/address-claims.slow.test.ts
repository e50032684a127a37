/** The first node of a grown store, which has neither `peers` nor `join` (O-92). */
import assert from 'node:assert/strict';
import { cp, rm } from 'node:fs/promises';
import { test } from 'node:test';
import { eventually } from 'kontiki/testing';
import { machinePlatform } from '../platform.js';
import { restoreNode } from '../recovery/restore.js';
import { inProcessCluster, WAIT_MS } from '../test/cluster.test-support.js';
import { fill, replace, untilFinding } from '../test/mistakes.test-support.js';

type Cluster = Awaited<ReturnType<typeof inProcessCluster>>;

/** Starts three nodes one after the other, and resolves to a check of their keys. */
async function grow(cluster: Cluster) {
  const { client } = await cluster.start(0);
  for (const n of [1, 2]) await cluster.start(n, { join: cluster.addresses.slice(0, 1) });
  const allVote = async () => {
    const { om, scm } = await client.admin.status();
    return [om, scm].every((group) => group?.states?.filter((one) => one.isVoter).length === 3);
  };
  await eventually('all nodes vote', allVote, WAIT_MS);
  return await fill(client, 'grown');
}

test("a new store at a member's address stops only for a cluster with a leader", async () => {
  await using cluster = await inProcessCluster(3);
  const check = await grow(cluster);
  for (const n of [2, 0]) await cluster.stop(n);
  await rm(cluster.directoryOf(0), { recursive: true });
  const wiped = await cluster.start(0);
  const checkOwn = await fill(wiped.client, 'own');
  const doubt = await untilFinding(wiped.client, /belongs to another store, .* and no leader/);
  assert.deepEqual(doubt.fields, { node: cluster.addresses[0], peer: cluster.addresses[1] });

  const { client } = await cluster.start(2);
  assert.match(`${await wiped.stopped}`, /holds a store of its own, but the running cluster/);
  await assert.rejects(cluster.start(0), { reason: 'WrongCluster' });
  await untilFinding(client, /was started without its directory/);
  await check(client);
  await client.admin.removeNode(cluster.addresses[0]!);
  await checkOwn((await cluster.start(0)).client);
});

test('a copy from before the growth stops, replaces no member, and can join again', async () => {
  await using cluster = await inProcessCluster(3);
  const directory = cluster.directoryOf(0);
  await fill((await cluster.start(0)).client, 'early');
  await cluster.stop(0);
  await cp(directory, `${directory}-old`, { recursive: true });
  const check = await grow(cluster);
  await Promise.all([0, 1, 2].map(cluster.stop));
  await replace(directory, `${directory}-old`);
  const copy = await cluster.start(0);
  await copy.client.createBucket('forked');
  const others = await Promise.all([1, 2].map((n) => cluster.start(n)));
  assert.match(`${await copy.stopped}`, /a copy from before its store grew/);
  for (const { client } of others) await check(client);
  await assert.rejects(cluster.start(0), { reason: 'WrongCluster' });

  const { action } = await restoreNode(machinePlatform(), {
    source: 'backup',
    directory,
    signal: new AbortController().signal,
    onProgress: () => undefined,
    confirm: () => true,
  });
  assert.equal(action, 'rejoin');
  await check((await cluster.start(0)).client);
});
