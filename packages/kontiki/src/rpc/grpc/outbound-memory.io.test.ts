import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, constants } from 'node:http2';
import { describe, it } from 'node:test';
import type { LogLevel } from '../../common/logger.js';
import { ManualRuntime } from '../../common/manual-runtime.test-support.js';
import { call, TEST_LIMITS } from '../conformance/harness.test-support.js';
import { type ServerCall, StatusCode } from '../transport.js';
import { type ConnectionOutput, OutboundMemory, type OutboundStream } from './outbound-memory.js';
import { GrpcTransport } from './transport.js';

const HOST = '127.0.0.1';
const READ = '/test.Store/read';

/** A stream that has sent `bufferedBytes`, and whose peer reads nothing. */
class Stream implements OutboundStream {
  bufferedBytes = 0;
  readonly #connection: ConnectionOutput;

  constructor(connection: ConnectionOutput) {
    this.#connection = connection;
    connection.streams.add(this);
  }

  send(byteCount: number): void {
    this.bufferedBytes += byteCount;
    this.#connection.change(byteCount);
  }

  refuse(): void {
    const byteCount = this.bufferedBytes;
    this.bufferedBytes = 0;
    this.#connection.change(-byteCount);
  }
}

describe('memory for unread replies', () => {
  it('is reclaimed from the largest replies of the connection that holds the most', () => {
    const lines: string[] = [];
    const logger = {
      isEnabled: () => true,
      log: (level: LogLevel, text: string) => void lines.push(`${level}: ${text}`),
    };
    const memory = new OutboundMemory(1_000, new ManualRuntime().runtime.clock, logger);
    const [greedy, modest] = [memory.connect('10.0.0.1:5'), memory.connect('10.0.0.2:5')];
    const [a, b, c] = [new Stream(greedy), new Stream(greedy), new Stream(greedy)];
    const other = new Stream(modest);
    a.send(200);
    b.send(250);
    c.send(150);
    other.send(400);
    assert.deepEqual(lines, []);
    other.send(10);
    const left = [a, b, c, other].map(({ bufferedBytes }) => bufferedBytes);
    assert.deepEqual(left, [200, 0, 150, 410]);
    assert.equal(memory.heldBytes, 760);
    assert.match(lines.join(), /^warn: reply to 10\.0\.0\.1:5 dropped/);
  });

  it('is unlimited for a single stream', () => {
    const logger = { isEnabled: () => false, log: () => undefined };
    const memory = new OutboundMemory(1_000, new ManualRuntime().runtime.clock, logger);
    const [a, b] = [memory.connect('a'), memory.connect('b')].map((one) => new Stream(one));
    a?.send(5_000);
    assert.equal(a?.bufferedBytes, 5_000);
    b?.send(1);
    assert.deepEqual([a?.bufferedBytes, b?.bufferedBytes], [0, 1]);
  });

  it('is bounded for a peer that sends requests on many streams', async () => {
    const transport = new GrpcTransport();
    const common = { tls: undefined, limits: TEST_LIMITS };
    const server = transport.createServer({
      ...{ host: HOST, port: 0, ...common },
      inboundMemoryBytes: 500_000, // and twice as much for replies
    });
    const reply = new Uint8Array(99_995);
    server.addService({ unary: { [READ]: (request: ServerCall) => request.reply(reply) } });
    await server.listen();
    const target = `${HOST}:${server.address.port}`;
    const session = connect(`http://${target}`, { settings: { initialWindowSize: 0 } });
    await once(session, 'remoteSettings');
    const headers = { ':method': 'POST', ':path': READ, 'content-type': 'application/grpc' };
    const requests = Array.from({ length: 30 }, () => {
      const request = session.request(headers).on('error', () => undefined);
      request.end(new Uint8Array(5));
      return request;
    });
    const refused = () => requests.filter(({ closed }) => closed);
    while (refused().length < 20) await new Promise((resolve) => setTimeout(resolve, 5));
    const codes = refused().map(({ rstCode }) => rstCode);
    assert.deepEqual([...new Set(codes)], [constants.NGHTTP2_ENHANCE_YOUR_CALM]);
    const channel = transport.createChannel(target, common);
    assert.equal((await call(channel, READ, new Uint8Array(1))).status.code, StatusCode.OK);
    session.destroy();
    channel.close(0);
    await server.close(0);
  });
});
