import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { StoreError } from '../../model/errors.js';
import { startTestStore } from './store.test-support.js';

const store = await startTestStore();
after(() => store.close());

test('a gateway warns of the uploads that a full store refuses once in ten seconds', async () => {
  const levels: string[] = [];
  const runtime = nodeRuntime();
  let skippedMs = 0;
  const clock = {
    nowMs: () => runtime.clock.nowMs() + skippedMs,
    wallTimeMs: () => runtime.clock.wallTimeMs(),
  };
  await using gateway = await store.gateway({
    runtime: { ...runtime, clock },
    logger: {
      isEnabled: () => true,
      log: (level, message) => void (message === 'S3 request failed' && levels.push(level)),
    },
    data: Object.create(store.data, {
      write: { value: () => Promise.reject(new StoreError('ClusterFull', 'no space')) },
    }),
  });
  const path = `${await store.bucket()}/key`;
  for (skippedMs of [0, 0, 0, 10_000]) {
    const { status } = await gateway.client.send('PUT', path, { body: Buffer.alloc(20_000) });
    assert.equal(status, 507);
  }
  assert.deepEqual(levels, ['warn', 'debug', 'debug', 'warn']);
});
