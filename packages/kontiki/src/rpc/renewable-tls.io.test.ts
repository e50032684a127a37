import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createCertificateAuthority } from '../runtime/certificates.js';
import { TEST_LIMITS } from './conformance/harness.test-support.js';
import { TlsConfigurationError } from './grpc/errors.js';
import { GrpcTransport } from './grpc/transport.js';
import { RenewableTls } from './renewable-tls.js';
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
