import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import ForgetfulMachine from './forgetful-machine.test-support.js';

const ENTRY_BYTES = 200_000;
const WRITES = 60;
const REQUEST_BYTES = 1 << 20;
/** The high-water mark of a stream (`transportLimits`). */
const MARK_BYTES = 1 << 20;

test('the leader buffers little for a follower that reads nothing', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new ForgetfulMachine(),
    options: {
      // The leader must stay, however busy the machine is.
      'raft.server.rpc.timeout.min': 2000,
      'raft.server.rpc.timeout.max': 4000,
      'raft.server.log.appender.buffer.byte-limit': REQUEST_BYTES,
      'raft.server.log.segment.cache.size.max': REQUEST_BYTES,
    },
  });
  const { serverId: leader } = await cluster.write(new Uint8Array(1));
  const slow = cluster.peers.find(({ id }) => id !== leader);
  assert.ok(slow);
  const held = cluster.links.hold({ kind: 'appendEntries', to: slow.id, phase: 'request' });
  /** The bytes that the leader has queued for the follower. */
  const queuedBytes = () =>
    [...cluster.servers.values()]
      .flatMap((server) => server.metrics.list().flatMap((registry) => registry.snapshot()))
      .filter(({ name, labels }) => {
        return name.endsWith('_queued') && labels['peer'] === slow.address;
      })
      .reduce((sum, sample) => sum + ('value' in sample ? sample.value : 0), 0);
  let mostBytes = 0;
  for (let i = 0; i < WRITES; i++) {
    assert.ok((await cluster.write(new Uint8Array(ENTRY_BYTES))).success);
    mostBytes = Math.max(mostBytes, queuedBytes());
  }
  assert.ok(mostBytes > ENTRY_BYTES, `only ${mostBytes} bytes were held`);
  assert.ok(mostBytes <= MARK_BYTES + REQUEST_BYTES + 10_000, `${mostBytes} bytes were held`);
  held.end();
  await cluster.waitForAgreement();
});
