import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readlinkSync } from 'node:fs';
import { connect } from 'node:http2';
import { connect as connectSocket } from 'node:net';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { findFreePorts } from '../../testing/process/free-ports.js';
import { bytes, call, ECHO, open, TEST_LIMITS } from '../conformance/harness.test-support.js';
import { GrpcTransport } from '../grpc/transport.js';
import { ListenError } from '../listen-error.js';
import { type RpcChannel, type ServerOptions, StatusCode } from '../transport.js';
import { type Accepting, canSharePorts, canShareSockets } from './accepting.js';
import { canHandOver } from './hand-over.js';
import { createWorker, ThreadLink } from './thread-link.js';
import { mortalTransport } from './threads.test-support.js';
import { ThreadedTransport } from './transport.js';

const HOST = '127.0.0.1';
const UNARY = '/test.Echo/unary';
const THREADS = ['rpc-server-0', 'rpc-server-1', 'rpc-server-2', 'rpc-server-3'];
const PLAIN = { tls: undefined, limits: TEST_LIMITS };
const WAYS: Readonly<Record<Accepting, boolean>> = {
  oneThread: true,
  sharedSocket: canShareSockets(),
  sharedPort: canSharePorts(),
  handOver: canHandOver(),
};

const DESCRIPTORS = '/proc/self/fd';
const HAS_PROC = existsSync(DESCRIPTORS);
const WITH_PROC = { skip: !HAS_PROC && 'needs /proc' };

/** The targets of a process's file descriptors. */
function openFiles(folder = DESCRIPTORS): string[] {
  return readdirSync(folder).flatMap((descriptor) => {
    try {
      return [readlinkSync(`${folder}/${descriptor}`)];
    } catch {
      return []; // closed meanwhile
    }
  });
}

function descriptorsOf(file: string): number {
  return openFiles().filter((other) => other === file).length;
}

async function serve(accepting: Accepting, options: Partial<ServerOptions> = {}) {
  const warnings: string[] = [];
  const { transport, kill } = mortalTransport({
    ...{ clientThreads: 0, serverThreads: THREADS.length, accepting },
    logger: { isEnabled: () => true, log: (_level, message) => void warnings.push(message) },
  });
  const server = transport.createServer({ host: HOST, port: 0, ...PLAIN, ...options });
  server.addService(ECHO);
  await server.listen();
  const { port } = server.address;
  const channels: RpcChannel[] = [];
  return {
    ...{ transport, server, port, kill, warnings },
    channel: (): RpcChannel => {
      const channel = new GrpcTransport().createChannel(`${HOST}:${port}`, PLAIN);
      channels.push(channel);
      return channel;
    },
    [Symbol.asyncDispose]: async () => {
      for (const channel of channels) channel.close(0);
      await server.close(0);
      await transport.close();
    },
  };
}

async function callUntilServed(channel: RpcChannel): Promise<void> {
  while ((await call(channel, UNARY, bytes('x'))).status.code !== StatusCode.OK) {
    channel.resetBackoff();
    await sleep(10);
  }
}

/** A stream of a client that has made a call before. */
async function echoing(channel: RpcChannel) {
  await callUntilServed(channel);
  const { stream, listener } = open(channel, '/test.Echo/stream');
  const isAlive = async (): Promise<boolean> => {
    const count = listener.messages.length;
    stream.send(bytes('x'));
    await listener.until(() => listener.messages.length > count || listener.statuses.length > 0);
    return listener.statuses.length === 0;
  };
  assert.ok(await isAlive());
  return isAlive;
}

for (const [accepting, isPossible] of Object.entries(WAYS) as [Accepting, boolean][]) {
  describe(`server threads, ${accepting}`, { skip: !isPossible && 'not on this Node' }, () => {
    it('serve again after all of them died', async () => {
      await using served = await serve(accepting);
      const isAlive = await echoing(served.channel());
      await Promise.all(THREADS.map(served.kill));
      assert.equal(await isAlive(), false);
      await echoing(served.channel());
    });

    it('leave no connection to a child process, which would keep it open', WITH_PROC, async (t) => {
      await using served = await serve(accepting);
      await echoing(served.channel());
      const child = spawn('sleep', ['60'], { stdio: 'ignore' });
      t.after(() => child.kill());
      await once(child, 'spawn');
      const inherited = openFiles(`/proc/${child.pid}/fd`);
      assert.ok(inherited.includes('/dev/null'));
      assert.deepEqual(
        inherited.filter((file) => file.startsWith('socket:')),
        [],
      );
    });

    it('keep their port from others, until they close', async () => {
      const [port = 0] = await findFreePorts(1);
      await using served = await serve(accepting, { port });
      const options = { host: HOST, port, ...PLAIN };
      const [early, late] = [options, options].map((one) => served.transport.createServer(one));
      assert.ok(early !== undefined && late !== undefined);
      await assert.rejects(early.listen(), ListenError);
      await early.close(0);
      await served.server.close(0);
      await late.listen();
      await late.close(0);
    });
  });
}

describe('threads that share a socket', { skip: !WAYS.sharedSocket && 'not here' }, () => {
  for (const survivor of THREADS) {
    it(`let ${survivor} keep serving without a pause when the others die`, async () => {
      await using served = await serve('sharedSocket');
      await Promise.all(THREADS.filter((thread) => thread !== survivor).map(served.kill));
      // Threads that have just started are not replaced for a second, and nothing is retried.
      const channel = served.channel();
      assert.equal((await call(channel, UNARY, bytes('x'))).status.code, StatusCode.OK);
    });
  }

  it('close only their own descriptor, and copy it again', { skip: !HAS_PROC }, async () => {
    await using served = await serve('sharedSocket');
    const socket = openFiles().find(
      (file) => file.startsWith('socket:') && descriptorsOf(file) === THREADS.length,
    );
    assert.ok(socket !== undefined);
    await served.kill('rpc-server-0');
    assert.equal(descriptorsOf(socket), THREADS.length - 1);
    while (descriptorsOf(socket) < THREADS.length) await sleep(10);
    await served.server.close(0);
    assert.equal(descriptorsOf(socket), 0);
  });

  it('continue with one thread fewer, and log it, when one cannot get the socket', async () => {
    const warnings: string[] = [];
    const transport = new ThreadedTransport({
      ...{ clientThreads: 0, serverThreads: 2, accepting: 'sharedSocket' },
      logger: { isEnabled: () => true, log: (_level, message) => void warnings.push(message) },
      createThread: (name, data) =>
        name === 'rpc-server-0' ? createWorker(name, data) : new Worker('', { eval: true }),
    });
    const server = transport.createServer({ host: HOST, port: 0, ...PLAIN });
    server.addService(ECHO);
    await server.listen();
    const channel = transport.createChannel(`${HOST}:${server.address.port}`, PLAIN);
    const { status } = await call(channel, UNARY, bytes('x'));
    channel.close(0);
    await server.close(0);
    await transport.close();
    assert.equal(status.code, StatusCode.OK);
    assert.match(warnings.join(), /only 1 of 2 threads serve port/);
  });
});

describe('connections that are handed over', { skip: !WAYS.handOver && 'not on this Node' }, () => {
  it('load the threads evenly with streams', async () => {
    await using served = await serve('handOver');
    const streams = [];
    for (let i = 0; i < 12; i++) streams.push(await echoing(served.channel()));
    const left = [];
    for (const thread of THREADS) {
      await served.kill(thread);
      left.push((await Promise.all(streams.map((isAlive) => isAlive()))).filter(Boolean).length);
    }
    assert.deepEqual(left, [9, 6, 3, 0]);
  });

  it('count against the limit of each thread, until they or their threads end', async () => {
    await using served = await serve('handOver', { connectionsMax: 2 });
    const sessions = [...THREADS, ...THREADS].map(() => connect(`http://${HOST}:${served.port}`));
    for (const session of sessions) session.on('error', () => undefined);
    await Promise.all(sessions.map((session) => once(session, 'remoteSettings')));
    const refused = connectSocket(served.port, HOST).resume();
    await once(refused, 'close');
    assert.equal(refused.bytesRead, 0);
    assert.match(served.warnings.join(), /refused: each thread has 2 connections already/);
    sessions[0]?.destroy();
    await callUntilServed(served.channel());
    await Promise.all(THREADS.map(served.kill));
    await echoing(served.channel());
  });

  it('are refused when no thread can take them, and the next ones are served', async (t) => {
    await using served = await serve('handOver');
    const failing = t.mock.method(ThreadLink.prototype, 'handOver', () => {
      throw new Error('EMFILE');
    });
    await once(connectSocket(served.port, HOST).resume(), 'close');
    assert.match(served.warnings.join(), /no event-loop thread could accept it: EMFILE/);
    failing.mock.restore();
    await echoing(served.channel());
  });

  it('are closed when their thread dies before it has them', async () => {
    await using served = await serve('handOver');
    const sockets = Array.from({ length: 40 }, () => connectSocket(served.port, HOST).resume());
    const closed = sockets.map(
      (socket) =>
        new Promise((resolve) => socket.on('error', () => undefined).on('close', resolve)),
    );
    await Promise.all(THREADS.map(served.kill));
    await served.server.close(0);
    await Promise.all(closed);
  });
});
