/** Corrupt files of LevelDB in whole nodes. `test/sim/scripted` has the other rebuilds. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { eventually } from 'kontiki/testing';
import { Database } from '../../db/database.js';
import { filesOf, flipped } from '../../db/engine/files.test-support.js';
import { storageOf } from '../../db/storage.js';
import type { Transaction } from '../../db/types.js';
import type { GroupMembers } from '../../rpc/api/group-api.js';
import { Connections } from '../../rpc/control/connections.js';
import { inProcessCluster, QUICK, WAIT_MS } from './cluster.test-support.js';

type Cluster = Awaited<ReturnType<typeof inProcessCluster>>;

const raft = {
  'raft.server.snapshot.auto.trigger.threshold': '20',
  'raft.server.log.purge.gap': '1',
  'raft.server.log.segment.size.max': '4KB',
  'raft.server.log.preallocated.size': '4KB',
  'raft.server.log.purge.preservation.log.num': '0',
};
const digestIntervalMs = 3_600_000;
const RARELY = {
  om: { raft, settings: { ...QUICK.om.settings, digestIntervalMs } },
  scm: { settings: { ...QUICK.scm.settings, digestIntervalMs } },
};
const KEYS = Array.from({ length: 60 }, (_, index) => `photo-${index + 10}`);

async function fill(cluster: Cluster, seeds = cluster.addresses) {
  const store = await cluster.connect(seeds);
  await store.createBucket('data');
  for (const key of KEYS) await store.put('data', key, key);
  return store;
}

/** Reads the rows of a stopped member. */
async function read<Result>(directory: string, name: string, body: (tx: Transaction) => Result) {
  const database = await Database.open({
    directory,
    format: { name, version: 1 },
    storage: storageOf(),
    runtime: nodeRuntime(),
    mustExist: 'the test made it',
    onFailure: assert.ifError,
  });
  const result = await database.write(body);
  await database.close();
  return result;
}

async function assertWhole(cluster: Cluster, index: number): Promise<void> {
  await cluster.stop(index);
  const rows = await read(join(cluster.directoryOf(index), 'om/db'), 'om', (tx) =>
    tx.scan({ prefix: '' }).take(10_000),
  );
  const missing = KEYS.filter((key) => !rows.some(([stored]) => stored.endsWith(key)));
  assert.deepEqual(missing, []);
}

function flipTables(directory: string): void {
  for (const [name, bytes] of filesOf(directory)) {
    if (!/^\d+\.ldb$/.test(name)) continue;
    writeFileSync(join(directory, name), flipped(bytes, bytes.length >> 1), { flag: 'r+' });
  }
}

/** What the leader of the OM tells `status` about the members that are not healthy. */
async function problemsOf(cluster: Cluster): Promise<string> {
  const connections = new Connections({ tls: undefined, runtime: nodeRuntime() });
  const { clusterId } = cluster.nodes.find((node) => node !== undefined)!;
  const request = {
    clusterId,
    service: 'om',
    method: 'getMembers',
    requestId: '-',
    args: {},
  } as const;
  const replies = await Promise.allSettled(
    cluster.addresses.map((address) => connections.send(address, request, 2000)),
  );
  await connections.close();
  const [leader] = replies.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  const states = (leader as GroupMembers | undefined)?.states;
  return states?.flatMap(({ detail }) => detail ?? []).join('\n') ?? 'there is no leader';
}

const untilProblems = (cluster: Cluster, pattern: RegExp) =>
  eventually(`${pattern}`, async () => pattern.test(await problemsOf(cluster)), WAIT_MS);

test('a leader whose read finds corruption is rebuilt while its node serves', async () => {
  await using cluster = await inProcessCluster(3, RARELY);
  await cluster.form();
  const store = await fill(cluster);
  // A start turns the log into a table.
  for (const index of [0, 1, 2]) await cluster.stop(index);
  await cluster.form();
  const isLeader = (index: number): boolean => {
    const server = cluster.nodes[index]!.raftServers.om!;
    return server.findDivision(server.groupIds[0]!)?.isLeader === true;
  };
  const leader = [0, 1, 2].find(isLeader)!;
  const database = join(cluster.directoryOf(leader), 'om/db');
  for (const [name, bytes] of filesOf(database)) {
    if (!/^witness.*\.ldb$/.test(name)) continue;
    const at = bytes.indexOf('photo-');
    if (at >= 0) writeFileSync(join(database, name), flipped(bytes, at + 1), { flag: 'r+' });
  }
  for (const key of KEYS) {
    const bytes = await cluster.nodes[leader]!.client.getBytes('data', key);
    assert.equal(Buffer.from(bytes).toString(), key);
  }
  await eventually('a rebuild', () => existsSync(`${database}.corrupt-1/CORRUPT`), WAIT_MS);
  await untilProblems(cluster, /^$/);
  await cluster.stop((leader + 1) % 3);
  await store.put('data', 'afterwards', '');
  await assertWhole(cluster, leader);
});

test('a single node refuses a corrupt or missing database, and destroys nothing', async () => {
  await using cluster = await inProcessCluster(1, RARELY);
  await cluster.start(0);
  const store = await fill(cluster);
  await cluster.stop(0);
  // Startup turns the log into a table, so the damage hits rows that nothing else has.
  await cluster.start(0);
  await cluster.stop(0);
  const directory = cluster.directoryOf(0);
  const blocks = filesOf(join(directory, 'blocks'));
  for (const [path, next] of [
    ['om/db', /No other member can supply a copy/],
    ['datanode/index', /run `kontiki-objectstore restore` .* deletes nothing/],
  ] as const) {
    const database = join(directory, path);
    cpSync(database, `${database}-good`, { recursive: true });
    flipTables(database);
    const corrupt = filesOf(database);
    await assert.rejects(cluster.start(0), { reason: 'Corrupt', message: next });
    assert.deepEqual(filesOf(database), corrupt);
    rmSync(database, { recursive: true });
    await assert.rejects(cluster.start(0), { reason: 'Corrupt', message: /it is missing, and/ });
    assert.equal(existsSync(database), false);
    cpSync(`${database}-good`, database, { recursive: true });
  }
  assert.deepEqual(filesOf(join(directory, 'blocks')), blocks);
  await cluster.start(0);
  for (const key of KEYS)
    assert.equal(Buffer.from(await store.getBytes('data', key)).toString(), key);
});
