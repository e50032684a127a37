import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { RaftClient } from '#src/client/index.js';
import type { RaftPeerId } from '#src/protocol/ids.js';
import { type RaftClientReply, ReplicationLevel } from '#src/protocol/requests.js';
import { NO_RETRY } from '#src/protocol/retry/simple-policies.js';
import { eventually } from '#src/testing/eventually.js';
import { ProcessCluster } from '#src/testing/process/index.js';
import { bytes, text } from '#src/testing/recording-state-machine.js';

const MACHINE = fileURLToPath(
  new URL('../../../dist/testing/process/stalling-machine.test-support.js', import.meta.url),
);
const TIMEOUT_MIN_MS = 1000;
const ATTEMPTS_MAX = 10;
const SHORT = {
  'raft.server.rpc.timeout.min': '300ms',
  'raft.server.rpc.timeout.max': '600ms',
  'raft.server.leaderelection.leader.step-down.wait-time': '10s',
};
const LONG = {
  'raft.server.rpc.timeout.min': `${TIMEOUT_MIN_MS}ms`,
  'raft.server.rpc.timeout.max': '2s',
};
const READ = bytes('');
const WRITE = bytes('write');

function start(properties: Readonly<Record<string, string>>): Promise<ProcessCluster> {
  return ProcessCluster.start({
    stateMachine: MACHINE,
    tls: false,
    logLevel: 'info',
    properties,
  });
}

/** A client that contacts only one server and does not retry. */
function pinned(cluster: ProcessCluster, id: string): RaftClient {
  const peers = cluster.peers.filter((peer) => peer.id === id);
  return RaftClient.create({
    group: { ...cluster.group, peers },
    leaderId: id,
    retryPolicy: NO_RETRY,
  });
}

/**
 * Replicates a write to all servers. A server with an empty log cannot help elect a leader, since
 * it looks wiped, so the others would depend on the first leader.
 */
function writeEverywhere(client: RaftClient): Promise<RaftClientReply> {
  return client.async().send(WRITE, { replication: ReplicationLevel.ALL });
}

for (const isLease of [true, false]) {
  const how = isLease ? 'lease' : 'read index';
  test(`a leader that was frozen serves no stale read (${how})`, async () => {
    const cluster = await start({
      ...SHORT,
      'raft.server.read.leader.lease.enabled': String(isLease),
    });
    try {
      await using client = cluster.client({ options: { 'raft.client.rpc.request.timeout': 1000 } });
      for (let round = 0; round < 3; round++) {
        const { serverId: old } = await writeEverywhere(client);
        await using direct = pinned(cluster, old);
        // These reads open the connection and start the lease. Neither fails during an election.
        await direct.io().sendStaleRead(READ, 0, old);
        await client.io().sendReadOnly(READ);
        cluster.server(old).suspend();
        const written = await client.io().send(WRITE);
        assert.notEqual(written.serverId, old);
        // These reads wait in the socket buffer until the process resumes.
        const reads = Array.from({ length: 5 }, () =>
          direct
            .async()
            .sendReadOnlyUnordered(READ)
            .then(
              (reply) => Number(text(reply.message)),
              () => undefined,
            ),
        );
        cluster.server(old).resume();
        for (const value of await Promise.all(reads)) {
          const known = Number(text(written.message));
          assert.ok(value === undefined || value >= known, `${value} was read after ${known}`);
        }
      }
    } finally {
      await cluster.kill();
    }
  });
}

describe('stalls', () => {
  let cluster: ProcessCluster;
  let client: RaftClient;
  before(async () => {
    cluster = await start(LONG);
    client = cluster.client();
    await client.io().send(WRITE);
  });
  after(async () => {
    await client?.close();
    await cluster?.kill();
  });

  /** What each server has logged since then. */
  function logsSince(before: ReadonlyMap<RaftPeerId, number>): [RaftPeerId, string][] {
    return cluster.peers.map(({ id }) => [id, cluster.server(id).log.slice(before.get(id) ?? 0)]);
  }

  /**
   * Checks that the leader stays while servers stall for less than a timeout or, with `frozen`,
   * longer. A busy machine stalls servers too; such an attempt is inconclusive and is repeated.
   */
  async function keepsLeader(stall: (leader: RaftPeerId) => Promise<void>, frozen = '') {
    for (let attempt = 1; ; attempt++) {
      const { serverId: leader } = await writeEverywhere(client);
      const before = new Map(logsSince(new Map()).map(([id, log]) => [id, log.length]));
      await stall(leader);
      const { serverId } = await writeEverywhere(client);
      const logs = logsSince(before);
      if (serverId === leader && !logs.some(([, log]) => log.includes('CANDIDATE at'))) return;
      const wasBusy = logs.some(([id, log]) =>
        [...log.matchAll(/was paused for (\d+) ms/g)].some(
          ([, ms]) => id !== frozen && Number(ms) > 0.85 * TIMEOUT_MIN_MS,
        ),
      );
      assert.ok(wasBusy && attempt < ATTEMPTS_MAX, logs.flat().join('\n'));
    }
  }

  test('a follower that was frozen reads its pending messages and does not campaign', async () => {
    const { serverId: first } = await writeEverywhere(client);
    const follower = cluster.peers.find(({ id }) => id !== first)?.id ?? '';
    for (let round = 0; round < 3; round++) {
      await keepsLeader(async (leader) => {
        // An inconclusive attempt may have changed the leader.
        if (leader === follower) await client.admin().transferLeadership(first, 10_000);
        cluster.server(follower).suspend();
        await new Promise((resolve) => setTimeout(resolve, 2.5 * TIMEOUT_MIN_MS));
        cluster.server(follower).resume();
      }, follower);
    }
  });

  test('a leader blocked by its state machine for less than a timeout stays leader', async () => {
    const blockMs = bytes(String(0.7 * TIMEOUT_MIN_MS));
    let blocked = '';
    for (let round = 0; round < 4; round++) {
      await keepsLeader(async () => {
        blocked = (await client.io().sendReadOnly(blockMs)).serverId;
      });
    }
    await eventually('the stall was told, with its length', () =>
      /was paused for \d{3,} ms/.test(cluster.server(blocked).log),
    );
  });

  test('a write that blocks every member causes no leader change', async () => {
    await keepsLeader(async () => {
      await client.io().send(bytes(String(0.7 * TIMEOUT_MIN_MS)));
    });
  });
});
