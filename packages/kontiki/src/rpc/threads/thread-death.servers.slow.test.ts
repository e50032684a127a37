import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import type { Logger } from '../../common/logger.js';
import type { Timers } from '../../common/runtime.js';
import { nodeRuntime } from '../../runtime/index.js';
import { bytes, call, ECHO, open, TEST_LIMITS } from '../conformance/harness.test-support.js';
import { ConnectionError } from '../grpc/errors.js';
import { GrpcTransport } from '../grpc/transport.js';
import type { RpcChannel } from '../transport.js';
import { StatusCode } from '../transport.js';
import { mortalTransport } from './threads.test-support.js';
import { ThreadedTransport } from './transport.js';

const HOST = '127.0.0.1';
const UNARY = '/test.Echo/unary';
const REQUEST = { ':method': 'POST', ':path': UNARY, 'content-type': 'application/grpc' };
/** Without protection, about one death in 15 aborts the whole process. */
const DEATHS = 40;

async function withEcho(
  body: (fixture: {
    readonly channel: RpcChannel;
    readonly errors: readonly string[];
    kill(thread: 'rpc-client-0' | 'rpc-server-0'): Promise<void>;
  }) => Promise<void>,
): Promise<void> {
  const errors: string[] = [];
  const logger: Logger = {
    isEnabled: (level) => level === 'error',
    log: (level, text) => void (level === 'error' && errors.push(text)),
  };
  const { transport, kill } = mortalTransport({ clientThreads: 1, serverThreads: 1, logger });
  const common = { tls: undefined, limits: TEST_LIMITS };
  const server = transport.createServer({ host: HOST, port: 0, ...common });
  server.addService(ECHO);
  await server.listen();
  const channel = transport.createChannel(`${HOST}:${server.address.port}`, common);
  try {
    await body({ channel, errors, kill });
  } finally {
    channel.close(0);
    await server.close(0);
    await transport.close();
  }
}

/** A thread that had just started is replaced after a pause. */
async function callUntilServed(channel: RpcChannel): Promise<void> {
  for (;;) {
    const { status } = await call(channel, UNARY, bytes('x'));
    if (status.code === StatusCode.OK) return;
    assert.equal(status.code, StatusCode.UNAVAILABLE, status.message);
    channel.resetBackoff();
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

describe('an event-loop thread that dies', () => {
  it('ends the streams of its channels, and the next call has a new one', async () => {
    await withEcho(async ({ channel, kill }) => {
      const { stream, listener } = open(channel, '/test.Echo/stream');
      stream.send(bytes('one'));
      await listener.until(() => listener.messages.length === 1);
      await kill('rpc-client-0');
      const status = await listener.ended();
      assert.equal(status.code, StatusCode.UNAVAILABLE);
      assert.ok(status.cause instanceof ConnectionError);
      assert.equal(stream.send(bytes('two')), true, 'ignored');
      await callUntilServed(channel);
    });
  });

  it('closes the connections of its server, and another one listens on the port', async () => {
    await withEcho(async ({ channel, errors, kill }) => {
      const { stream, listener } = open(channel, '/test.Echo/stream');
      stream.send(bytes('one'));
      await listener.until(() => listener.messages.length === 1);
      await kill('rpc-server-0');
      assert.equal((await listener.ended()).code, StatusCode.UNAVAILABLE);
      await callUntilServed(channel);
      assert.equal(errors.length, 1, `only the death is an error: ${errors}`);
    });
  });

  it('does not crash the process, whatever arrives meanwhile', async () => {
    for (let death = 0; death < DEATHS; death++) {
      const { transport, kill } = mortalTransport({ clientThreads: 0, serverThreads: 1 });
      const server = transport.createServer({
        ...{ host: HOST, port: 0 },
        ...{ tls: undefined, limits: TEST_LIMITS },
      });
      server.addService(ECHO);
      await server.listen();
      const url = `http://${HOST}:${server.address.port}`;
      const connectSome = () => {
        const some = Array.from({ length: 25 }, () => connect(url));
        for (const session of some) session.on('error', () => undefined);
        return some;
      };
      const old = connectSome();
      await Promise.all(old.map((session) => once(session, 'remoteSettings')));
      const all = [...old, ...connectSome()];
      const dead = kill('rpc-server-0');
      for (const session of all) {
        const request = session.request(REQUEST);
        request.on('error', () => undefined);
        request.end(Uint8Array.of(0, 0, 0, 0, 0)); // in one packet with its headers
      }
      await dead;
      for (const session of all) session.destroy();
      await server.close(0);
      await transport.close();
    }
  });

  it('ends with the process, which keeps its exit code whatever arrives', async () => {
    const script = fileURLToPath(new URL('./loaded-exit.test-support.js', import.meta.url));
    for (let round = 0; round < 3; round++) {
      const child = fork(script, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
      const exited = once(child, 'exit');
      const [port] = await once(child, 'message');
      const target = `${HOST}:${port}`;
      const channels = Array.from({ length: 20 }, () =>
        new GrpcTransport().createChannel(target, { tls: undefined, limits: TEST_LIMITS }),
      );
      let replies = 0;
      const callAgain = async (channel: RpcChannel): Promise<void> => {
        while ((await call(channel, UNARY, bytes('x'))).status.code === StatusCode.OK) {
          replies++;
          if (replies === 1_000) child.send('exit');
        }
      };
      await Promise.all(channels.map(callAgain));
      assert.deepEqual(await exited, [7, null]);
      for (const channel of channels) channel.close(0);
    }
  });

  it('is terminated when it does not exit in time', async () => {
    const real = nodeRuntime();
    const limits: number[] = [];
    const schedule: Timers['schedule'] = (delayMs, callback) => {
      limits.push(delayMs);
      return real.timers.schedule(0, callback);
    };
    let exit: Promise<unknown> | undefined;
    const transport = new ThreadedTransport({
      ...{ clientThreads: 1, serverThreads: 0 },
      runtime: { ...real, timers: { ...real.timers, schedule } },
      createThread: () => {
        // This worker ignores messages and never becomes idle.
        const worker = new Worker('setInterval(() => undefined, 1000)', { eval: true });
        exit = once(worker, 'exit');
        return worker;
      },
    });
    const channel = transport.createChannel(`${HOST}:1`, { tls: undefined, limits: TEST_LIMITS });
    const pending = call(channel, UNARY, bytes('x'));
    await transport.close();
    await exit;
    assert.equal((await pending).status.code, StatusCode.UNAVAILABLE);
    assert.ok(limits.includes(5_000), `${limits}`);
  });

  it('right after its start is not restarted in a loop', async () => {
    let starts = 0;
    const transport = new ThreadedTransport({
      clientThreads: 1,
      serverThreads: 0,
      createThread: () => {
        starts++;
        return new Worker('throw new Error("broken")', { eval: true });
      },
    });
    const channel = transport.createChannel(`${HOST}:1`, { tls: undefined, limits: TEST_LIMITS });
    const startMs = performance.now();
    for (let i = 0; i < 20; i++) {
      const { status } = await call(channel, UNARY, bytes('x'));
      assert.equal(status.code, StatusCode.UNAVAILABLE);
      assert.match(status.message, /rpc-client-0 ended: broken/);
    }
    assert.ok(starts <= 1 + (performance.now() - startMs) / 1_000, `${starts} starts`);
    channel.close(0);
    await transport.close();
  });
});
