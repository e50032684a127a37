import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createCertificateAuthority } from '../runtime/certificates.js';
import { eventually } from '../testing/eventually.js';
import { bytes, ECHO, open, TEST_LIMITS } from './conformance/harness.test-support.js';
import { TlsConfigurationError } from './grpc/errors.js';
import { GrpcTransport } from './grpc/transport.js';
import { RenewableTls } from './renewable-tls.js';
import { ReplaceableChannel } from './replaceable-channel.js';
import { testPool } from './threads/elastic/pool.test-support.js';
import { ThreadedTransport } from './threads/transport.js';
import { CA, MEMBER, NEEDS_OPENSSL, OpenSsl } from './tls/openssl.test-support.js';
import { type RpcStatus, StatusCode } from './transport.js';

/** A loopback certificate that trusts its own CA. */
function slotOf(name: string) {
  const ca = createCertificateAuthority(name);
  const own = ca.issue({ commonName: name, ipAddresses: ['127.0.0.1'] });
  return {
    trustCertificates: ca.certificatePem,
    certificateChain: own.certificatePem,
    privateKey: own.keyPem,
    mutual: false,
  };
}

test('certificates that a server cannot use are not applied to channels either', async () => {
  const transport = new RenewableTls(new GrpcTransport());
  const tls = slotOf('old');
  const options = { tls, limits: TEST_LIMITS };
  const server = transport.createServer({ host: '127.0.0.1', port: 0, ...options });
  server.addService({ unary: { '/a.B/c': (call) => call.reply(call.request) } });
  await server.listen();
  const channel = transport.createChannel(`127.0.0.1:${server.address.port}`, options);
  const { privateKey } = slotOf('other');
  const next = { default: { ...slotOf('new'), privateKey } };
  assert.throws(() => transport.update({ default: tls }, next), TlsConfigurationError);
  const status = await new Promise<RpcStatus>((resolve) => {
    channel.call('/a.B/c', Buffer.from('x'), {}, resolve);
  });
  assert.equal(status.code, StatusCode.OK, status.message);
  await new Promise<void>((resolve) => channel.close(0, resolve));
  await server.close(0);
});

const transports = {
  'the main thread': () => testPool().transport,
  'a fixed thread': () => new ThreadedTransport({ clientThreads: 1, serverThreads: 0 }),
};
for (const [where, create] of Object.entries(transports)) {
  test(`a revocation ends the retired connections of ${where}`, NEEDS_OPENSSL, async (t) => {
    const ssl = new OpenSsl();
    t.after(() => ssl.remove());
    ssl.issue('root', { by: 'root', extensions: CA });
    ssl.issue('server', { by: 'root', extensions: MEMBER });
    const tls = { trustCertificates: ssl.read('root.pem'), mutual: false };
    const server = new GrpcTransport().createServer({
      ...{ host: '127.0.0.1', port: 0, limits: TEST_LIMITS },
      tls: { ...tls, certificateChain: ssl.read('server.pem'), privateKey: ssl.read('server.key') },
    });
    server.addService(ECHO);
    await server.listen();
    const threaded = create();
    const transport = new RenewableTls(threaded);
    const channel = new ReplaceableChannel(() =>
      transport.createChannel(`127.0.0.1:${server.address.port}`, { tls, limits: TEST_LIMITS }),
    );
    try {
      const streams = [];
      for (let round = 0; round < 3; round++) {
        const { stream, listener } = open(channel, '/test.Echo/stream');
        stream.send(bytes('x'));
        await listener.until(() => listener.messages.length > 0);
        streams.push(listener.statuses);
        channel.retire();
      }
      const revocationLists = ssl.revoke('root', ['server']);
      transport.update({ default: tls }, { default: { ...tls, revocationLists } });
      for (const statuses of streams) {
        const { message } = await eventually('the end of a stream', () => statuses[0]);
        assert.match(message, /revoked/);
      }
    } finally {
      await new Promise<void>((resolve) => channel.close(0, resolve));
      await server.close(0);
      await threaded.close();
    }
  });
}
