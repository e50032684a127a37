import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { InvalidArgumentError } from '../../common/errors.js';
import type { Timers } from '../../common/runtime.js';
import { nodeRuntime } from '../../runtime/node-runtime.js';
import {
  call,
  capture,
  ECHO,
  open,
  TEST_LIMITS,
  text,
} from '../conformance/harness.test-support.js';
import { StatusCode } from '../transport.js';
import { FRAME, RawServer } from './raw-peer.test-support.js';
import { startRelay } from './relay.test-support.js';
import type { GrpcServer } from './server.js';
import { GrpcTransport } from './transport.js';

const UNARY = '/test.Echo/unary';
const transport = new GrpcTransport();

async function startServer(port = 0): Promise<GrpcServer> {
  const options = { host: '127.0.0.1', port, tls: undefined, limits: TEST_LIMITS };
  const server = transport.createServer(options);
  server.addService(ECHO);
  await server.listen();
  return server;
}

const SMALL = Buffer.from('x');

function openChannel(port: number, limits = {}) {
  return transport.createChannel(`127.0.0.1:${port}`, {
    tls: undefined,
    limits: { ...TEST_LIMITS, ...limits },
  });
}

describe('a channel', () => {
  it('accepts a reply that arrived before the deadline but is read after it', async () => {
    const server = await startServer();
    const base = nodeRuntime();
    const TIMEOUT_MS = 123_456;
    let expire: () => void = () => undefined;
    let judge: (() => void) | undefined;
    let isFiring = false;
    const timers: Timers = {
      ...base.timers,
      schedule: (delayMs, callback, background) => {
        if (delayMs === TIMEOUT_MS) expire = callback;
        return base.timers.schedule(delayMs, callback, background);
      },
      defer: (callback) => {
        if (isFiring) judge = callback;
        else base.timers.defer(callback);
      },
    };
    const channel = new GrpcTransport({ runtime: { ...base, timers } }).createChannel(
      `127.0.0.1:${server.address.port}`,
      { tls: undefined, limits: TEST_LIMITS },
    );
    const answer = call(channel, UNARY, SMALL, { timeoutMs: TIMEOUT_MS });
    isFiring = true;
    expire();
    isFiring = false;
    const { status } = await answer;
    judge?.();
    channel.close(0);
    await server.close(0);
    assert.equal(status.code, StatusCode.OK);
  });

  it('refuses a target that is not an address', () => {
    for (const target of ['', 'host', 'host:', ':80', 'host:0', 'host:70000', '::1:80', 'a b:1']) {
      assert.throws(
        () => transport.createChannel(target, { tls: undefined, limits: TEST_LIMITS }),
        InvalidArgumentError,
        target,
      );
    }
  });

  it('goes from idle via connecting to ready, and to backoff after a failure', async () => {
    const server = await startServer();
    const channel = openChannel(server.address.port, {
      reconnectBackoffMinMs: 60_000,
      reconnectBackoffMaxMs: 60_000,
    });
    assert.equal(channel.state, 'idle');
    const first = call(channel, UNARY, Buffer.from('x'));
    assert.equal(channel.state, 'connecting');
    assert.equal((await first).status.code, StatusCode.OK);
    assert.equal(channel.state, 'ready');
    const { port } = server.address;
    await server.close(0);
    const second = await call(channel, UNARY, Buffer.from('x'));
    assert.equal(second.status.code, StatusCode.UNAVAILABLE);
    assert.match(second.status.message, /connect failed: .*ECONNREFUSED/);
    assert.equal(channel.state, 'backoff');
    const third = await call(channel, UNARY, Buffer.from('x'));
    assert.match(third.status.message, /ECONNREFUSED.*\(in back-off\)/);
    const next = await startServer(port);
    channel.resetBackoff();
    assert.equal(channel.state, 'idle');
    assert.equal((await call(channel, UNARY, Buffer.from('x'))).status.code, StatusCode.OK);
    channel.close(0);
    await next.close(0);
  });

  it('replaces a lost connection at once, without back-off', async () => {
    const server = await startServer();
    const relay = await startRelay(server.address.port);
    const channel = openChannel(relay.port, { reconnectBackoffMinMs: 60_000 });
    for (let round = 1; round <= 5; round++) {
      const { stream, listener } = open(channel, '/test.Echo/stream');
      stream.send(Buffer.from('x'));
      await listener.until(() => listener.messages.length === 1);
      assert.equal(relay.sockets.length, round);
      relay.sockets.at(-1)?.destroy();
      const status = await listener.ended();
      assert.equal(status.code, StatusCode.UNAVAILABLE);
      assert.ok(status.cause instanceof Error);
      assert.ok(status.message.startsWith(channel.target), status.message);
    }
    channel.close(0);
    relay.close();
    await server.close(0);
  });

  it('replaces a connection that silently drops all packets', async () => {
    const server = await startServer();
    const relay = await startRelay(server.address.port);
    const channel = openChannel(relay.port, { keepaliveTimeMs: 200, keepaliveTimeoutMs: 200 });
    const attempt = () => call(channel, UNARY, Buffer.from('x'), { timeoutMs: 100 });
    while ((await attempt()).status.code !== StatusCode.OK);
    relay.lose();
    // No call lives long enough to see it.
    assert.equal((await attempt()).status.code, StatusCode.DEADLINE_EXCEEDED);
    while ((await attempt()).status.code !== StatusCode.OK);
    assert.ok(relay.sockets.length >= 2);
    channel.close(0);
    relay.close();
    await server.close(0);
  });

  it('detects a lost connection even after many slow replies', async () => {
    const server = await startServer();
    server.addService({
      unary: { '/test.Slow/unary': (request) => void setTimeout(() => request.reply(SMALL), 500) },
    });
    const relay = await startRelay(server.address.port);
    const base = nodeRuntime();
    // The 5 minutes during which Ratis servers allow no further ping never pass.
    const runtime = { ...base, clock: { ...base.clock, nowMs: () => 0 } };
    const channel = new GrpcTransport({ runtime }).createChannel(`127.0.0.1:${relay.port}`, {
      tls: undefined,
      limits: { ...TEST_LIMITS, keepaliveTimeMs: 100, keepaliveTimeoutMs: 300 },
    });
    for (let i = 0; i < 4; i++) await call(channel, '/test.Slow/unary', SMALL);
    relay.lose();
    const { status } = await call(channel, UNARY, SMALL);
    assert.match(status.message, /no reply to a ping/);
    assert.equal((await call(channel, UNARY, SMALL)).status.code, StatusCode.OK);
    channel.close(0);
    relay.close();
    await server.close(0);
  });

  it('closes immediately when all calls awaiting its connection were cancelled', async () => {
    const mute = new RawServer(false);
    const channel = openChannel(await mute.listen(), { connectTimeoutMs: 3_600_000 });
    const { stream, listener } = open(channel, '/a.B/c');
    await mute.until(() => mute.frames.length > 0);
    stream.cancel();
    await new Promise<void>((resolve) => channel.close(3_600_000, resolve));
    assert.equal((await listener.ended()).code, StatusCode.CANCELLED);
    mute.close();
  });

  it('connects with a timeout beyond the range of a timer', async () => {
    const server = await startServer();
    const channel = openChannel(server.address.port, { connectTimeoutMs: 2 ** 40 });
    assert.equal((await call(channel, UNARY, SMALL)).status.code, StatusCode.OK);
    channel.close(0);
    await server.close(0);
  });

  it('opens no new connection for a call that no connection would accept', async () => {
    const server = await startServer();
    const channel = openChannel(server.address.port);
    for (const name of ['keep-alive', 'upgrade', 'transfer-encoding']) {
      assert.throws(
        () => open(channel, UNARY, { metadata: { [name]: 'x' } }),
        InvalidArgumentError,
      );
    }
    channel.close(0);
    await server.close(0);
  });

  it('starts any number of calls at once', async () => {
    const server = await startServer();
    const channel = openChannel(server.address.port);
    const results = await Promise.all(
      Array.from({ length: 12_000 }, (_, i) => call(channel, UNARY, Buffer.from(`${i}`))),
    );
    assert.deepEqual(
      results.map(({ reply }) => text(reply)),
      results.map((_, i) => `${i}`),
    );
    channel.close(0);
    await server.close(0);
  });

  it('lets queued calls finish, or ends them, when the channel closes', async () => {
    const server = await startServer();
    for (const graceMs of [60_000, 0]) {
      const channel = openChannel(server.address.port);
      await call(channel, UNARY, Buffer.from('x'));
      const calls = Array.from({ length: 3_000 }, () => call(channel, UNARY, Buffer.from('x')));
      const gone = new Promise<void>((resolve) => channel.close(graceMs, resolve));
      const codes = new Set((await Promise.all(calls)).map(({ status }) => status.code));
      if (graceMs > 0) assert.deepEqual([...codes], [StatusCode.OK]);
      else assert.ok(codes.has(StatusCode.UNAVAILABLE));
      await gone;
    }
    await server.close(0);
  });

  it('uses one connection for streams and another for calls', async () => {
    const server = await startServer();
    const relay = await startRelay(server.address.port);
    const channel = openChannel(relay.port);
    await call(channel, UNARY, Buffer.from('x'));
    await call(channel, UNARY, Buffer.from('x'));
    assert.equal(relay.sockets.length, 1);
    for (let i = 0; i < 2; i++) {
      const { stream, listener } = open(channel, '/test.Echo/stream');
      stream.halfClose();
      await listener.ended();
    }
    assert.equal(relay.sockets.length, 2);
    channel.close(0);
    relay.close();
    await server.close(0);
  });

  it('survives 3,000 cancelled calls without affecting its streams', async () => {
    const server = await startServer();
    server.addService({ unary: { '/test.Silent/unary': () => undefined } });
    const channel = openChannel(server.address.port);
    const { stream, listener } = open(channel, '/test.Echo/stream');
    stream.send(Buffer.from('x'));
    await listener.until(() => listener.messages.length === 1);
    for (let round = 0; round < 30; round++) {
      const ends = Array.from({ length: 100 }, () => {
        return new Promise<number>((resolve) => {
          const pending = channel.call('/test.Silent/unary', Buffer.from('x'), {}, (status) =>
            resolve(status.code),
          );
          setImmediate(() => setImmediate(() => pending.cancel()));
        });
      });
      for (const code of await Promise.all(ends)) {
        assert.ok(code === StatusCode.CANCELLED || code === StatusCode.UNAVAILABLE);
      }
    }
    // The last resets may still cost the connection, and one call with it.
    await call(channel, UNARY, Buffer.from('x'));
    const { status } = await call(channel, UNARY, Buffer.from('x'));
    assert.equal(status.code, StatusCode.OK, status.message);
    stream.send(Buffer.from('y'));
    await listener.until(() => listener.messages.length === 2);
    channel.close(0);
    await server.close(0);
  });

  it('drops a connection whose pings get no reply, and keeps one whose pings do', async () => {
    const limits = { keepaliveTimeMs: 40, keepaliveTimeoutMs: 60 };
    const silent = new RawServer();
    const channel = openChannel(await silent.listen(), limits);
    const { listener } = open(channel, '/a.B/c');
    const status = await listener.ended();
    assert.equal(status.code, StatusCode.UNAVAILABLE);
    assert.match(status.message, /no reply to a ping within 60 ms/);
    assert.ok(silent.frames.some((frame) => frame.type === FRAME.PING));
    channel.close(0);
    silent.close();

    const { path, service, listener: atServer } = capture();
    const server = await startServer();
    server.addService(service);
    // A process pause stops both ends at once, so the reply gets more time.
    const longTimeout = { ...limits, keepaliveTimeoutMs: 1_000 };
    const responsive = openChannel(server.address.port, longTimeout);
    const { stream, listener: living } = open(responsive, path);
    await sleep(1_500);
    assert.equal(living.statuses.length, 0);
    stream.send(Buffer.from('x'));
    await atServer.until(() => atServer.messages.length === 1);
    responsive.close(0);
    await server.close(0);
  });

  it('lets the process exit after everything was closed', async () => {
    const script = fileURLToPath(new URL('./exit.test-support.js', import.meta.url));
    const child = fork(script, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    let report: unknown;
    child.on('message', (message) => {
      report = message;
      child.disconnect();
    });
    const [code] = await once(child, 'exit');
    assert.equal(code, 0);
    assert.deepEqual(report, { codes: [0, 0, 14] });
  });
});
