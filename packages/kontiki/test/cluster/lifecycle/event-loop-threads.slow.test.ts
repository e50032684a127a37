import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftClient } from '#src/client/raft-client.js';
import { mortalTransport } from '#src/rpc/threads/threads.test-support.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { assertWrites } from '#src/testing/log-assertions.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine } from '#src/testing/recording-state-machine.js';

const ROUNDS = 4;
const WRITES_A_ROUND = 10;

test('dying event-loop threads neither lose nor duplicate acknowledged writes', async () => {
  const { transport, kill } = mortalTransport({ clientThreads: 1, serverThreads: 1 });
  const cluster = await MiniCluster.start({
    stateMachine: () => new RecordingStateMachine(),
    rpc: 'grpc',
    options: LASTING_LEADER,
    transport,
  });
  try {
    const client = RaftClient.create({ group: cluster.group, transport });
    const written: string[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const texts = Array.from({ length: WRITES_A_ROUND }, (_, i) => `w${round}.${i}`);
      const writes = texts.map((text) => client.async().send(bytes(text)));
      await writes[0];
      // The other writes are in flight: sent, received, or with a reply in transit.
      await kill(round % 2 === 0 ? 'rpc-server-0' : 'rpc-client-0');
      await Promise.all(writes);
      written.push(...texts);
    }
    await client.close();
    await cluster.waitForAgreement();
    for (const { id } of cluster.peers) {
      const { applied } = cluster.division(id).stateMachine as RecordingStateMachine;
      assert.deepEqual(applied, written, id);
    }
  } finally {
    await cluster.close();
    await transport.close();
  }
});

test('a follower catching up over event-loop threads gets large entries intact', async () => {
  const { transport } = mortalTransport({ clientThreads: 1, serverThreads: 1 });
  const cluster = await MiniCluster.start({
    stateMachine: () => new RecordingStateMachine(),
    rpc: 'grpc',
    options: LASTING_LEADER,
    transport,
  });
  try {
    const leader = cluster.idOf(await cluster.waitForLeader());
    const late = cluster.peers.find(({ id }) => id !== leader)?.id ?? '';
    const entries = Array.from({ length: 32 }, (_, i) => new Uint8Array(150_000).fill(65 + i));
    cluster.isolate(late);
    for (const entry of entries.slice(0, 16)) await cluster.write(entry);
    cluster.heal();
    // Old entries for one follower are now sent alongside new ones for the other.
    for (const entry of entries.slice(16)) await cluster.write(entry);
    await cluster.waitForAgreement();
    for (const { id } of cluster.peers) await assertWrites(cluster.division(id), entries);
  } finally {
    await cluster.close();
    await transport.close();
  }
});
