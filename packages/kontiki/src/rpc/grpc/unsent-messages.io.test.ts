import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, constants, createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { describe, it } from 'node:test';
import { call, ECHO, open, TEST_LIMITS, withServer } from '../conformance/harness.test-support.js';
import { type ServiceDefinition, StatusCode } from '../transport.js';
import { GrpcTransport } from './transport.js';

const MEBIBYTE = 1 << 20;
const LARGE = { maxOutboundMessageBytes: 8 * MEBIBYTE, maxInboundMessageBytes: 8 * MEBIBYTE };
const transport = new GrpcTransport();
const HARNESS = { name: 'grpc', transport, host: '127.0.0.1' };

/** Never reads from its stream. */
const DEAF: ServiceDefinition = {
  unary: { ...ECHO.unary },
  streams: {
    '/test.Echo/deaf': (stream) => {
      stream.pause();
      return { onMessage: () => undefined, onHalfClose: () => undefined, onEnd: () => undefined };
    },
  },
};

describe('a connection keeps working', () => {
  it('after many unsent messages were cancelled', () =>
    withServer(
      HARNESS,
      DEAF,
      async ({ channel }) => {
        const message = new Uint8Array(4 * MEBIBYTE);
        await call(channel, '/test.Echo/unary', new Uint8Array(1));
        // Node 20 counts them forever, and would refuse all streams beyond 64 MB.
        for (let i = 0; i < 30; i++) {
          const { stream, listener } = open(channel, '/test.Echo/deaf');
          stream.send(message);
          await new Promise((resolve) => setTimeout(resolve, 2));
          stream.cancel();
          await listener.ended();
        }
        const { status } = await call(channel, '/test.Echo/unary', new Uint8Array(1));
        assert.equal(status.code, StatusCode.OK, status.message);
      },
      LARGE,
    ));

  it('when a server replies before it has received everything', async () => {
    const server = createServer();
    server.on('stream', (stream) => {
      stream.on('error', () => undefined);
      const headers = { ':status': 200, 'content-type': 'application/grpc', 'grpc-status': '5' };
      stream.respond(headers, { endStream: true });
    });
    const sessions: import('node:http2').ServerHttp2Session[] = [];
    server.on('session', (session) => sessions.push(session));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const options = { tls: undefined, limits: { ...TEST_LIMITS, ...LARGE } };
    const channel = transport.createChannel(`127.0.0.1:${port}`, options);
    for (let i = 0; i < 3; i++) {
      const { status } = await call(channel, '/a/b', new Uint8Array(4 * MEBIBYTE));
      assert.equal(status.code, StatusCode.NOT_FOUND);
    }
    const startMs = performance.now();
    await new Promise<void>((resolve) => channel.close(20_000, resolve));
    assert.ok(performance.now() - startMs < 10_000, 'no stream stays open until the time is over');
    for (const session of sessions) session.destroy();
    server.close();
  });
});

describe('an unread reply', () => {
  it('is kept until the deadline of its caller', () =>
    withServer(HARNESS, ECHO, async ({ server }) => {
      const { port } = server.address;
      const session = connect(`http://127.0.0.1:${port}`, { settings: { initialWindowSize: 0 } });
      await once(session, 'remoteSettings');
      const request = session.request({
        ...{ ':method': 'POST', ':path': '/test.Echo/unary' },
        ...{ 'content-type': 'application/grpc', 'grpc-timeout': '300m' },
      });
      request.end(Uint8Array.of(0, 0, 0, 0, 1, 7));
      await once(request, 'response');
      await once(request, 'close');
      assert.equal(request.rstCode, constants.NGHTTP2_CANCEL);
      session.destroy();
    }));
});
