import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { connect, constants } from 'node:http2';
import { createServer } from 'node:net';
import { after, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { loanOf } from '../../common/loans.js';
import type { LogLevel } from '../../common/logger.js';
import { createCertificateAuthority } from '../../runtime/certificates.js';
import { CollectionPacer } from '../../runtime/collection-pacer.js';
import { nodeRuntime } from '../../runtime/node-runtime.js';
import { findFreePorts } from '../../testing/process/free-ports.js';
import {
  bytes,
  call,
  capture,
  ECHO,
  open,
  TEST_LIMITS,
} from '../conformance/harness.test-support.js';
import { GrpcTransport } from '../grpc/transport.js';
import { ListenError } from '../listen-error.js';
import { MessagePool } from '../message-pool.js';
import { type CallOptions, type ServerStream, StatusCode, type TlsOptions } from '../transport.js';
import { ThreadChannel } from './channel.js';
import { ThreadServer } from './server.js';
import { mortalTransport } from './threads.test-support.js';
import { ThreadedTransport } from './transport.js';

const HOST = '127.0.0.1';
const UNARY = '/test.Echo/unary';
const limits = TEST_LIMITS;

function slot(ca: ReturnType<typeof createCertificateAuthority>): TlsOptions {
  const { certificatePem, keyPem } = ca.issue({ commonName: 'n', ipAddresses: [HOST] });
  return {
    trustCertificates: ca.certificatePem,
    certificateChain: certificatePem,
    privateKey: keyPem,
    mutual: true,
  };
}

describe('event-loop threads', () => {
  const lines: { level: LogLevel; message: string }[] = [];
  const logger = {
    isEnabled: () => true,
    log: (level: LogLevel, message: string) => void lines.push({ level, message }),
  };
  const { transport, threads } = mortalTransport({ clientThreads: 2, serverThreads: 2, logger });
  after(() => transport.close());

  it('start when they are first needed, and share the channels', async () => {
    const server = transport.createServer({ host: HOST, port: 0, tls: undefined, limits });
    server.addService(ECHO);
    assert.equal(threads.size, 0);
    await server.listen();
    const target = `${HOST}:${server.address.port}`;
    const options = { tls: undefined, limits };
    const channels = [1, 2, 3].map(() => transport.createChannel(target, options));
    const clients = () => [...threads.keys()].filter((name) => name.startsWith('rpc-client'));
    assert.deepEqual(clients(), []);
    for (const channel of channels) {
      assert.equal((await call(channel, UNARY, bytes('x'))).status.code, StatusCode.OK);
    }
    assert.deepEqual(clients(), ['rpc-client-0', 'rpc-client-1']);
    for (const channel of channels) channel.close(0);
    await server.close(0);
  });

  it('lend large replies only to a stream that has a pool', async () => {
    const server = transport.createServer({ host: HOST, port: 0, tls: undefined, limits });
    server.addService(ECHO);
    await server.listen();
    const options = { tls: undefined, limits };
    const channel = transport.createChannel(`${HOST}:${server.address.port}`, options);
    const message = new Uint8Array(200_000).fill(7);
    const echo = (ofStream: CallOptions) =>
      new Promise<Uint8Array>((onMessage, onEnd) => {
        channel.openStream('/test.Echo/stream', { onMessage, onEnd }, ofStream).send(message);
      });
    try {
      const replies = [await echo({}), await echo({ pool: new MessagePool(nodeRuntime().timers) })];
      assert.deepEqual(
        replies.map((reply) => [Buffer.compare(reply, message), loanOf(reply) !== undefined]),
        [
          [0, false],
          [0, true],
        ],
      );
    } finally {
      channel.close(0);
      await server.close(0);
    }
  });

  it('send large payloads unchanged while their memory is reused', async () => {
    const server = transport.createServer({ host: HOST, port: 0, tls: undefined, limits });
    server.addService(ECHO);
    await server.listen();
    const target = `${HOST}:${server.address.port}`;
    const peers = [1, 2].map(() => {
      const channel = transport.createChannel(target, { tls: undefined, limits });
      return { channel, ...open(channel, '/test.Echo/stream') };
    });
    const payloads = Array.from({ length: 12 }, (_, i) => new Uint8Array(200_000).fill(i + 1));
    // The second peer is a few payloads behind, as a slow follower is.
    for (let i = 0; i < payloads.length; i++) {
      const sent = [payloads[i], payloads[i - 3]];
      for (const [place, { stream }] of peers.entries()) {
        const payload = sent[place];
        if (payload !== undefined) stream.send([bytes('head'), payload]);
      }
      for (const [place, { listener }] of peers.entries()) {
        const payload = sent[place];
        if (payload === undefined) continue;
        await listener.until(() => listener.messages.length > i - 3 * place);
        const echo = listener.messages.at(-1)?.subarray(4);
        assert.ok(echo !== undefined && Buffer.compare(echo, payload) === 0, `${place}: ${i}`);
      }
    }
    for (const { channel } of peers) channel.close(0);
    await server.close(0);
  });

  for (const where of ['threads', 'the main thread']) {
    it(`pace the collections for the large messages that a server reads on ${where}`, async (t) => {
      const { mock } = t.mock.method(CollectionPacer.prototype, 'count');
      const plain = new GrpcTransport();
      const options = { host: HOST, port: 0, tls: undefined, limits };
      const server = (where === 'threads' ? transport : plain).createServer(options);
      const { path, service, listener } = capture();
      server.addService(service);
      await server.listen();
      const channel = plain.createChannel(`${HOST}:${server.address.port}`, options);
      const { stream } = open(channel, path);
      for (const length of [1_000, 200_000]) stream.send(new Uint8Array(length));
      await listener.until(() => listener.messages.length === 2);
      channel.close(0);
      await server.close(0);
      assert.deepEqual(
        mock.calls.flatMap((one) => one.arguments),
        [200_000],
      );
    });
  }

  it('accept new certificates at both ends', async () => {
    const old = slot(createCertificateAuthority('old'));
    const next = slot(createCertificateAuthority('next'));
    const server = transport.createServer({ host: HOST, port: 0, tls: old, limits });
    server.addService(ECHO);
    await server.listen();
    const target = `${HOST}:${server.address.port}`;
    const status = async (channel: ReturnType<typeof transport.createChannel>) =>
      (await call(channel, UNARY, bytes('x'))).status.code;
    const [first, second] = [old, old].map((tls) =>
      transport.createChannel(target, { tls, limits }),
    );
    assert.ok(first instanceof ThreadChannel && second instanceof ThreadChannel);
    assert.equal(await status(first), StatusCode.OK);
    assert.ok(server instanceof ThreadServer);
    server.updateTls(next);
    assert.equal(await status(first), StatusCode.OK, 'an open connection stays');
    assert.equal(await status(second), StatusCode.UNAVAILABLE);
    second.updateTls(next);
    second.resetBackoff();
    assert.equal(await status(second), StatusCode.OK);
    first.close(0);
    second.close(0);
    await server.close(0);
    const warning = lines.find(({ message }) => message.includes('TLS handshake failed'));
    assert.equal(warning?.level, 'warn', 'the log of a thread is written here');
  });

  it('hand over pending socket input before a late timer fires', async () => {
    const { path, service, listener } = capture();
    const server = transport.createServer({ host: HOST, port: 0, tls: undefined, limits });
    server.addService(service);
    await server.listen();
    const target = `${HOST}:${server.address.port}`;
    const channel = new GrpcTransport().createChannel(target, { tls: undefined, limits });
    const { stream } = open(channel, path);
    stream.send(bytes('first'));
    await listener.until(() => listener.messages.length === 1);
    stream.send(bytes('second'));
    while (stream.bufferedBytes > 0) await new Promise((resolve) => setImmediate(resolve));
    // The second message is at the socket of the thread now.
    await new Promise<void>((resolve) => transport.afterInput(resolve));
    assert.equal(listener.messages.length, 2);
    channel.close(0);
    await server.close(0);
    const idle = new ThreadedTransport({ clientThreads: 1, serverThreads: 1 });
    await new Promise<void>((resolve) => idle.afterInput(resolve));
  });

  it('notify a server that has stopped reading of every stream end', async () => {
    const { path, service, listener, stream } = capture();
    const server = transport.createServer({ host: HOST, port: 0, tls: undefined, limits });
    server.addService(service);
    await server.listen();
    const session = connect(`http://${HOST}:${server.address.port}`);
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' };
    const request = session.request(headers).on('error', () => undefined);
    const paused = await stream;
    listener.onEvent = () => paused.pause();
    request.write(new Uint8Array(10)); // two empty messages: the second one is held back
    await listener.until(() => listener.messages.length === 1);
    request.close(constants.NGHTTP2_INTERNAL_ERROR);
    assert.equal((await listener.ended()).code, StatusCode.INTERNAL);
    assert.equal(listener.messages.length, 1);
    session.destroy();
    await server.close(0);
  });

  it('refuse a port that is in use', async () => {
    const other = createServer().listen(0, HOST);
    await once(other, 'listening');
    const { port } = other.address() as { port: number };
    const server = transport.createServer({ host: HOST, port, tls: undefined, limits });
    await assert.rejects(server.listen(), ListenError);
    await server.close(0);
    other.close();
  });

  it('stop listening when their server closes before all of them do', async () => {
    const [port = 0] = await findFreePorts(1);
    const server = transport.createServer({ host: HOST, port, tls: undefined, limits });
    const listening = server.listen();
    await server.close(0);
    await listening;
    const next = createServer().listen(port, HOST);
    await once(next, 'listening');
    next.close();
  });

  it('let the process exit when channels and servers are closed', async () => {
    const script = fileURLToPath(new URL('./exit.test-support.js', import.meta.url));
    const child = fork(script, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    const codes: unknown[] = [];
    child.on('message', (code) => {
      codes.push(code);
      child.disconnect();
    });
    assert.deepEqual(await once(child, 'exit'), [0, null]);
    assert.deepEqual(codes, [StatusCode.OK]);
  });

  it('are not used for groups of size 0', async () => {
    const inline = new ThreadedTransport({ clientThreads: 0, serverThreads: 0 });
    const server = inline.createServer({ host: HOST, port: 0, tls: undefined, limits });
    assert.ok(!(server instanceof ThreadServer));
    const channel = inline.createChannel(`${HOST}:1`, { tls: undefined, limits });
    assert.ok(!(channel instanceof ThreadChannel));
    await inline.close();
  });
});

describe('a stream of a lending method', () => {
  for (const serverThreads of [0, 1]) {
    it(`lends from the start, until it is told not to: ${serverThreads} threads`, async () => {
      const transport = new ThreadedTransport({ clientThreads: 0, serverThreads });
      const options = { tls: undefined, limits };
      const lendingPaths = ['/test.Loans/lending'];
      const server = transport.createServer({ ...options, host: HOST, port: 0, lendingPaths });
      const tellLoans =
        (...change: [isLending?: boolean]) =>
        (stream: ServerStream) => ({
          onMessage(message: Uint8Array) {
            stream.lendMessages?.(...change);
            stream.send(Uint8Array.of(Number(loanOf(message) !== undefined)));
          },
          onHalfClose() {},
          onEnd() {},
        });
      const streams = { '/test.Loans/lending': tellLoans(false), '/test.Loans/other': tellLoans() };
      server.addService({ streams });
      await server.listen();
      const channel = transport.createChannel(`${HOST}:${server.address.port}`, options);
      const loansOf = (path: string) =>
        new Promise((resolve, reject) => {
          const loans: unknown[] = [];
          const send = () => stream.send(new Uint8Array(200_000));
          const stream = channel.openStream(path, {
            onMessage: (reply) => (loans.push(reply[0]) < 2 ? void send() : resolve(loans)),
            onEnd: reject,
          });
          send();
        });
      try {
        assert.deepEqual(await loansOf('/test.Loans/lending'), [1, 0]);
        assert.deepEqual(await loansOf('/test.Loans/other'), [0, 1]);
      } finally {
        channel.close(0);
        await server.close(0);
        await transport.close();
      }
    });
  }
});
