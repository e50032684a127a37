import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeAppendEntriesRequest } from '#src/proto/wire/index.js';
import { eventually, WAIT_MS } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { RecordingStateMachine } from '#src/testing/recording-state-machine.js';

const GROUPS = 100;
const TIMEOUT_MIN_MS = 1000;
const HEARTBEATS_MIN = 4;
const ATTEMPTS_MAX = 10;

/** Counts requests until each follower of each group has had some heartbeats. */
async function watch(cluster: MiniCluster) {
  const heartbeats = new Map<string, number>();
  let entries = 0;
  const beganMs = performance.now();
  const watched = cluster.links.intercept(
    { kind: 'appendEntries', phase: 'request' },
    ({ bytes, to }) => {
      const request = decodeAppendEntriesRequest(bytes ?? new Uint8Array());
      if (request.entries.length > 0) entries++;
      const key = `${Buffer.from(request.raftGroupId).toString('hex')} ${to}`;
      heartbeats.set(key, (heartbeats.get(key) ?? 0) + 1);
    },
  );
  const hasEnough = () =>
    [...heartbeats.values()].filter((count) => count >= HEARTBEATS_MIN).length >= 2 * GROUPS;
  await eventually('all followers are told that their leaders live', hasEnough);
  watched.end();
  return { heartbeats, entries, elapsedMs: performance.now() - beganMs };
}

test('a hundred groups elect leaders, idle with one heartbeat per group, and stop', async () => {
  await using cluster = await MiniCluster.start({
    groups: GROUPS,
    stateMachine: () => new RecordingStateMachine(),
    options: {
      'raft.server.rpc.timeout.min': TIMEOUT_MIN_MS,
      'raft.server.rpc.timeout.max': 2 * TIMEOUT_MIN_MS,
    },
  });
  const leaders = () =>
    cluster.groups.filter(({ groupId }) =>
      [...cluster.servers.values()].some((server) => server.getDivision(groupId).isLeaderReady),
    ).length;
  await eventually('all groups have leaders', () => leaders() === GROUPS, 3 * WAIT_MS);

  // A busy machine may spoil one measurement of heartbeats, but not all of them.
  const terms = () =>
    [...cluster.servers.values()].flatMap((server) =>
      cluster.groups.map(({ groupId }) => server.getDivision(groupId).currentTerm),
    );
  for (let attempt = 1; ; attempt++) {
    const before = terms();
    const { heartbeats, entries, elapsedMs } = await watch(cluster);
    const isQuiet = entries === 0 && terms().every((term, i) => term === before[i]);
    if (!isQuiet && attempt < ATTEMPTS_MAX) continue;
    assert.ok(isQuiet, `${entries} requests with entries in an idle group`);
    assert.equal(heartbeats.size, 2 * GROUPS);
    // A heartbeat slightly before every half timeout, plus one at the interval's boundary.
    const most = Math.ceil(elapsedMs / (TIMEOUT_MIN_MS * (1 / 2 - 1 / 16))) + 1;
    const sum = [...heartbeats.values()].reduce((a, b) => a + b, 0);
    assert.ok(sum <= heartbeats.size * most, `${sum} heartbeats in ${elapsedMs} ms`);
    break;
  }

  // Each group works independently.
  for (const group of cluster.groups.slice(0, 10)) {
    await using client = cluster.client({ group });
    assert.ok((await client.async().send('x')).success);
  }
});
