import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { test } from 'node:test';
import { createTlsIssuer } from 'kontiki/testing';
import { ObjectStore } from '../../client/object-store.js';
import { inProcessCluster, QUICK, untilHealthy } from './cluster.test-support.js';

/** Writes a small and a large key, and returns a check that reads them back. */
async function fill(store: ObjectStore, name: string) {
  const bodies = [randomBytes(1000), randomBytes(3_000_000)];
  await store.createBucket('data', { ifMissing: true });
  await Promise.all(bodies.map((body, index) => store.put('data', `${name}${index}`, body)));
  return async (reader = store) => {
    for (const [index, body] of bodies.entries()) {
      assert.ok(body.equals(await reader.getBytes('data', `${name}${index}`)), `${name}${index}`);
    }
  };
}

test('a wiped node rejoins with the same options, and gets the metadata by a copy', async () => {
  const raft = {
    'raft.server.snapshot.auto.trigger.threshold': 20,
    'raft.server.log.purge.gap': 1,
    'raft.server.log.purge.preservation.log.num': 0,
    'raft.server.log.segment.size.max': '4KB',
  };
  await using cluster = await inProcessCluster(3, { om: { ...QUICK.om, raft } });
  const [, , wiped] = await cluster.form();
  const store = await cluster.connect();
  const checks = [await fill(store, 'before')];
  await cluster.stop(2);
  await rm(cluster.directoryOf(2), { recursive: true });
  for (let index = 0; index < 100; index++) await store.put('data', `filler/${index}`, '');
  checks.push(await fill(store, 'during'));

  const node = await cluster.start(2, { peers: cluster.addresses });
  assert.notEqual(node.id, wiped!.id);
  assert.equal(node.clusterId, wiped!.clusterId);
  const om = node.raftServers.om!;
  const [first] = await om.getDivision(om.groupIds[0]!).readLog();
  assert.ok(first === undefined || first.index > 20, 'the log did not bring it up to date');
  await untilHealthy(store, 3);
  await cluster.stop(0);
  for (const check of checks) await check(node.client);
});

test('with mutual TLS, the cluster works and refuses a client without a certificate', async () => {
  const issue = createTlsIssuer();
  await using cluster = await inProcessCluster(3, { tls: issue('node') });
  await cluster.form();
  await (await fill(await cluster.connect(), 'tls'))();
  for (const tls of [undefined, createTlsIssuer()('stranger')]) {
    await assert.rejects(
      ObjectStore.connect(cluster.addresses, { tls }),
      /no object store answers/,
    );
  }
  for (const node of cluster.nodes) node?.updateTls({ cluster: issue('node') });
  await (await fill(await cluster.connect(), 'renewed'))();
});

test('a node of one cluster does not join another', async () => {
  await using cluster = await inProcessCluster(2);
  await Promise.all([cluster.start(0), cluster.start(1)]);
  await cluster.stop(1);
  const joining = cluster.start(1, { join: cluster.addresses.slice(0, 1) });
  await assert.rejects(joining, { reason: 'WrongCluster' });
});
