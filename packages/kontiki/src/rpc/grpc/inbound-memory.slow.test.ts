import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type IncomingHttpHeaders } from 'node:http2';
import { getDefaultHighWaterMark } from 'node:stream';
import { describe, it } from 'node:test';
import { type Logger, NULL_LOGGER } from '../../common/logger.js';
import { ManualRuntime } from '../../common/manual-runtime.test-support.js';
import { call, ECHO, TEST_LIMITS } from '../conformance/harness.test-support.js';
import { clearUsage, newUsage, type PortUsage, setUsage, Usage } from '../port-usage.js';
import { ThreadedTransport } from '../threads/transport.js';
import {
  type RpcChannel,
  type RpcServer,
  type RpcStatus,
  type ServerStream,
  StatusCode,
  type StreamListener,
} from '../transport.js';
import { InboundMemory, type InboundStream, type StreamMemory } from './inbound-memory.js';
import { destroyOutsideReads } from './node-http2.test-support.js';

/** A stream that records its events. */
class Stream implements InboundStream {
  receivedBytes = 0;
  heard = '';

  onCapacity(): void {
    this.heard += 'capacity';
  }

  onRefused(status: RpcStatus): void {
    assert.equal(status.code, StatusCode.RESOURCE_EXHAUSTED);
    this.heard += 'refused';
  }
}

/** Of 800 bytes a connection has 400; large messages get half of either. */
class Fixture {
  readonly manual = new ManualRuntime();
  readonly lines: string[] = [];
  readonly #logger: Logger = {
    isEnabled: () => true,
    log: (level, text) => this.lines.push(`${level}: ${text}`),
  };
  readonly memory = new InboundMemory(800, this.manual.runtime, this.#logger);

  streams(count: number): { stream: Stream; memory: StreamMemory }[] {
    const connection = this.memory.connect('10.0.0.1:5');
    return Array.from({ length: count }, () => {
      const stream = new Stream();
      return { stream, memory: connection.open(stream) };
    });
  }
}

type Opened = { stream: Stream; memory: StreamMemory };
const heard = (...all: readonly Opened[]) => all.map(({ stream }) => stream.heard);

describe('memory for incoming messages', () => {
  it("lets a thread exceed its share only within the port's limit", () => {
    const { runtime } = new ManualRuntime();
    const threadOf = (usage: PortUsage) => {
      const memory = new InboundMemory(2_048, runtime, NULL_LOGGER, { usage, limitBytes: 8_192 });
      return (bytes: number): number => {
        memory.connect('10.0.0.1:5').open(new Stream()).hold(bytes, 0);
        return memory.heldBytes;
      };
    };
    const usage = newUsage();
    const [first, second] = [threadOf(usage), threadOf(newUsage(usage))];
    assert.deepEqual([first(4_096), first(4_096), second(2_048)], [4_096, 8_192, 2_048]);
    assert.equal(second(1_024), 1_024);
    clearUsage(usage);
    assert.equal(second(4_096), 5_120);
  });

  it('makes large messages wait in order', () => {
    const f = new Fixture();
    const [a, b, c] = f.streams(3) as [Opened, Opened, Opened];
    assert.equal(a.memory.reserve(150), true);
    assert.equal(a.memory.reserve(150), true, 'it has its buffer');
    assert.equal(b.memory.reserve(100), false);
    assert.equal(c.memory.reserve(10), false, 'nobody overtakes');
    const [other] = f.streams(1) as [Opened];
    assert.equal(other.memory.reserve(200), true, 'other connections have capacity');
    a.memory.release();
    assert.deepEqual(heard(b, c), ['capacity', 'capacity']);
    assert.equal(b.memory.reserve(100), true);
    for (const one of [a, b, c, other]) one.memory.end();
    assert.equal(f.memory.heldBytes, 0);
  });

  it('always admits one message, however long', () => {
    const f = new Fixture();
    const [a, b] = f.streams(2) as [Opened, Opened];
    assert.equal(a.memory.reserve(5_000), true);
    assert.equal(b.memory.reserve(1), false);
    b.memory.end();
    a.memory.end();
    assert.equal(f.memory.heldBytes, 0);
  });

  it('admits the next stream when a stream ends', () => {
    const f = new Fixture();
    const [a, b, c] = f.streams(3) as [Opened, Opened, Opened];
    a.memory.reserve(150);
    b.memory.reserve(100);
    c.memory.reserve(50);
    b.memory.end();
    assert.deepEqual(heard(b, c), ['', 'capacity']);
  });

  it('refuses and logs what a connection holds beyond its share', () => {
    const f = new Fixture();
    const [a, b] = f.streams(2) as [Opened, Opened];
    a.memory.hold(300, 50);
    b.memory.hold(50, 0);
    assert.deepEqual(heard(a, b), ['', '']);
    b.memory.hold(50, 1);
    assert.deepEqual(heard(a, b), ['', 'refused']);
    assert.equal(f.memory.heldBytes, 350);
    assert.match(f.lines.join(), /^warn: message from 10\.0\.0\.1:5 refused: .*limit of the conn/);
  });

  it('refuses the newest stream of the connection that holds most when the server is full', () => {
    const f = new Fixture();
    const [a, b] = f.streams(2) as [Opened, Opened];
    a.memory.hold(200, 0);
    b.memory.hold(199, 0);
    const [c] = f.streams(1) as [Opened];
    c.memory.hold(300, 0);
    const [d] = f.streams(1) as [Opened];
    d.memory.hold(120, 0);
    assert.deepEqual(heard(a, b, c, d), ['', 'refused', '', '']);
    assert.equal(f.memory.heldBytes, 620);
  });

  it('makes others wait while delivered messages are still held', () => {
    const f = new Fixture();
    const [a, b] = f.streams(2) as [Opened, Opened];
    assert.equal(a.memory.reserve(150), true);
    a.memory.release();
    a.memory.hold(0, 150);
    assert.equal(b.memory.reserve(100), false);
    a.memory.hold(0, 100);
    assert.deepEqual(heard(a, b), ['', 'capacity']);
  });

  it('ends no stalled message if another thread has freed the memory that others wait for', () => {
    const manual = new ManualRuntime();
    const usage = newUsage();
    const other = newUsage(usage);
    const port = { usage, limitBytes: 16_384 };
    const memory = new InboundMemory(4_096, manual.runtime, NULL_LOGGER, port);
    const streams = [new Stream(), new Stream()];
    setUsage(other, Usage.LARGE_KIB, 6);
    const reserved = streams.map((one) => memory.connect('10.0.0.1:5').open(one).reserve(2_048));
    assert.deepEqual(reserved, [true, false]);
    clearUsage(other);
    manual.advanceTo(10_000);
    assert.equal(streams.map((one) => one.heard).join(), ',capacity');
  });

  it('ends a stalled large message while others wait', () => {
    const f = new Fixture();
    const [slow, idle, next] = f.streams(3) as [Opened, Opened, Opened];
    slow.memory.reserve(100);
    idle.memory.reserve(100);
    f.manual.advanceTo(100_000);
    assert.deepEqual(heard(slow, idle), ['', ''], 'nobody waits');
    next.memory.reserve(100);
    slow.stream.receivedBytes = 1;
    f.manual.advanceTo(110_000);
    assert.deepEqual(heard(slow, idle, next), ['', 'refused', 'capacity']);
    assert.equal(f.manual.timers.length, 0);
  });
});

const LIMIT = 16_000_000;
const OPTIONS = { host: '127.0.0.1', port: 0, tls: undefined, limits: TEST_LIMITS };
const LENGTH = 983_040;

/** A frame header and the first `byteCount` bytes of its message. */
function beginning(length: number, byteCount: number): Buffer {
  const bytes = Buffer.alloc(5 + byteCount);
  bytes.writeUInt32BE(length, 1);
  return bytes;
}

function deaf(stream: ServerStream): StreamListener {
  stream.pause();
  return { onMessage: () => undefined, onEnd: () => undefined };
}

/** Opens streams that each send `bytes` and no end. Returns how many were refused. */
async function flood(port: number, path: string, bytes: Uint8Array): Promise<number> {
  const session = connect(`http://127.0.0.1:${port}`);
  destroyOutsideReads(session);
  session.on('error', () => undefined);
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' };
  let refused = 0;
  for (let i = 0; i < 300; i++) {
    const stream = session.request(headers, { endStream: false });
    stream.on('error', () => undefined);
    stream.on('response', (trailers: IncomingHttpHeaders) => {
      if (trailers['grpc-status'] === String(StatusCode.RESOURCE_EXHAUSTED)) refused++;
    });
    stream.resume();
    await new Promise<unknown>((resolve) => {
      stream.once('close', resolve);
      stream.write(bytes, resolve);
    });
  }
  for (let i = 0; i < 3; i++) await new Promise((resolve) => session.ping(resolve));
  session.destroy();
  await once(session, 'close');
  return refused;
}

for (const serverThreads of [0, 1]) {
  describe(`a server with ${serverThreads} threads for its connections`, () => {
    async function serve(body: (server: RpcServer, channel: RpcChannel) => Promise<void>) {
      const transport = new ThreadedTransport({ clientThreads: 0, serverThreads });
      const server = transport.createServer({ ...OPTIONS, inboundMemoryBytes: LIMIT });
      server.addService(ECHO);
      server.addService({ streams: { '/test.Deaf/stream': deaf } });
      await server.listen();
      const channel = transport.createChannel(`127.0.0.1:${server.address.port}`, OPTIONS);
      try {
        await body(server, channel);
      } finally {
        channel.close(0);
        await server.close(0);
        await transport.close();
      }
    }

    for (const [what, path, bytes] of [
      ['beginnings of large messages', '/test.Echo/stream', beginning(LENGTH, LENGTH / 16 - 1)],
      ['calls that were not half-closed', '/test.Echo/unary', beginning(60_000, 60_000)],
      ['what nobody reads', '/test.Deaf/stream', beginning(LENGTH, 60_000)],
    ] as const) {
      it(`bounds the memory for ${what}`, () =>
        serve(async ({ address }, channel) => {
          const refused = await flood(address.port, path, bytes);
          // Half of the limit is for 130 of them.
          assert.ok(refused >= 160 && refused <= 185, `${refused} refused`);
          const { status } = await call(channel, '/test.Echo/unary', Buffer.alloc(LENGTH));
          assert.equal(status.code, StatusCode.OK, 'others are served');
        }));
    }

    it('accepts more large messages than fit in memory, one after the other', () =>
      serve(async (_server, channel) => {
        const request = Buffer.alloc(LENGTH, 7);
        // Four fit. Each of the others holds a sixteenth of its message, Node's buffer for a stream
        // (64 KiB since Node 22) and a window: together within the connection's other half.
        const length = getDefaultHighWaterMark(false) > 16_384 ? 20 : 30;
        const all = Array.from({ length }, () => call(channel, '/test.Echo/unary', request));
        for (const { status, reply } of await Promise.all(all)) {
          assert.equal(status.code, StatusCode.OK, status.message);
          assert.ok(reply !== undefined && request.equals(reply));
        }
      }));
  });
}
