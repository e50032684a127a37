import assert from 'node:assert/strict';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { RaftClient } from '#src/client/index.js';
import type { RaftPeerId } from '#src/protocol/ids.js';
import { ReplicationLevel } from '#src/protocol/requests.js';
import { NO_RETRY } from '#src/protocol/retry/simple-policies.js';
import { WAIT_MS } from '#src/testing/eventually.js';
import { ProcessCluster } from '#src/testing/process/index.js';
import { bytes, text } from '#src/testing/recording-state-machine.js';

const MACHINE = fileURLToPath(
  new URL('../../../dist/testing/process/stalling-machine.test-support.js', import.meta.url),
);
const TIMEOUT_MIN_MS = 1000;
const BLOCK_MS = 0.8 * TIMEOUT_MIN_MS;
/** A heartbeat is sent half a timeout after the last request. */
const PAUSE_MS = 0.4 * TIMEOUT_MIN_MS;
/** The number of consecutive blocks that must not cause a leader change. */
const ROUNDS = 8;
const ATTEMPTS_MAX = 40;
/** A scheduling delay above this is longer than heartbeats can tolerate. */
const BUSY_MS = 0.1 * TIMEOUT_MIN_MS;
const WRITE = bytes('write');
const READ = bytes('');
const FOR_EVER = bytes(String(3_600_000));

/** Starts servers with or without I/O threads for their peer connections. */
function start(threads: number, properties: Readonly<Record<string, string>> = {}) {
  return ProcessCluster.start({
    stateMachine: MACHINE,
    tls: false,
    logLevel: 'info',
    properties: {
      'raft.server.rpc.timeout.min': `${TIMEOUT_MIN_MS}ms`,
      'raft.server.rpc.timeout.max': `${1.1 * TIMEOUT_MIN_MS}ms`,
      'raft.grpc.client.worker-group.size': String(threads),
      ...properties,
    },
  });
}

/** A client that contacts only one server and does not retry. */
function pinned(cluster: ProcessCluster, id: RaftPeerId): RaftClient {
  const peers = cluster.peers.filter((peer) => peer.id === id);
  return cluster.client({
    group: { ...cluster.group, peers },
    leaderId: id,
    retryPolicy: NO_RETRY,
    options: { 'raft.client.rpc.request.timeout': WAIT_MS },
  });
}

/** What the servers have logged since `marks` were taken. */
function logsOf(cluster: ProcessCluster, marks: readonly number[] = []): string[] {
  return cluster.peers.map(({ id }, i) => cluster.server(id).log.slice(marks[i] ?? 0));
}

/**
 * Blocks the leader's thread once, shortly before its next heartbeat. `campaigned`: a follower
 * started an election meanwhile. `wasBusy`: the machine stalled other threads too, so the round is
 * inconclusive.
 */
async function block(cluster: ProcessCluster, client: RaftClient) {
  const { serverId: leader } = await client.io().send(WRITE);
  const marks = logsOf(cluster).map(({ length }) => length);
  // This process is idle meanwhile, so any delay that it sees also affects the I/O threads.
  const delays = monitorEventLoopDelay({ resolution: 5 });
  delays.enable();
  await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  await client.io().sendStaleRead(bytes(String(BLOCK_MS)), 0, leader);
  const { serverId } = await client.io().send(WRITE);
  delays.disable();
  const logs = logsOf(cluster, marks);
  const stops = logs.flatMap((log) => [...log.matchAll(/was paused for (\d+) ms/g)]);
  return {
    campaigned: serverId !== leader || logs.some((log) => log.includes('CANDIDATE at')),
    wasBusy:
      stops.length > 1 ||
      stops.some(([, ms]) => Number(ms) > 0.95 * TIMEOUT_MIN_MS) ||
      delays.max / 1e6 > BUSY_MS,
    logs,
  };
}

test('an I/O thread keeps leadership while the main thread is repeatedly blocked', async () => {
  await using cluster = await start(1);
  await using client = cluster.client();
  let kept = 0;
  for (let attempt = 0; kept < ROUNDS; attempt++) {
    const { campaigned, wasBusy, logs } = await block(cluster, client);
    assert.ok(!campaigned || (wasBusy && attempt < ATTEMPTS_MAX), logs.join('\n'));
    if (!campaigned) kept++;
  }
});

test('without I/O threads the same blocks cause a leader change', async () => {
  await using cluster = await start(0);
  await using client = cluster.client();
  for (let attempt = 0; !(await block(cluster, client)).campaigned; attempt++) {
    assert.ok(attempt < ATTEMPTS_MAX, 'no follower ever missed its leader');
  }
});

test('an I/O thread does not keep leadership for a hung main thread', async () => {
  await using cluster = await start(1);
  await using client = cluster.client();
  // A server with an empty log could not help to elect a successor.
  const everywhere = { replication: ReplicationLevel.ALL };
  const { serverId: leader } = await client.async().send(WRITE, everywhere);
  await using direct = pinned(cluster, leader);
  const hanging = direct.async().sendReadOnly(FOR_EVER);
  // The call never ends until the cluster is killed.
  const failed = assert.rejects(hanging);
  let { serverId } = await client.io().send(WRITE);
  while (serverId === leader) serverId = (await client.io().send(WRITE)).serverId;
  await cluster.kill();
  await failed;
});

test('replies to I/O thread heartbeats do not extend the lease: no stale read', async () => {
  await using cluster = await start(1, {
    'raft.grpc.server.worker-group.size': '1',
    'raft.server.rpc.timeout.min': '200ms',
    'raft.server.rpc.timeout.max': '300ms',
    'raft.server.read.leader.lease.enabled': 'true',
  });
  await using client = cluster.client();
  for (let proven = 0, attempt = 0; proven < 3; attempt++) {
    assert.ok(attempt < ATTEMPTS_MAX, 'no leader was replaced while it was blocked');
    const { serverId: old } = await client.io().send(WRITE);
    await using direct = pinned(cluster, old);
    // These reads open the connection and start the lease. Neither fails during an election.
    await direct.io().sendStaleRead(READ, 0, old);
    await client.io().sendReadOnly(READ);
    const block = direct.async().sendStaleRead(bytes('1500'), 0, old);
    const written = await client.io().send(WRITE);
    // These reads queue at the old leader, along with the replies that its I/O thread collected.
    const reads = Array.from({ length: 5 }, () =>
      direct
        .async()
        .sendReadOnlyUnordered(READ)
        .then(
          ({ message }) => Number(text(message)),
          () => undefined,
        ),
    );
    await block;
    const known = Number(text(written.message));
    for (const value of await Promise.all(reads)) {
      assert.ok(value === undefined || value >= known, `${value} was read after ${known}`);
    }
    if (written.serverId !== old) proven++;
  }
});
