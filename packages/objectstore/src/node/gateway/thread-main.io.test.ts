import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { installedRelease } from '../../common/release.js';

/** Loads modules in a thread that sees eight cores, and tells whether it may start I/O threads. */
async function hasPoolAfter(...modules: string[]): Promise<boolean> {
  const bigMachine = new URL('../../../../../test/big-machine.cjs', import.meta.url);
  const source = `
    import ${JSON.stringify(bigMachine)};
    import { parentPort } from 'node:worker_threads';
    import { sharedPool } from ${JSON.stringify(import.meta.resolve('kontiki/internal'))};
    for (const url of ${JSON.stringify(modules)}) await import(url);
    parentPort.postMessage(sharedPool() !== undefined);`;
  const worker = new Worker(new URL(`data:text/javascript,${encodeURIComponent(source)}`), {
    workerData: { release: installedRelease() },
  });
  try {
    return (await once(worker, 'message'))[0];
  } finally {
    await worker.terminate();
  }
}

test('a gateway thread starts no I/O threads of its own, unlike other threads', async () => {
  assert.equal(await hasPoolAfter(), true);
  assert.equal(await hasPoolAfter(import.meta.resolve('./thread-main.js')), false);
});
