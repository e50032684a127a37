import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { describe, it } from 'node:test';
import { eventually } from '../../../testing/eventually.js';
import { call, OK, open, TEST_LIMITS } from '../../conformance/harness.test-support.js';
import { GrpcTransport } from '../../grpc/transport.js';
import type { RpcChannel, RpcStatus, ServerOptions, ServerStream } from '../../transport.js';
import { canShareSockets } from '../accepting.js';
import { canHandOver } from '../hand-over.js';
import { testPool } from './pool.test-support.js';

const KIB = 1_024;
const skip = !canHandOver() && !canShareSockets() && 'threads cannot accept connections here';
const limits = { ...TEST_LIMITS, maxInboundMessageBytes: 256 * KIB };

/** Sends each message on a new stream, beside one stream that lasts until it is asked to move. */
function startSender(channel: RpcChannel) {
  const sender = { moves: 0, pending: 0, failures: [] as string[] };
  const onEnd = ({ code, message }: RpcStatus) => void (code && sender.failures.push(message));
  const openLasting = (): void => {
    const stream = channel.openStream('/a.B/sink', {
      ...{ onMessage() {}, onEnd },
      onMoveRequested: () => {
        sender.moves++;
        stream.halfClose();
        openLasting();
      },
    });
  };
  openLasting();
  const send = (): void => {
    sender.pending++;
    const stream = channel.openStream('/a.B/sink', {
      onMessage() {},
      onEnd: (status) => {
        sender.pending--;
        onEnd(status);
      },
    });
    stream.send(new Uint8Array(64 * KIB));
    stream.halfClose();
  };
  return Object.assign(sender, { send });
}

/** A port on a machine that has room for 15 threads, and starts two. */
async function start(options: Partial<ServerOptions>, senderCount = 1) {
  const { pool, machine, transport, workers, lines } = testPool(15);
  Object.assign(machine, { spareCores: () => 2, threadBusy: () => 0.3 });
  const server = transport.createServer({
    ...{ host: '127.0.0.1', port: 0, tls: undefined, limits, ...options },
  });
  const accepted: ServerStream[] = [];
  server.addService({
    unary: { '/a.B/drop': (request) => request.reply(new Uint8Array(1)) },
    streams: {
      '/a.B/sink': (stream) => ({ onMessage() {}, onHalfClose: () => stream.end(OK), onEnd() {} }),
      '/a.B/paused': (stream) => {
        accepted.push(stream);
        stream.pause();
        return { onMessage() {}, onHalfClose: () => stream.end(OK), onEnd() {} };
      },
      '/a.B/hold': (stream) => {
        accepted.push(stream);
        return { onMessage() {}, onEnd() {} };
      },
    },
  });
  await server.listen();
  const { port } = server.address;
  const channels: RpcChannel[] = [];
  const sockets: Socket[] = [];
  const channel = (): RpcChannel => {
    const created = new GrpcTransport().createChannel(`127.0.0.1:${port}`, {
      ...{ tls: undefined, limits },
    });
    channels.push(created);
    return created;
  };
  const checks = async (count: number): Promise<void> => {
    const last = machine.checks + count;
    await eventually('checks of the pool', () => machine.checks >= last);
  };
  const senders = Array.from({ length: senderCount }, () => startSender(channel()));
  const { mainBusy } = machine;
  machine.mainBusy = () => {
    for (const sender of senders) sender.send();
    return mainBusy();
  };
  return {
    ...{ pool, machine, workers, lines, accepted, senders, channel, checks },
    async moveToThreads(): Promise<void> {
      machine.mainIsBusy = true;
      await eventually('traffic on a thread', () => pool.flows().some(({ thread }) => thread));
      machine.mainIsBusy = false;
    },
    /** Resolves with the socket if the server greets it, and with undefined if it is refused. */
    dial: () =>
      new Promise<Socket | undefined>((resolve) => {
        const socket = connect(port, '127.0.0.1').on('error', () => undefined);
        sockets.push(socket);
        socket.on('data', () => resolve(socket)).on('close', () => resolve(undefined));
      }),
    async [Symbol.asyncDispose]() {
      machine.mainBusy = mainBusy;
      for (const socket of sockets) socket.destroy();
      for (const one of channels) one.close(0);
      await server.close(0);
      await transport.close();
    },
  };
}

type Run = Awaited<ReturnType<typeof start>>;

/** Opens connections one after another, and returns those that the port has accepted. */
async function dialAll(run: Run, count: number): Promise<Socket[]> {
  const sockets = [];
  for (let index = 0; index < count; index++) sockets.push(await run.dial());
  return sockets.filter((socket) => socket !== undefined);
}

const hangUp = (sockets: readonly Socket[]) =>
  Promise.all(sockets.map((one) => new Promise((done) => one.end().on('close', done))));

describe('the limit on connections of a port that threads serve', { skip }, () => {
  it('admits as many connections as on the main thread, and no more', async () => {
    await using run = await start({ connectionsMax: 40 });
    let sockets = await dialAll(run, 30);
    await run.moveToThreads();
    await run.checks(5);
    // The pool checks no more, so the threads must know of the room by themselves.
    run.machine.checkMs = 1e9;
    await run.checks(1);
    for (let round = 0; round < 3; round++) {
      await hangUp(sockets);
      for (const thread of run.pool.serving) await new Promise<void>((d) => thread.afterInput(d));
      // The sender has one connection, and its old one may take a moment to close.
      sockets = await dialAll(run, 38);
      assert.equal(sockets.length, 38);
      sockets.push(await eventually('the last connection', run.dial));
      assert.equal((await dialAll(run, 3)).length, 0);
    }
  });

  it('gets back the room of a thread that has died', async () => {
    await using run = await start({ connectionsMax: 16 });
    await run.moveToThreads();
    await dialAll(run, 14);
    const exits = run.workers.map((worker) => once(worker, 'exit'));
    for (const worker of run.workers) void worker.terminate();
    await Promise.all(exits);
    assert.equal((await dialAll(run, 14)).length, 14);
  });

  it('moves its peers one by one if it has room for only one more connection', async () => {
    await using run = await start({ connectionsMax: 7 }, 6);
    const { senders, machine, pool, lines } = run;
    const failures = () => [...senders.flatMap((sender) => sender.failures), ...lines];
    const until = async (what: string, isTrue: () => boolean): Promise<void> => {
      await eventually(what, () => isTrue() || failures().length > 0);
      assert.deepEqual(failures().slice(0, 1), []);
    };
    machine.mainIsBusy = true;
    await until('all moves', () => senders.every(({ moves }) => moves > 0));
    Object.assign(machine, { mainIsBusy: false, threadBusy: () => 0 });
    for (const sender of senders) sender.send = () => undefined;
    await until('no thread', () => pool.threadCount === 0);
  });
});

/** Follows what the other streams of `channel` have sent, through the same thread. */
async function roundTrip(channel: RpcChannel): Promise<void> {
  const { stream, listener } = open(channel, '/a.B/sink');
  stream.halfClose();
  await listener.ended();
}

describe('the memory limit of a port', { skip }, () => {
  it('lets a thread read ahead again after messages were consumed or dropped', async () => {
    // The thread may read 192 KiB ahead, and 128 KiB for one stream, whose window is 64 KiB.
    await using run = await start({ inboundMemoryBytes: 8 * KIB * KIB });
    await run.moveToThreads();
    // Without checks of the pool the sender rests, whose messages are read ahead too.
    run.machine.checkMs = 1e9;
    await run.checks(1);
    await eventually('no other messages', () => run.senders.every(({ pending }) => pending === 0));
    const channel = run.channel();
    for (let round = 0; round < 20; round++) {
      open(channel, '/a.B/hold').stream.send(new Uint8Array(30 * KIB));
      await roundTrip(channel);
      const { stream } = open(channel, '/a.B/paused');
      for (let count = 0; count < 8; count++) stream.send(new Uint8Array(16 * KIB));
      await eventually('more than a window', () => stream.bufferedBytes === 0);
      stream.cancel();
    }
  });

  for (const where of ['the main thread', 'a thread'] as const) {
    /** The share of one of 15 threads is 1 MiB. */
    const startWith8MiB = async (options: Partial<ServerOptions> = {}) => {
      const run = await start({ inboundMemoryBytes: 8 * KIB * KIB, ...options });
      if (where === 'a thread') await run.moveToThreads();
      return run;
    };

    it(`lets ${where} take many large calls at once`, async () => {
      await using run = await startWith8MiB();
      const channel = run.channel();
      const request = new Uint8Array(200 * KIB);
      for (let round = 0; round < 3; round++) {
        const calls = Array.from({ length: 30 }, () => call(channel, '/a.B/drop', request));
        const failures = (await Promise.all(calls)).filter(({ status }) => status.code !== 0);
        assert.deepEqual(failures.slice(0, 1), []);
      }
    });

    it(`lets ${where} take many large calls at once with windows that grow`, async () => {
      const growing = { ...limits, maxInboundMessageBytes: 4 * KIB * KIB, growsWindow: true };
      await using run = await startWith8MiB({
        inboundMemoryBytes: 16 * KIB * KIB,
        limits: growing,
      });
      const channel = run.channel();
      const request = new Uint8Array(400 * KIB);
      for (let round = 0; round < 3; round++) {
        const calls = Array.from({ length: 40 }, () => call(channel, '/a.B/drop', request));
        const failures = (await Promise.all(calls)).filter(({ status }) => status.code !== 0);
        assert.deepEqual(failures.slice(0, 1), []);
      }
    });

    it(`lets ${where} pause many streams, and read them later`, async () => {
      const growing = { ...limits, growsWindow: true, maxInboundMessageBytes: 4 * KIB * KIB };
      await using run = await startWith8MiB({
        inboundMemoryBytes: 16 * KIB * KIB,
        limits: growing,
      });
      const channel = run.channel();
      for (let round = 0; round < 2; round++) {
        const senders = Array.from({ length: 20 }, () => open(channel, '/a.B/paused'));
        for (const { stream } of senders) {
          for (let count = 0; count < 64; count++) stream.send(new Uint8Array(16 * KIB));
          stream.halfClose();
        }
        await eventually('all streams', () => run.accepted.length === senders.length);
        // Each round trip lets the streams send whatever their windows allow.
        for (let trip = 0; trip < 40; trip++) await roundTrip(channel);
        for (const stream of run.accepted.splice(0)) stream.resume();
        const statuses = await Promise.all(senders.map(({ listener }) => listener.ended()));
        assert.deepEqual(statuses.filter(({ code }) => code !== 0).slice(0, 1), []);
      }
    });

    /** A connection may use 8 MiB, or 128 windows. Only a thread's windows grow at once. */
    const startPausing = async () => {
      const growsWindow = where === 'a thread';
      const run = await startWith8MiB({
        inboundMemoryBytes: 16 * KIB * KIB,
        limits: { ...limits, growsWindow, maxInboundMessageBytes: 4 * KIB * KIB },
      });
      const shared = run.channel();
      /** Sends messages of these sizes on each of `count` paused streams. */
      const pause = async (count: number, sizes: readonly number[]) => {
        const senders = Array.from({ length: count }, () => open(shared, '/a.B/paused'));
        await eventually('all streams', () => run.accepted.length === count);
        for (const { stream } of senders) {
          for (const size of sizes) stream.send(new Uint8Array(size));
          stream.halfClose();
        }
        return senders;
      };
      /** Reads the paused streams one after another, and returns their failures. */
      const read = async (senders: Awaited<ReturnType<typeof pause>>) => {
        const statuses = [];
        for (const { listener } of senders) {
          run.accepted.shift()?.resume();
          statuses.push(await listener.ended());
        }
        return statuses.filter(({ code }) => code !== 0);
      };
      return Object.assign(run, { shared, pause, read });
    };

    for (const [what, sizes] of [
      ['small', new Array<number>(32).fill(16 * KIB)],
      ['large', [200 * KIB, 200 * KIB]],
      ['mixed', [0, 10, 400 * KIB, 10]],
    ] as const) {
      it(`lets ${where} pause streams of ${what} messages up to that limit`, async () => {
        await using run = await startPausing();
        for (let round = 0; round < 2; round++) {
          const senders = await run.pause(110, sizes);
          // The streams take turns, so the paused ones fill their windows during these calls.
          for (let count = 0; count < 4; count++) {
            const { status } = await call(run.shared, '/a.B/drop', new Uint8Array(300 * KIB));
            assert.equal(status.code, 0, status.message);
          }
          assert.deepEqual((await run.read(senders)).slice(0, 1), []);
        }
      });
    }

    it(`makes ${where} refuse paused streams far beyond that limit`, async () => {
      await using run = await startPausing();
      for (let round = 0; round < 2; round++) {
        const senders = await run.pause(400, [24 * KIB, 24 * KIB]);
        await eventually('all data', () => senders.every(({ stream }) => !stream.bufferedBytes));
        await roundTrip(run.shared);
        // 8 MiB hold 170 of these streams, and a thread may read 85 more ahead.
        const { length } = await run.read(senders);
        assert.ok(length >= 140, `${length} refused`);
      }
    });

    it(`lets ${where} hold the replies of slow readers up to twice that limit`, async () => {
      await using run = await startWith8MiB();
      const channel = run.channel();
      const reply = async (count: number) => {
        const readers = Array.from({ length: count }, () => open(channel, '/a.B/hold'));
        for (const { stream } of readers) stream.pause();
        await eventually('all streams', () => run.accepted.length === count);
        for (const stream of run.accepted.splice(0)) {
          stream.send(new Uint8Array(250 * KIB));
          stream.end(OK);
        }
        await roundTrip(channel);
        for (const { stream } of readers) stream.resume();
        const statuses = await Promise.all(readers.map(({ listener }) => listener.ended()));
        return statuses.filter(({ code }) => code !== 0).length;
      };
      assert.equal(await reply(60), 0);
      assert.ok((await reply(120)) > 0);
      assert.equal(await reply(60), 0);
    });
  }
});
