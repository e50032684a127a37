import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { open, TEST_LIMITS } from '../conformance/harness.test-support.js';
import { ThreadedTransport } from './transport.js';

const STAND_IN_MS = 40;
const ATTEMPTS_MAX = 20;

test('a thread sends messages for the calling thread while that is blocked', async () => {
  const counts = new Int32Array(new SharedArrayBuffer(16));
  const script = new URL('./counting-server.test-support.js', import.meta.url);
  const server = new Worker(script, { workerData: counts.buffer });
  const [port] = await once(server, 'message');
  const transport = new ThreadedTransport({
    clientThreads: 1,
    serverThreads: 0,
    standInMs: STAND_IN_MS,
  });
  const channel = transport.createChannel(`127.0.0.1:${port}`, {
    tls: undefined,
    limits: TEST_LIMITS,
  });
  /** Blocks this thread's event loop until `more` further messages were counted. */
  const block = (kind: number, more: number): void => {
    const wanted = Atomics.load(counts, kind) + more;
    for (let count = 0; count < wanted; count = Atomics.load(counts, kind)) {
      transport.backAt(0);
      Atomics.wait(counts, kind, count, STAND_IN_MS);
    }
  };
  const { stream, listener } = open(channel, '/test.Count/stream');
  stream.send(Uint8Array.of(0));
  await listener.until(() => listener.messages.length === 1);
  const standIns = [1, 2].map((kind) => stream.standIn?.([Uint8Array.of(kind), Uint8Array.of(9)]));
  // The thread is notified at the end of this tick.
  await new Promise((resolve) => setImmediate(resolve));
  block(2, 3);
  assert.ok(Atomics.load(counts, 1) >= 3);

  standIns[0]?.cancel();
  // Messages sent before the cancellation may be in flight for a while.
  for (let attempt = 1, isOver = false; !isOver; attempt++) {
    assert.ok(attempt <= ATTEMPTS_MAX, 'it is sent after its end');
    const before = Atomics.load(counts, 1);
    block(2, 4);
    isOver = Atomics.load(counts, 1) === before;
  }

  // Stand-in messages are not counted as sent by this thread.
  stream.send(Uint8Array.of(3));
  await listener.until(() => listener.messages.some(([kind]) => kind === 3));
  while (stream.bufferedBytes !== 0) await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(
    listener.messages.find(([kind]) => kind === 2),
    Uint8Array.of(2, 9),
  );
  channel.close(0);
  await transport.close();
  await server.terminate();
});
