import assert from 'node:assert/strict';
import { once } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import { type TestContext, test } from 'node:test';
import threads, { type Worker, type WorkerOptions } from 'node:worker_threads';
import type { Logger } from '../common/logger.js';
import type { Timers } from '../common/runtime.js';
import { nodeRuntime } from '../runtime/node-runtime.js';
import { createTlsIssuer } from '../testing/certificates.js';
import { eventually } from '../testing/eventually.js';
import { bytes, call, ECHO, TEST_LIMITS } from './conformance/harness.test-support.js';
import { createHead } from './datastream/packet-codec.js';
import { ThreadTransport } from './datastream/threads/thread-transport.js';
import { STALL_CHECK_MS } from './threads/stall-watch.js';
import { ThreadedTransport } from './threads/transport.js';
import { StatusCode } from './transport.js';

const HOST = '127.0.0.1';
const tls = createTlsIssuer()('n0');

/** When the flag is 1, the next thread that gets input sets it to 2, and never returns. */
const SPINNER = `
import { getEnvironmentData } from 'node:worker_threads';
import { TLSSocket } from 'node:tls';
const flag = getEnvironmentData('stall');
const { emit } = TLSSocket.prototype;
function spinOnInput({ _handle: handle }) {
  const { onread } = handle;
  handle.onread = function (...args) {
    if (Atomics.compareExchange(flag, 0, 1, 2) === 1) for (;;);
    return onread.apply(this, args);
  };
}
TLSSocket.prototype.emit = function (name, ...args) {
  if (name === 'secure') spinOnInput(this);
  return emit.call(this, name, ...args);
};`;

const moduleOf = (source: string): URL =>
  new URL(`data:text/javascript,${encodeURIComponent(source)}`);

/** Real threads that the test can make spin, and whose checks happen only when it says so. */
function stallingThreads(t: TestContext) {
  const flag = new Int32Array(new SharedArrayBuffer(4));
  const workers: Worker[] = [];
  const Real = threads.Worker;
  threads.setEnvironmentData('stall', flag);
  threads.Worker = class extends Real {
    constructor(entry: string | URL, options?: WorkerOptions) {
      const imports = [moduleOf(SPINNER), entry].map((url) => `import ${JSON.stringify(url)};`);
      super(moduleOf(imports.join('')), options);
      workers.push(this);
    }
  };
  syncBuiltinESMExports();
  t.after(() => {
    threads.Worker = Real;
    syncBuiltinESMExports();
  });
  const real = nodeRuntime();
  const due = new Set<() => void>();
  const schedule: Timers['schedule'] = (delayMs, callback, background) => {
    if (delayMs !== STALL_CHECK_MS || !background) {
      return real.timers.schedule(delayMs, callback, background);
    }
    due.add(callback);
    return { cancel: () => void due.delete(callback) };
  };
  const check = (): void => {
    const callbacks = [...due];
    due.clear();
    for (const callback of callbacks) callback();
  };
  const errors: string[] = [];
  const logger: Logger = {
    isEnabled: (level) => level === 'error',
    log: (level, _text, fields) => void (level === 'error' && errors.push(`${fields?.['error']}`)),
  };
  return {
    context: { runtime: { ...real, timers: { ...real.timers, schedule } }, logger },
    /** `use` makes one request, and says whether that was served. */
    async assertReplaced(use: () => Promise<boolean>): Promise<void> {
      assert.equal(await use(), true);
      for (let n = 0; n < 10; n++) {
        check();
        await once(workers[0]!, 'message');
      }
      assert.deepEqual(errors, [], 'an idle thread answers');
      Atomics.store(flag, 0, 1);
      const caught = use();
      await eventually('the thread spins', () => Atomics.load(flag, 0) === 2);
      const checks = setInterval(() => workers.length === 1 && check(), 1);
      assert.equal(await caught.finally(() => clearInterval(checks)), false);
      await eventually('another one serves', use);
      assert.equal(workers.length, 2);
      assert.equal(errors.length, 1);
      assert.match(errors[0]!, /it has not answered for 30 s/);
    },
  };
}

for (const side of ['server', 'client'] as const) {
  const sizes = {
    serverThreads: side === 'server' ? 1 : 0,
    clientThreads: side === 'client' ? 1 : 0,
  };

  test(`a gRPC ${side} thread that spins loses its connections, and is replaced`, async (t) => {
    const { context, assertReplaced } = stallingThreads(t);
    const transport = new ThreadedTransport({ ...context, ...sizes });
    const common = { tls, limits: TEST_LIMITS };
    const server = transport.createServer({ host: HOST, port: 0, ...common });
    server.addService(ECHO);
    await server.listen();
    const channel = transport.createChannel(`${HOST}:${server.address.port}`, common);
    t.after(async () => {
      channel.close(0);
      await server.close(0);
      await transport.close();
    });
    await assertReplaced(async () => {
      channel.resetBackoff();
      const { status } = await call(channel, '/test.Echo/unary', bytes('x'));
      return status.code === StatusCode.OK;
    });
  });

  test(`a data stream ${side} thread that spins does so too`, async (t) => {
    const { context, assertReplaced } = stallingThreads(t);
    const transport = new ThreadTransport({ ...context, ...sizes, tls, isShared: false });
    const head = createHead({ clientId: new Uint8Array(16), streamId: 1 }, false, 0, 0);
    const limits = { packetBytesMax: 1024, memoryBytesMax: 1 << 20, connectionsMax: 16 };
    const server = await transport.listen({ host: HOST, port: 0, ...limits }, (connection) => ({
      onPacket(packet) {
        packet.release();
        connection.send(head, [], () => undefined);
      },
      onClose: () => undefined,
    }));
    t.after(async () => {
      await server.close();
      await transport.close();
    });
    const target = { address: `${HOST}:${server.address.port}`, packetBytesMax: 1024 };
    const use = (): Promise<boolean> =>
      new Promise((resolve) => {
        let isServed = false;
        const connection = transport.connect(target, {
          onPacket(packet) {
            packet.release();
            isServed = true;
            connection.close();
          },
          onClose: () => resolve(isServed),
        });
        connection.send(head, [], () => undefined);
      });
    await assertReplaced(use);
  });
}
