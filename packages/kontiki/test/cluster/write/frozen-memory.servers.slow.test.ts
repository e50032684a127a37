import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { ProcessCluster, readProcessUsage } from '#src/testing/process/index.js';

const MACHINE = fileURLToPath(new URL('./forgetful-machine.test-support.js', import.meta.url));
const ENTRY_BYTES = 1 << 20;
const WARMUP_WRITES = 300;
const WRITES = 600;
const IN_FLIGHT = 4;
const CACHE_BYTES = 32 << 20;
/** The allowance on top of the configured limits. */
const ALLOWANCE_BYTES = 64 << 20;

test('a frozen follower costs the leader no more memory than is configured', async (t) => {
  const cluster = await ProcessCluster.start({
    stateMachine: MACHINE,
    tls: false,
    properties: {
      'raft.server.log.segment.cache.size.max': String(CACHE_BYTES),
      'raft.server.rpc.timeout.min': '2s',
      'raft.server.rpc.timeout.max': '4s',
    },
  });
  try {
    await using client = cluster.client();
    const value = new Uint8Array(ENTRY_BYTES).fill(0x5a);
    let leader = '';
    /** Writes, and returns the leader's peak memory during that time. */
    const load = async (count: number): Promise<number> => {
      let left = count;
      let mostBytes = 0;
      const lane = async () => {
        while (left-- > 0) {
          ({ serverId: leader } = await client.async().send(value));
          const { memoryBytes } = readProcessUsage(cluster.server(leader).pid) ?? {
            memoryBytes: 0,
          };
          mostBytes = Math.max(mostBytes, memoryBytes);
        }
      };
      await Promise.all(Array.from({ length: IN_FLIGHT }, lane));
      return mostBytes;
    };
    const before = await load(WARMUP_WRITES);
    const first = leader;
    const frozen = cluster.peers.find(({ id }) => id !== leader)?.id ?? '';
    cluster.server(frozen).suspend();
    const after = await load(WRITES);
    cluster.server(frozen).resume();
    assert.equal(leader, first, 'another server leads: its memory says nothing');
    const text = (bytes: number) => `${Math.round(bytes / (1 << 20))} MiB`;
    t.diagnostic(`leader: at most ${text(before)} before, ${text(after)} with a frozen follower`);
    assert.ok(before > 0, 'the system does not tell the memory of processes');
    assert.ok(
      after - before < CACHE_BYTES + ALLOWANCE_BYTES,
      `grew from ${text(before)} to ${text(after)}`,
    );
  } finally {
    await cluster.kill();
  }
});
