import { deepEqual, equal } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import { describe, it, type TestContext } from 'node:test';
import threads, { type WorkerOptions } from 'node:worker_threads';
import { isAnyThreadStuck } from 'kontiki/internal';
import { eventually } from '../../s3/test/store.test-support.js';
import { hasThreads, startThreadedNode } from './threads.test-support.js';

/** Holds a thread within Node's HTTP parser, from a request for `/stall` until it is let go. */
const STALLER = `
import { subscribe } from 'node:diagnostics_channel';
import { getEnvironmentData } from 'node:worker_threads';
const cells = getEnvironmentData('stall');
subscribe('http.server.request.start', ({ request }) => {
  if (request.url !== '/stall') return;
  Atomics.add(cells, 1, 1);
  Atomics.wait(cells, 0, 0);
});`;

const moduleOf = (source: string): URL =>
  new URL(`data:text/javascript,${encodeURIComponent(source)}`);

function stallingThreads(t: TestContext) {
  const cells = new Int32Array(new SharedArrayBuffer(8));
  const Real = threads.Worker;
  threads.setEnvironmentData('stall', cells);
  threads.Worker = class extends Real {
    constructor(entry: string | URL, options?: WorkerOptions) {
      const imports = [moduleOf(STALLER), entry].map((url) => `import ${JSON.stringify(url)};`);
      const isGateway = String(entry).includes('thread-main.js');
      super(isGateway ? moduleOf(imports.join('')) : entry, options);
    }
  };
  syncBuiltinESMExports();
  const letGo = (): void => {
    Atomics.store(cells, 0, 1);
    Atomics.notify(cells, 0);
  };
  t.after(() => {
    letGo();
    threads.Worker = Real;
    syncBuiltinESMExports();
  });
  return { letGo, stalled: () => Atomics.load(cells, 1) };
}

describe('gateway threads that are stuck in a request', { skip: !hasThreads }, () => {
  it('are left alone, up to a limit, and exit when they can (O-111b, O-111c)', async (t) => {
    const { letGo, stalled } = stallingThreads(t);
    const terminate = t.mock.method(threads.Worker.prototype, 'terminate');
    const settings = { minThreads: 1, threadTimeoutMs: 3000 };
    await using store = await startThreadedNode({ settings });
    const { client, metric, log } = store;
    const fresh = { connection: 'close' };
    const request = 'PUT /stall HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4\r\n\r\nbody';
    const stuckCount = (): number => log.filter((line) => line.includes('still stuck')).length;
    await client.put('/bucket/key', Buffer.from('body'), fresh);
    for (const count of [1, 2]) {
      // The main thread may take a connection while it hands the port over.
      await eventually('a stalled thread', async () => {
        using wire = await client.wire(request);
        await eventually('its fate', () => stalled() === count || wire.received !== '');
        return stalled() === count;
      });
      await eventually('the warning', () => stuckCount() >= count);
      equal((await client.send('GET', '/bucket/key', { headers: fresh })).text, 'body');
    }
    await eventually('that none serves', async () => (await metric('threads')) === 0);
    deepEqual([store.threads.size, isAnyThreadStuck()], [2, true]);
    await eventually('their share of the limits', async () => (await metric('connections')) === 0);
    letGo();
    await eventually('their end', () => !isAnyThreadStuck());
    await eventually('a successor', async () => (await metric('threads')) === 1);
    equal(terminate.mock.callCount(), 0);
  });
});

describe('a gateway thread that dies', { skip: !hasThreads }, () => {
  it('ends its connections, although a child process began after them (O-111d)', async (t) => {
    await using store = await startThreadedNode({ settings: { minThreads: 1 } });
    using wire = await store.client.wire('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n');
    await eventually('the reply', () => wire.received !== '');
    const child = spawn('sleep', ['600'], { stdio: 'ignore' });
    t.after(() => child.kill());
    await once(child, 'spawn');
    for (const thread of store.threads) thread.kill();
    await eventually('the end of the connection', () => wire.socket.closed);
  });
});
