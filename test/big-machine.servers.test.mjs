/** The nodes that tests start have the machine of `big-machine.cjs`, and not the real one. */
import assert from 'node:assert/strict';
import { availableParallelism } from 'node:os';
import { test } from 'node:test';
import { machineMeans } from 'kontiki/internal';
import { eventually } from 'kontiki/testing';
import { StoreCluster } from 'kontiki-objectstore/testing';
import { affordableThreads } from '../packages/objectstore/dist/node/gateway/machine-threads.js';

const METRICS_PORT_OFFSET = 6;

async function threadsOf({ nodes: [{ port }] }) {
  const reply = await fetch(`http://127.0.0.1:${port + METRICS_PORT_OFFSET}/metrics`);
  return Number(/objectstore_s3_threads(?:\{.*\})? (\d+)$/m.exec(await reply.text())[1]);
}

test('a test sees eight cores and 16 GiB', () => {
  assert.equal(availableParallelism(), 8);
  assert.deepEqual(machineMeans(), { cores: 8, memoryBytes: 16 * 1024 ** 3 });
});

const skip = affordableThreads(machineMeans()) === 0 && 'this Node cannot run gateway threads';

test('a node without any setting serves on two gateway threads', { skip }, async (t) => {
  const cluster = await StoreCluster.start({ size: 1 });
  t.after(() => cluster.close());
  await eventually('two threads serve', async () => (await threadsOf(cluster)) === 2, 60_000);
});
