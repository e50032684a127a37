import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { capture, TEST_LIMITS } from '../conformance/harness.test-support.js';
import type { Flood } from './flood.test-support.js';
import { ThreadedTransport } from './transport.js';

const MESSAGES = 60;
const QUIET_MS = 1_000;

test('peers cannot exhaust the memory while the main thread is blocked', async () => {
  const transport = new ThreadedTransport({ clientThreads: 0, serverThreads: 1 });
  const { path, service } = capture();
  const server = transport.createServer({
    ...{ host: '127.0.0.1', port: 0, tls: undefined },
    ...{ limits: TEST_LIMITS, inboundMemoryBytes: 4_000_000 },
  });
  server.addService(service);
  await server.listen();
  const sent = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  const flood: Flood = {
    ...{ target: `127.0.0.1:${server.address.port}`, path },
    ...{ messages: MESSAGES, sent: sent.buffer },
  };
  const script = new URL('./flood.test-support.js', import.meta.url);
  const client = new Worker(script, { workerData: flood });
  try {
    await once(client, 'online');
    let count = 0;
    do {
      count = Atomics.load(sent, 0);
    } while (Atomics.wait(sent, 0, count, QUIET_MS) !== 'timed-out');
    assert.ok(count < MESSAGES / 2, `${count} messages were taken`);
    // The client continues once the main thread runs again.
    await once(client, 'exit');
    assert.equal(Atomics.load(sent, 0), MESSAGES);
  } finally {
    await client.terminate();
    await server.close(0);
    await transport.close();
  }
});
