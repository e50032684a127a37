import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { describe, it } from 'node:test';
import { Worker } from 'node:worker_threads';
import { createCertificateAuthority } from '../../../runtime/certificates.js';
import { FreedMemory } from '../../../runtime/freed-memory.js';
import { eventually } from '../../../testing/eventually.js';
import { TEST_LIMITS } from '../../conformance/harness.test-support.js';
import { GrpcTransport } from '../../grpc/transport.js';
import { OK_STATUS, type RpcChannel, type RpcServer, type RpcTransport } from '../../transport.js';
import { canShareSockets } from '../accepting.js';
import { canHandOver } from '../hand-over.js';
import { testPool } from './pool.test-support.js';
import type { PoolMember } from './pool-member.js';

const PATH = '/test.Service/count';
const limits = {
  ...TEST_LIMITS,
  maxInboundMessageBytes: 1 << 20,
  maxOutboundMessageBytes: 1 << 20,
};
const skip = !canHandOver() && !canShareSockets() && 'threads cannot accept connections here';
const ca = createCertificateAuthority('test');
const issued = ca.issue({ commonName: 'node', ipAddresses: ['127.0.0.1'] });
const tls = {
  ...{ trustCertificates: ca.certificatePem, mutual: true },
  ...{ certificateChain: issued.certificatePem, privateKey: issued.keyPem },
};

const until = (what: string, isTrue: () => boolean) =>
  eventually(what, () => isTrue() || undefined);
const threadsOf = (end: RpcChannel | RpcServer) => (end as unknown as PoolMember).threads.length;
const isOnThread = (end: RpcChannel | RpcServer) =>
  (end as unknown as PoolMember).flows().some(({ thread }) => thread !== undefined);

async function listen(transport: RpcTransport, connectionsMax = 100) {
  const server = transport.createServer({
    host: '127.0.0.1',
    port: 0,
    tls,
    limits,
    connectionsMax,
  });
  const received: number[] = [];
  server.addService({
    streams: {
      [PATH]: (stream) => ({
        onMessage: (message) => {
          received.push(Buffer.from(message.subarray(0, 4)).readUInt32BE());
          stream.send(new Uint8Array(1));
        },
        onHalfClose: () => stream.end(OK_STATUS),
        onEnd: () => undefined,
      }),
    },
  });
  await server.listen();
  return { server, received, target: `127.0.0.1:${server.address.port}` };
}

/** Sends numbered messages one at a time, and opens a new stream when it is asked to move. */
function startSender(channel: RpcChannel) {
  const sender = { sent: 0, replies: 0, moves: 0, isPaused: false, failures: [] as string[] };
  let mustMove = false;
  const open = () => {
    const own = channel.openStream(PATH, {
      onMessage: () => {
        sender.replies++;
        next();
      },
      onMoveRequested: () => {
        mustMove ||= own === stream;
        next();
      },
      onEnd: ({ code, message }) => {
        if (code === 0) return;
        sender.failures.push(message);
        if (channel.state === 'closed' || own !== stream) return;
        sender.replies = sender.sent;
        mustMove = true;
        setTimeout(next, 10);
      },
    });
    return own;
  };
  let stream = open();
  function next(): void {
    if (sender.replies < sender.sent) return;
    if (mustMove) {
      mustMove = false;
      sender.moves++;
      stream.halfClose();
      stream = open();
    }
    if (sender.isPaused) return;
    const message = Buffer.alloc(100_000);
    message.writeUInt32BE(sender.sent++);
    stream.send(message);
  }
  next();
  return Object.assign(sender, { next });
}

/** A sender and a server, of which the named end uses the pool. */
async function start(end: 'channel' | 'server', setup = testPool(), connectionsMax?: number) {
  const plain = new GrpcTransport();
  const { server, received, target } = await listen(
    end === 'server' ? setup.transport : plain,
    connectionsMax,
  );
  const channel = (end === 'channel' ? setup.transport : plain).createChannel(target, {
    tls,
    limits,
  });
  const sender = startSender(channel);
  const progress = (count = sender.replies + 5) => until('replies', () => sender.replies > count);
  return {
    ...{ ...setup, server, channel, sender, received, progress },
    pooled: end === 'server' ? server : channel,
    async [Symbol.asyncDispose]() {
      await new Promise<void>((resolve) => channel.close(0, resolve));
      await server.close(0);
      await setup.transport.close();
    },
  };
}

describe('the elastic pool', () => {
  for (const end of ['channel', 'server'] as const) {
    it(`moves a busy ${end} to a thread and back, and loses no message`, { skip }, async () => {
      await using run = await start(end);
      const { pool, machine, sender, workers } = run;
      await until('some checks', () => machine.checks > 10);
      assert.equal(workers.length, 0);

      machine.mainIsBusy = true;
      await until('traffic on a thread', () => isOnThread(run.pooled));
      assert.equal(pool.threadCount, 2);
      assert.ok(sender.moves > 0);

      machine.mainIsBusy = false;
      sender.isPaused = true;
      await until('no thread', () => pool.threadCount === 0);
      await pool.stopped();
      assert.deepEqual(
        workers.map(({ threadId }) => threadId),
        [-1, -1],
      );
      assert.equal(threadsOf(run.pooled), 0);

      sender.isPaused = false;
      sender.next();
      await run.progress();
      assert.deepEqual(run.received, [...run.received.keys()]);
      assert.deepEqual([sender.failures, run.lines], [[], []]);
    });

    it(`serves a ${end} on the main thread again after all threads have died`, {
      skip,
    }, async () => {
      await using run = await start(end);
      run.machine.mainIsBusy = true;
      await until('traffic on a thread', () => isOnThread(run.pooled));
      run.machine.mainIsBusy = false;
      const exits = run.workers.map((worker) => new Promise((done) => worker.once('exit', done)));
      // A thread cannot parse this, and throws.
      for (const worker of run.workers) worker.postMessage(null);
      await Promise.all(exits);
      await until('a broken stream', () => run.sender.failures.length > 0);
      await run.progress();
      assert.equal(run.pool.threadCount, 0);
      assert.match(run.lines[0] ?? '', /^error: rpc-io-\d ended/);
    });
  }

  it('logs the end of its threads to the member that got their start', { skip }, async () => {
    const setup = testPool();
    const loggerOf = (lines: string[]) => ({
      isEnabled: () => true,
      log: (_level: string, text: string) => void lines.push(text),
    });
    const [ofIdle, ofBusy]: [string[], string[]] = [[], []];
    const idle = { logger: loggerOf(ofIdle), threads: [], flows: () => [], follow() {} };
    const flow = { thread: undefined, bytesPerSecond: 1e8, costsRetry: false, moveTo() {} };
    const flows = () => (setup.machine.mainIsBusy ? [flow] : []);
    const busy = { ...idle, logger: loggerOf(ofBusy), flows };
    await using stack = new AsyncDisposableStack();
    stack.defer(() => setup.pool.stopped());
    for (const member of [idle, busy]) {
      setup.pool.join(member);
      stack.defer(() => setup.pool.leave(member));
    }
    setup.machine.mainIsBusy = true;
    await until('threads', () => setup.pool.serving.length > 0);
    setup.machine.mainIsBusy = false;
    await until('no thread', () => setup.pool.threadCount === 0);
    assert.deepEqual(ofIdle, []);
    assert.match(ofBusy.join('\n'), /now runs on 2 I\/O threads.*0 I\/O threads remain/s);
  });

  const failures = {
    'at once': () => {
      throw new Error('EAGAIN');
    },
    'for a missing file, as in a bundle': () => new Worker(new URL('./no.js', import.meta.url)),
  };
  for (const [how, createThread] of Object.entries(failures)) {
    it(`warns once and continues if threads fail to start ${how}`, async () => {
      await using run = await start('channel', testPool(2, createThread));
      run.machine.mainIsBusy = true;
      await until('a warning', () => run.lines.length > 0 && run.pool.threadCount === 0);
      const checks = run.machine.checks;
      await until('more checks', () => run.machine.checks > checks + 20);
      await run.progress();
      assert.equal(run.lines.length, 1);
      assert.match(run.lines[0] ?? '', /^warn: an I\/O thread cannot start/);
      assert.ok(run.workers.length <= 2);
      assert.deepEqual([run.sender.failures, run.sender.moves], [[], 0]);
    });
  }

  const neverForks = canHandOver() || skip;
  it('starts threads only once for a port that none can serve', { skip: neverForks }, async () => {
    await using run = await start('server', testPool(2, undefined, 0));
    run.machine.mainIsBusy = true;
    await until('a warning', () => run.lines.length > 0);
    await until('no thread', () => run.pool.threadCount === 0);
    const checks = run.machine.checks;
    await until('more checks', () => run.machine.checks > checks + 20);
    await run.progress();
    assert.deepEqual([run.workers.length, run.lines.length, run.sender.failures], [2, 1, []]);
  });

  it('moves a stream whose first new connection was refused', async () => {
    const plain = new GrpcTransport();
    const { server, target } = await listen(plain, 2);
    const channel = plain.createChannel(target, { tls, limits });
    const sender = startSender(channel);
    await until('replies', () => sender.replies > 0);
    const other = connect(server.address.port, '127.0.0.1').on('error', () => undefined);
    try {
      await until('a full port', () => server.socketCount === 2);
      server.requestMove();
      await until('a refusal', () => channel.state === 'backoff');
      other.destroy();
      await until('the move', () => sender.moves > 0);
      assert.deepEqual(sender.failures, []);
    } finally {
      other.destroy();
      await new Promise<void>((resolve) => channel.close(0, resolve));
      await server.close(0);
    }
  });

  it('returns the memory of its threads when they have ended', async (t) => {
    const { mock } = t.mock.method(FreedMemory.prototype, 'schedule');
    await using run = await start('channel');
    run.machine.mainIsBusy = true;
    await until('traffic on a thread', () => isOnThread(run.pooled));
    assert.equal(mock.callCount(), 0);
    run.machine.mainIsBusy = false;
    run.sender.isPaused = true;
    await until('no thread', () => run.pool.threadCount === 0);
    await run.pool.stopped();
    assert.equal(mock.callCount(), 2);
  });

  it('starts no thread for a busy main thread without bulk traffic', async () => {
    const { pool, machine, transport } = testPool();
    const { server } = await listen(transport);
    machine.mainIsBusy = true;
    await until('some checks', () => machine.checks > 10 || skip !== false);
    assert.equal(pool.threadCount, 0);
    await server.close(0);
  });

  it('ends its threads and frees the port when a server closes in use', { skip }, async () => {
    await using run = await start('server');
    run.machine.mainIsBusy = true;
    await until('threads that begin to listen', () => threadsOf(run.server) > 0);
    const { port } = run.server.address;
    await run.server.close(0);
    await run.transport.close();
    assert.deepEqual(
      run.workers.map(({ threadId }) => threadId),
      [-1, -1],
    );
    await assert.rejects(once(connect(port, '127.0.0.1'), 'connect'), { code: 'ECONNREFUSED' });
  });

  it('keeps the limit of connections for the port, not for each thread', { skip }, async () => {
    await using run = await start('server', testPool(), 6);
    const sockets: Socket[] = [];
    let refused = 0;
    const open = async (count: number): Promise<void> => {
      for (let opened = 0; opened < count; opened++) {
        const socket = connect(run.server.address.port, '127.0.0.1').resume();
        sockets.push(socket.on('error', () => undefined).on('close', () => refused++));
        const checks = run.machine.checks;
        await until('a few checks', () => run.machine.checks > checks + 3);
      }
    };
    // These four stay on the main thread, and with the sender's they leave room for one more.
    await open(4);
    run.machine.mainIsBusy = true;
    await until('traffic on a thread', () => isOnThread(run.pooled));
    await open(5);
    try {
      // An idle handshake itself ends after 20 s.
      await eventually('refusals', () => refused >= 4, 10_000);
      for (const line of run.lines) assert.match(line, /there are 6 connections already/);
    } finally {
      for (const socket of sockets) socket.destroy();
    }
  });
});
