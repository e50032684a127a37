/** A member whose database is corrupt gets a copy from another. */
import assert from 'node:assert/strict';
import { Database } from '#src/db/database.js';
import { simulatedEngine } from '#src/db/engine/simulated-engine.test-support.js';
import type { Transaction } from '#src/db/types.js';
import { isStoreError } from '#src/model/errors.js';
import { oneState } from '../invariants/one-state.js';
import { HOME } from '../world/machine.js';
import type { ScriptedCluster } from './cluster.js';
import type { ScriptedNode } from './node.js';
import { BUCKET } from './objects.js';
import { scripted } from './scripted.js';

const OM = `${HOME}/om`;
const DATABASE = `${OM}/db`;
const KEYS = Array.from({ length: 60 }, (_, index) => `photo-${index + 10}`);
const SHORT_LOG = {
  'raft.server.log.purge.gap': 1,
  'raft.server.log.purge.preservation.log.num': 0,
};
const FREQUENT_DIGESTS = { settings: { digestIntervalMs: 300 } };

async function fill({ store }: ScriptedCluster): Promise<void> {
  await store.createBucket(BUCKET);
  for (const key of KEYS) await store.put(BUCKET, key, key);
}

/** Reads or changes the rows of a stopped member of the OM, without its log. */
function edit<Result>(node: ScriptedNode, body: (tx: Transaction) => Result) {
  return node.command(async ({ fileSystem, runtime }) => {
    const database = await Database.open({
      directory: DATABASE,
      format: { name: 'om', version: 1 },
      storage: { engine: simulatedEngine(), fileSystem },
      runtime,
      mustExist: 'the test made it',
      onFailure: assert.ifError,
    });
    const result = await database.write(body);
    await database.close();
    return result;
  });
}

async function stopAndAssertWhole(node: ScriptedNode): Promise<void> {
  await node.stop();
  const rows = await edit(node, (tx) => tx.scan({ prefix: '' }).take(10_000));
  const missing = KEYS.filter((key) => !rows.some(([stored]) => stored.endsWith(key)));
  assert.deepEqual([missing, rows.filter(([key]) => key.startsWith('stray/'))], [[], []]);
}

/** Calls one member of the OM, whether or not it leads. */
function send({ client }: ScriptedCluster, { address }: ScriptedNode, method: string, args = {}) {
  const { clusterId, connections } = client.cluster;
  return connections.send(
    address,
    { clusterId, service: 'om', method, requestId: '-', args },
    2000,
  );
}

function ifUnavailable(error: unknown): false {
  if (isStoreError(error, 'Unavailable')) return false;
  throw error;
}

/** Waits for what the leader of the OM says about the members that are not healthy. */
function untilProblems(cluster: ScriptedCluster, pattern: RegExp) {
  return cluster.untilStatus(
    `${pattern}`,
    ({ om }) =>
      om?.states && pattern.test(om.states.flatMap(({ detail }) => detail ?? []).join('\n')),
  );
}

scripted(
  'a member that starts with a corrupt, missing or outdated database is rebuilt',
  { nodes: 3, options: { om: { raft: SHORT_LOG } } },
  async (cluster, _first, second, third) => {
    const { files } = third;
    await cluster.startAll();
    await third.stop();
    const old = files.copy(DATABASE);
    await third.start();
    await fill(cluster);
    // A write is acknowledged without the slowest member.
    await cluster.until('the third member', () =>
      send(cluster, third, 'catchUp').then(() => true, ifUnavailable),
    );
    // A copy that is ahead of the log empties it, and an empty log does not say where it starts.
    const assertRebuilt = async (): Promise<void> => {
      await cluster.store.put(BUCKET, 'filler', '');
      await cluster.until('a log segment', () => files.find(`${OM}/raft`, /log_/).length > 0);
      await stopAndAssertWhole(third);
    };
    await assertRebuilt();

    for (const path of files.find(DATABASE, /rows-/)) files.flipBit(path, 100);
    const corrupt = files.copy(DATABASE);
    await third.start();
    assert.deepEqual(files.copy(`${DATABASE}.corrupt-1`), corrupt);
    await assertRebuilt();

    files.remove(DATABASE);
    await third.start();
    await assertRebuilt();

    files.put(DATABASE, old);
    await third.start();
    await assertRebuilt();

    // One member is left, which is no majority, but has all that is needed.
    await second.stop();
    files.remove(`${DATABASE}/head`);
    await third.start();
    await stopAndAssertWhole(third);

    files.remove(`${DATABASE}/head`);
    await assert.rejects(third.start(), { reason: 'Corrupt', message: /rebuilt 3 times already/ });
  },
);

scripted(
  'digests: equal under load, reported without a majority, and decided by one',
  {
    nodes: 3,
    options: { om: { ...FREQUENT_DIGESTS, raft: SHORT_LOG }, scm: FREQUENT_DIGESTS },
    // The script gives one member another row.
    without: [oneState],
  },
  async (cluster, first, second, third) => {
    const lines: string[] = [];
    // An agreement is logged below the levels that the timeline has.
    const logger = {
      isEnabled: () => true,
      log: (_: string, text: string) => void lines.push(text),
    };
    await cluster.startAll({ peers: cluster.peers, logger });
    await fill(cluster);
    for (const role of ['om', 'scm']) {
      const agreed = new RegExp(`\\b${role}\\b.*the digest at entry \\d+ is agreed`);
      await cluster.until(`${agreed}`, () => lines.some((line) => agreed.test(line)));
    }
    assert.deepEqual(
      lines.filter((line) => /is (outvoted|disputed)$/.test(line)),
      [],
    );

    await second.stop();
    await third.stop();
    await edit(third, (tx) => tx.put({ prefix: 'stray/' }, '', 1));
    await third.start();
    await untilProblems(cluster, /digests .* differ at entry/);
    assert.deepEqual(third.files.list(OM), ['db', 'raft']);

    await second.start();
    await cluster.until('a rebuild', () => third.machine.has(`${DATABASE}.corrupt-1`));
    await untilProblems(cluster, /^$/);
    for (const { files } of [first, second]) assert.deepEqual(files.list(OM), ['db', 'raft']);
    await stopAndAssertWhole(third);
  },
);

scripted(
  'a member that waits for a copy says so, serves nothing, and can be stopped',
  { nodes: 3, options: { om: { raft: SHORT_LOG } } },
  async (cluster, node) => {
    await cluster.startAll();
    await fill(cluster);
    await cluster.stopAll();
    node.files.write(`${DATABASE}/CORRUPT`, new Uint8Array());
    const before = node.files.copy(DATABASE);
    const stop = new AbortController();
    const start = node.start({ signal: stop.signal });
    const probe = await cluster.until('a probe', () =>
      send(cluster, node, 'probeMember').catch(ifUnavailable),
    );
    assert.match((probe as { problem: string }).problem, /^it is being rebuilt/);
    for (const method of ['startCopy', 'lookup']) {
      await assert.rejects(send(cluster, node, method, { copyId: 'a' }), {
        reason: 'Unavailable',
        message: /is being rebuilt/,
      });
    }
    stop.abort(new Error('stopped'));
    await assert.rejects(start, /stopped/);
    assert.deepEqual(node.files.copy(DATABASE), before);
  },
);
