import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { NULL_LOGGER } from '../../common/logger.js';
import { nodeRuntime } from '../../runtime/index.js';
import { SlabPool } from './slab-pool.js';
import { ThreadLink } from './thread-link.js';

test('slabs that a thread has not returned are freed when it dies, as are later ones', async () => {
  const slabs = new SlabPool();
  const worker = new Worker('setInterval(() => undefined, 1000)', { eval: true });
  const link = new ThreadLink({
    name: 'dying',
    runtime: nodeRuntime(),
    logger: NULL_LOGGER,
    slabs,
    standInMs: 0,
    createThread: () => worker,
  });
  const payload = new Uint8Array(100_000);
  for (let i = 0; i < 3; i++) link.lease(payload);
  link.lease(new Uint8Array(100_000));
  assert.equal(slabs.inUse, 2);
  void worker.terminate();
  await once(worker, 'exit');
  assert.equal(link.isGone, true);
  assert.equal(slabs.inUse, 0);
  // A message that was in flight to the thread when it died.
  link.lease(payload);
  assert.equal(slabs.inUse, 0);
});
