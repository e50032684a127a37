import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { after, describe, it, type TestContext } from 'node:test';
import { TEST_LIMITS } from '../conformance/harness.test-support.js';
import { GrpcTransport } from '../grpc/transport.js';
import { ThreadedTransport } from '../threads/index.js';
import type { RpcTransport } from '../transport.js';
import { CA, MEMBER, NEEDS_OPENSSL, OpenSsl } from './openssl.test-support.js';

describe('peers with certificates from OpenSSL', NEEDS_OPENSSL, () => {
  const ssl = new OpenSsl();
  after(() => ssl.remove());
  const CLIENTS_ONLY = `${CA}\nextendedKeyUsage=clientAuth`;
  ssl.issue('root', { by: 'root', extensions: CA });
  ssl.issue('elsewhere', { by: 'elsewhere', extensions: CA });
  ssl.issue('server', { by: 'root', extensions: MEMBER });
  ssl.issue('members', { by: 'root', extensions: CA });
  ssl.issue('member', { by: 'members', extensions: MEMBER });
  ssl.issue('apps', { by: 'root', extensions: CLIENTS_ONLY });
  ssl.issue('app', { by: 'apps', extensions: 'subjectAltName=DNS:app' });
  const likeApps = { extensions: CA, subject: 'apps' };
  ssl.issue('lookalike', { ...likeApps, by: 'elsewhere', days: -1 });
  ssl.issue('lookalike-valid', { ...likeApps, by: 'elsewhere' });
  ssl.issue('apps-expired', { ...likeApps, by: 'root', keyOf: 'apps', days: -1 });
  ssl.issue('apps-unlimited', { ...likeApps, by: 'root', keyOf: 'apps' });
  ssl.issue('any', { by: 'root', extensions: 'extendedKeyUsage=clientAuth,anyExtendedKeyUsage' });
  ssl.issue('unlimited', { by: 'root', extensions: 'subjectAltName=DNS:unlimited' });
  ssl.issue('client', { by: 'root', extensions: 'extendedKeyUsage=clientAuth' });
  ssl.issue('team', { by: 'apps', extensions: CA });
  ssl.issue('deep', { by: 'team', extensions: MEMBER });
  ssl.issue('root-crossed', { by: 'elsewhere', extensions: CA, subject: 'root', keyOf: 'root' });

  const pems = (names: string) => ssl.read(...names.split(' ').map((name) => `${name}.pem`));
  const tlsOf = (trusted: string) => ({
    trustCertificates: pems(trusted),
    certificateChain: pems('server'),
    privateKey: ssl.read('server.key'),
    mutual: true,
  });

  async function serve(t: TestContext, transport: RpcTransport, trusted: string) {
    const options = { host: '127.0.0.1', port: 0, tls: tlsOf(trusted), limits: TEST_LIMITS };
    const server = transport.createServer(options);
    server.addService({
      unary: { '/a.B/c': (call) => call.reply(Buffer.of(Number(call.peer.hasServerCertificate))) },
    });
    await server.listen();
    t.after(() => server.close(0));
    /** Node's own client, which sends the certificates in just this order. */
    const connect = (chain: string) => {
      const key = ssl.read(`${chain.split(' ')[0]}.key`);
      const tls = { ca: pems('root'), cert: pems(chain), key };
      const session = connectHttp2(`https://127.0.0.1:${server.address.port}`, tls);
      session.on('error', () => undefined); // the tests wait for its close
      const closed = new Promise((resolve) => session.once('close', resolve));
      const isServer = async () => {
        const headers = {
          ':method': 'POST',
          ':path': '/a.B/c',
          'content-type': 'application/grpc',
        };
        const [reply] = await Promise.race([
          once(session.request(headers).end(Buffer.alloc(5)), 'data'),
          closed.then(() => assert.fail('the connection was closed')),
        ]);
        return reply.at(-1) === 1;
      };
      return { closed, isServer };
    };
    return { server, connect };
  }

  const threaded = new ThreadedTransport({ serverThreads: 1, clientThreads: 1 });
  after(() => threaded.close());

  for (const [name, transport] of Object.entries({ plain: new GrpcTransport(), threaded })) {
    describe(`the ${name} transport`, () => {
      const rows = [
        ['server', 'root', true],
        ['member members', 'root', true],
        ['member', 'root members', true],
        ['member members root-crossed', 'root', true],
        ['member members', 'root root-crossed', true],
        ['member members', 'root-crossed root', true],
        ['any', 'root', true],
        ['unlimited', 'root', true],
        ['client', 'root', false],
        ['deep team apps', 'root', false],
        ['deep apps team', 'root', false],
        ['app apps', 'root', false],
        ['app lookalike apps', 'root', false],
        ['app apps-expired apps', 'root', false],
        ['app lookalike-valid', 'root apps', false],
        ['app apps-unlimited', 'root apps', false],
      ] as const;
      for (const [chain, trusted, expected] of rows) {
        it(`trusting [${trusted}], [${chain}] is ${expected ? 'a' : 'no'} server`, async (t) => {
          const { connect } = await serve(t, transport, trusted);
          assert.equal(await connect(chain).isServer(), expected);
        });
      }

      it('ends connections below a revoked CA, also where a look-alike hides it', async (t) => {
        const { server, connect } = await serve(t, transport, 'root');
        const [good, ...revoked] = ['member members', 'app apps', 'app lookalike apps'].map(
          connect,
        );
        await Promise.all([good, ...revoked].map((one) => one?.isServer()));
        const others = ssl.revoke('members', []) + ssl.revoke('apps', []);
        const revocationLists = ssl.revoke('root', ['apps']) + others;
        server.updateTls?.({ ...tlsOf('root'), revocationLists });
        await Promise.all(revoked.map(({ closed }) => closed));
        assert.equal(await good?.isServer(), true);
      });

      it('ignores the list of another CA with the same name', async (t) => {
        const { server, connect } = await serve(t, transport, 'root');
        const [stays, ends] = ['app apps', 'member members'].map(connect);
        await Promise.all([stays?.isServer(), ends?.isServer()]);
        const revocationLists = ssl.revoke('root', ['members']) + ssl.revoke('lookalike', ['app']);
        server.updateTls?.({ ...tlsOf('root'), revocationLists });
        await ends?.closed;
        assert.equal(await stays?.isServer(), false);
      });
    });
  }
});
