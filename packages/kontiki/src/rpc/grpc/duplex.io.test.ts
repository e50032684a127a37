import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createDeferred } from '../../runtime/deferred.js';
import { TEST_LIMITS, withServer } from '../conformance/harness.test-support.js';
import type { ServerStream, StreamListener } from '../transport.js';
import { startRelay } from './relay.test-support.js';
import { GrpcTransport } from './transport.js';

/** More than the buffers of two sockets hold. */
const LARGE_BYTES = 12 << 20;
const LIMITS = {
  ...TEST_LIMITS,
  maxInboundMessageBytes: 2 * LARGE_BYTES,
  maxOutboundMessageBytes: 2 * LARGE_BYTES,
  flowControlWindowBytes: 2 * LARGE_BYTES,
  sendBufferBytes: 2 * LARGE_BYTES,
};

/** Resolves with the length of the first message. */
function receiver(): StreamListener & { readonly received: Promise<number> } {
  const { promise, resolve } = createDeferred<number>();
  return {
    received: promise,
    onMessage: (message) => resolve(message.length),
    onEnd: () => resolve(0),
  };
}

test('both ends of a connection may send large messages at the same time', async () => {
  const atServer = receiver();
  const path = '/test.Duplex/both';
  const respond = (stream: ServerStream) => {
    stream.send(new Uint8Array(LARGE_BYTES));
    return atServer;
  };
  const harness = { name: 'gRPC', transport: new GrpcTransport(), host: '127.0.0.1' };
  const exchange = async ({ channel }: Parameters<Parameters<typeof withServer>[2]>[0]) => {
    const atClient = receiver();
    channel.openStream(path, atClient).send(new Uint8Array(LARGE_BYTES));
    const both = await Promise.all([atServer.received, atClient.received]);
    assert.deepEqual(both, [LARGE_BYTES, LARGE_BYTES]);
  };
  await withServer(harness, { streams: { [path]: respond } }, exchange, LIMITS);
});

test('a client that hangs in the middle of a message has its socket closed', async () => {
  const transport = new GrpcTransport();
  const limits = { ...LIMITS, keepaliveTimeMs: 100, keepaliveTimeoutMs: 100 };
  const server = transport.createServer({ host: '127.0.0.1', port: 0, tls: undefined, limits });
  const path = '/test.Duplex/flood';
  const flood = (stream: ServerStream) => {
    stream.send(new Uint8Array(LARGE_BYTES));
    return receiver();
  };
  server.addService({ streams: { [path]: flood } });
  await server.listen();
  const relay = await startRelay(server.address.port);
  // Its windows are large, as those of Ratis can be.
  const client = connect(`http://127.0.0.1:${relay.port}`, {
    settings: { initialWindowSize: LARGE_BYTES },
  });
  client.on('error', () => undefined);
  client.once('connect', () => client.setLocalWindowSize(LARGE_BYTES));
  await once(client, 'remoteSettings');
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' };
  const stream = client.request({ ...headers, te: 'trailers' });
  stream.on('error', () => undefined);
  await once(stream, 'response');
  relay.freeze();
  await sleep(1_000);
  const closed = server.close(60_000).then(() => 'closed');
  assert.equal(await Promise.race([closed, sleep(5_000, 'open')]), 'closed');
  client.destroy();
  relay.close();
});

test('a host need not be valid in a URL', async (t) => {
  const atServer = receiver();
  const path = '/test.Duplex/one';
  const transport = new GrpcTransport();
  const options = { tls: undefined, limits: LIMITS };
  const server = transport.createServer({ ...options, host: '::1', port: 0 });
  server.addService({ streams: { [path]: () => atServer } });
  try {
    await server.listen();
  } catch {
    t.skip('this machine has no IPv6');
    return;
  }
  // As link-local addresses are written.
  const channel = transport.createChannel(`[::1%lo]:${server.address.port}`, options);
  channel.openStream(path, receiver()).send(new Uint8Array(1));
  assert.equal(await atServer.received, 1);
  channel.close(0);
  await server.close(0);
});
