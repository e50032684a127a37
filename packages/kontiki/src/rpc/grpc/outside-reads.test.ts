import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { after, before, beforeEach, describe, it } from 'node:test';
import { call, OK, open, TEST_LIMITS } from '../conformance/harness.test-support.js';
import { StatusCode, type StreamListener } from '../transport.js';
import { FRAME, RawServer, rawFrame } from './raw-peer.test-support.js';
import { GrpcTransport } from './transport.js';

const OPTIONS = { tls: undefined, limits: TEST_LIMITS };
const STREAMS = 50;

type Native = Record<string, (...values: unknown[]) => unknown>;

/** The native handle of a `node:http2` stream or session, whose calls may send immediately. */
function nativeOf(object: object): Native {
  const key = Object.getOwnPropertySymbols(object).find((one) => one.description === 'kHandle');
  assert.ok(key !== undefined, 'this version of Node keeps its handles elsewhere');
  return Object.getPrototypeOf((object as Record<symbol, Native>)[key]);
}

async function findNatives(): Promise<{ readonly stream: Native; readonly session: Native }> {
  const server = createServer();
  server.on('stream', (stream) => stream.respond({}, { endStream: true }));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const stream = session.request();
  await once(stream, 'response');
  const natives = { stream: nativeOf(stream), session: nativeOf(session) };
  setImmediate(() => session.destroy());
  await once(session, 'close');
  server.close();
  return natives;
}

/** All callers, down to the event loop. */
function wholeStack(): string {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = Number.POSITIVE_INFINITY;
  const { stack = '' } = new Error('called');
  Error.stackTraceLimit = stackTraceLimit;
  return stack;
}

describe('streams are reset and sessions end outside of reads', () => {
  const calls: { readonly name: string; readonly stack: string }[] = [];
  const restore: (() => void)[] = [];

  const watch = (native: Native, name: string) => {
    const original = native[name];
    assert.ok(original !== undefined);
    native[name] = function (...values) {
      calls.push({ name, stack: wholeStack() });
      return original.apply(this, values);
    };
    restore.push(() => {
      native[name] = original;
    });
  };

  const assertSafe = (name: string) => {
    assert.ok(
      calls.some((one) => one.name === name),
      `${name} was never called`,
    );
    // A socket that the other end has closed reports that in its own tick.
    const safe = /processImmediate|processTimers|socketOnClose/;
    for (const { stack } of calls) assert.match(stack, safe);
  };

  before(async () => {
    const { stream, session } = await findNatives();
    watch(stream, 'rstStream');
    watch(session, 'destroy');
  });
  beforeEach(() => calls.splice(0));
  after(() => {
    for (const back of restore) back();
  });

  it('when a client cancels other streams because one has ended', async () => {
    const server = new GrpcTransport().createServer({ host: '127.0.0.1', port: 0, ...OPTIONS });
    const status = { code: StatusCode.UNAVAILABLE, message: 'not the leader', metadata: {} };
    server.addService({
      streams: {
        '/a.B/c': (stream) => ({
          onMessage: () => stream.end(status),
          onEnd: () => undefined,
        }),
      },
    });
    await server.listen();
    const channel = new GrpcTransport().createChannel(`127.0.0.1:${server.address.port}`, OPTIONS);
    let ended = 0;
    await new Promise<void>((resolve) => {
      const listener: StreamListener = {
        onMessage: () => undefined,
        onEnd: () => {
          ended++;
          for (const stream of streams) stream.cancel();
          if (ended === STREAMS) resolve();
        },
      };
      const streams = Array.from({ length: STREAMS }, () => channel.openStream('/a.B/c', listener));
      for (const stream of streams) stream.send(Buffer.from('x'));
    });
    await new Promise<void>((resolve) => channel.close(0, resolve));
    await server.close(0);
    assertSafe('rstStream');
    assertSafe('destroy');
  });

  it('when a server closes while more streams reach it', async () => {
    const server = new GrpcTransport().createServer({ host: '127.0.0.1', port: 0, ...OPTIONS });
    let closed: Promise<void> | undefined;
    server.addService({
      unary: { '/a.B/warm': (request) => request.reply(request.request) },
      streams: {
        '/a.B/c': (stream) => {
          closed ??= server.close(60_000);
          stream.end(OK);
          return { onMessage: () => undefined, onEnd: () => undefined };
        },
      },
    });
    await server.listen();
    const channel = new GrpcTransport().createChannel(`127.0.0.1:${server.address.port}`, OPTIONS);
    const opened = Array.from({ length: STREAMS }, () => open(channel, '/a.B/c'));
    const codes = new Set<number>();
    for (const { listener } of opened) codes.add((await listener.ended()).code);
    assert.deepEqual([...codes], [StatusCode.OK, StatusCode.UNAVAILABLE]);
    await new Promise<void>((resolve) => channel.close(0, resolve));
    await closed;
    assertSafe('destroy');
  });

  it('when the peer ends the connection with an error', async () => {
    const server = new RawServer();
    const channel = new GrpcTransport().createChannel(
      `127.0.0.1:${await server.listen()}`,
      OPTIONS,
    );
    const lost = call(channel, '/a.B/c', Buffer.from('x'));
    await server.until(() => server.frames.some((frame) => frame.type === FRAME.DATA));
    const calm = Buffer.from([0, 0, 0, 1, 0, 0, 0, 11]);
    server.sockets[0]?.write(rawFrame(FRAME.GOAWAY, 0, 0, calm));
    const { status } = await lost;
    assert.equal(status.code, StatusCode.UNAVAILABLE);
    assert.match(status.message, /GOAWAY with code 11/);
    await new Promise<void>((resolve) => channel.close(0, resolve));
    server.close();
    assertSafe('destroy');
  });
});
