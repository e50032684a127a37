import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { describe, it } from 'node:test';
import { connect as connectTls } from 'node:tls';
import type { Logger } from '../../common/logger.js';
import { createCertificateAuthority, type IssuedCertificate } from '../../runtime/certificates.js';
import { eventually } from '../../testing/eventually.js';
import { call, capture, ECHO, open, TEST_LIMITS } from '../conformance/harness.test-support.js';
import { StatusCode, type TlsOptions } from '../transport.js';
import type { GrpcServer } from './server.js';
import { GrpcTransport } from './transport.js';

const authority = createCertificateAuthority('one');
const stranger = createCertificateAuthority('two');
const issued = authority.issue({
  commonName: 'node 0',
  dnsNames: ['localhost', 'n0.example'],
  ipAddresses: ['127.0.0.1'],
});
const elsewhere = authority.issue({ commonName: 'x', dnsNames: ['other.example'] });
const expired = authority.issue({ commonName: 'x', ipAddresses: ['127.0.0.1'], days: -1 });

const slot = (mutual: boolean, own = issued, trusted = authority): TlsOptions => ({
  trustCertificates: trusted.certificatePem,
  certificateChain: own.certificatePem,
  privateKey: own.keyPem,
  mutual,
});

interface Setup {
  readonly server: GrpcServer;
  readonly target: string;
  readonly warnings: string[];
  /** Resolves when the server logged something. */
  warned(): Promise<void>;
}

async function withServer(
  tls: TlsOptions | undefined,
  body: (setup: Setup) => Promise<void>,
): Promise<void> {
  const warnings: string[] = [];
  let wake: () => void = () => undefined;
  const logger: Logger = {
    isEnabled: () => true,
    log: (level, message) => {
      if (level === 'warn' || level === 'error') warnings.push(message);
      wake();
    },
  };
  const warned = async () => {
    while (warnings.length === 0) {
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
  };
  const options = { host: '127.0.0.1', port: 0, tls, limits: TEST_LIMITS };
  const server = new GrpcTransport({ logger }).createServer(options);
  server.addService(ECHO);
  await server.listen();
  try {
    await body({ server, target: `127.0.0.1:${server.address.port}`, warnings, warned });
  } finally {
    await server.close(0);
  }
}

/** One call on a fresh channel. */
async function callOnce(target: string, tls: TlsOptions | undefined) {
  const channel = new GrpcTransport().createChannel(target, { tls, limits: TEST_LIMITS });
  try {
    return (await call(channel, '/test.Echo/unary', Buffer.from('x'))).status;
  } finally {
    await new Promise<void>((resolve) => channel.close(0, resolve));
  }
}

async function assertRefused(
  serverTls: TlsOptions | undefined,
  clientTls: TlsOptions | undefined,
  atClient: RegExp,
  atServer: RegExp | undefined,
): Promise<void> {
  await withServer(serverTls, async ({ target, warnings, warned }) => {
    const status = await callOnce(target, clientTls);
    assert.equal(status.code, StatusCode.UNAVAILABLE);
    assert.ok(status.message.startsWith(`${target}: `), status.message);
    assert.match(status.message, atClient);
    assert.ok(status.cause instanceof Error);
    if (atServer === undefined) return;
    await warned();
    assert.equal(warnings.length, 1, warnings.join('\n'));
    assert.match(warnings[0] ?? '', atServer);
    assert.match(warnings[0] ?? '', /^connection from 127\.0\.0\.1:\d+ refused: /);
  });
}

describe('a mismatched connection', () => {
  it('is not logged if it only tests the port, and is if it leaves during the handshake', () =>
    withServer(slot(true), async ({ server, warnings, warned }) => {
      const visit = async (...bytes: number[]): Promise<number | undefined> => {
        const socket = connect(server.address.port, '127.0.0.1').resume();
        await once(socket, 'connect');
        const { localPort } = socket;
        await once(socket.end(Buffer.from(bytes)), 'close');
        return localPort;
      };
      await visit();
      const port = await visit(22, 3, 1);
      await warned();
      assert.deepEqual(warnings, [
        `connection from 127.0.0.1:${port} refused: TLS handshake failed: socket hang up`,
      ]);
    }));

  it('is reported to a TLS client of a plaintext server, and logged there', () =>
    assertRefused(undefined, slot(true), /TLS handshake failed: /, /does not speak HTTP\/2/));

  it('is reported to a plaintext client of a TLS server, and logged there', () =>
    assertRefused(
      slot(true),
      undefined,
      /peer needs TLS, .*does not speak HTTP\/2: /,
      /TLS handshake failed: /,
    ));

  it('is logged once while it is retried repeatedly', () =>
    withServer(slot(true), async ({ target, warnings, warned }) => {
      for (let i = 0; i < 3; i++) await callOnce(target, slot(false));
      await warned();
      assert.equal(warnings.length, 1, warnings.join('\n'));
    }));

  it('is reported to a client that does not trust the server', () =>
    assertRefused(
      slot(true),
      slot(true, issued, stranger),
      /TLS handshake failed: .*(unable to verify|self.signed|local issuer)/,
      undefined,
    ));

  it('is reported to a client without a certificate where one is required', () =>
    assertRefused(
      slot(true),
      slot(false),
      /certificate.required|TLSV13_ALERT_CERTIFICATE_REQUIRED/,
      /TLS handshake failed: peer did not return a certificate/,
    ));

  it('is reported to a client whose certificate the server does not trust', () =>
    assertRefused(
      slot(true),
      {
        ...slot(true, stranger.issue({ commonName: 'evil' })),
        trustCertificates: authority.certificatePem,
      },
      /TLS handshake failed: .*(not accept our certificate|unknown.ca)/i,
      /TLS handshake failed: client certificate not accepted \(.+\)/,
    ));

  it('is reported to a client when the certificate is misnamed or expired', async () => {
    await assertRefused(slot(true, elsewhere), slot(true), /127\.0\.0\.1.*cert/, undefined);
    await assertRefused(slot(true, expired), slot(true), /certificate has expired/, undefined);
  });

  it('is logged when a peer speaks HTTP/1, plain and over TLS, and is closed', async () => {
    for (const tls of [undefined, slot(false)]) {
      await withServer(tls, async ({ server, target, warnings, warned }) => {
        const { port } = server.address;
        const socket: Socket =
          tls === undefined
            ? connect(port, '127.0.0.1')
            : connectTls({ port, host: '127.0.0.1', ca: authority.certificatePem });
        socket.on('error', () => undefined);
        socket.resume();
        socket.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
        await Promise.all([once(socket, 'close'), warned()]);
        assert.equal(warnings.length, 1, warnings.join('\n'));
        assert.match(warnings[0] ?? '', /does not speak HTTP\/2|did not negotiate h2/);
        assert.equal((await callOnce(target, tls)).code, StatusCode.OK, 'others are served');
      });
    }
  });

  it('is reported to a client whose peer speaks HTTP/1 or sends nothing', async () => {
    const server = createServer((socket) => {
      socket.on('error', () => undefined);
      socket.once('data', () => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'));
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const target = `127.0.0.1:${(server.address() as { port: number }).port}`;
    const status = await callOnce(target, undefined);
    server.close();
    assert.equal(status.code, StatusCode.UNAVAILABLE);
    assert.match(status.message, /peer does not speak HTTP\/2: /);
  });

  it('does not blame only the protocol when the peer closes without a reply', async () => {
    const server = createServer((socket) => socket.once('data', () => socket.destroy()));
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const target = `127.0.0.1:${(server.address() as { port: number }).port}`;
    const status = await callOnce(target, undefined);
    server.close();
    assert.equal(status.code, StatusCode.UNAVAILABLE);
    assert.match(status.message, /is paused or stopping, or does not speak HTTP\/2: /);
  });

  it('ends after the connect timeout when the peer is silent', async (t) => {
    const sockets: Socket[] = [];
    const server = createServer((socket) => sockets.push(socket));
    t.after(() => {
      for (const socket of sockets) socket.destroy();
      server.close();
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const target = `127.0.0.1:${(server.address() as { port: number }).port}`;
    for (const tls of [undefined, slot(true)]) {
      const limits = { ...TEST_LIMITS, connectTimeoutMs: 50 };
      const channel = new GrpcTransport().createChannel(target, { tls, limits });
      const { status } = await call(channel, '/a.B/c', Buffer.from('x'));
      channel.close(0);
      assert.equal(status.code, StatusCode.UNAVAILABLE);
      assert.match(status.message, /no answer within 50 ms/);
      assert.doesNotMatch(status.message, /peer does not speak/);
    }
  });
});

describe('a server at its connection limit', () => {
  it('closes and logs further connections until there is capacity again', async () => {
    const transport = new GrpcTransport();
    const options = { host: '127.0.0.1', port: 0, tls: undefined, limits: TEST_LIMITS };
    const server = transport.createServer({ ...options, connectionsMax: 1 });
    server.addService(ECHO);
    await server.listen();
    const target = `127.0.0.1:${server.address.port}`;
    const first = transport.createChannel(target, options);
    const path = '/test.Echo/unary';
    assert.equal((await call(first, path, Buffer.from('x'))).status.code, StatusCode.OK);
    assert.equal((await callOnce(target, undefined)).code, StatusCode.UNAVAILABLE);
    assert.equal((await call(first, path, Buffer.from('x'))).status.code, StatusCode.OK);
    await new Promise<void>((resolve) => first.close(0, resolve));
    await eventually('there is capacity', async () => {
      return (await callOnce(target, undefined)).code === StatusCode.OK;
    });
    await server.close(0);
  });
});

describe('TLS', () => {
  it('gives the server the identity of the client, only with mutual TLS', async () => {
    for (const mutual of [true, false]) {
      const { path, service, stream } = capture();
      await withServer(slot(mutual), async ({ server, target }) => {
        server.addService(service);
        const options = { tls: slot(mutual), limits: TEST_LIMITS };
        const channel = new GrpcTransport().createChannel(target, options);
        const { listener } = open(channel, path);
        const { peer } = await stream;
        const names = ['node 0', 'localhost', 'n0.example', '127.0.0.1'];
        assert.deepEqual(peer.certificateNames, mutual ? names : []);
        assert.match(peer.remoteAddress, /^127\.0\.0\.1:\d+$/);
        channel.close(0);
        await listener.ended();
      });
    }
  });

  it('checks the certificate against a host name, too', async () => {
    await withServer(slot(true), async ({ server }) => {
      const status = await callOnce(`localhost:${server.address.port}`, slot(true));
      assert.equal(status.code, StatusCode.OK, status.message);
    });
  });

  it('checks the certificate of each connection, and resumes no session', async () => {
    await withServer(slot(true), async ({ server }) => {
      const { port } = server.address;
      const { trustCertificates: ca, certificateChain: cert, privateKey: key } = slot(true);
      for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
        let session: Buffer | undefined;
        for (const time of ['first', 'second']) {
          const own = { ca: String(ca), cert: String(cert), key: String(key), maxVersion };
          const resumed = session === undefined ? {} : { session };
          const ALPNProtocols = ['h2'];
          const socket = connectTls({ port, host: '127.0.0.1', ...own, ALPNProtocols, ...resumed });
          socket.on('session', (next: Buffer) => {
            session = next;
          });
          // The server's SETTINGS follow its session tickets.
          await once(socket, 'data');
          assert.equal(socket.isSessionReused(), false, `${maxVersion}, ${time} time`);
          socket.destroy();
        }
        assert.ok(session !== undefined, 'there was something to resume');
      }
    });
  });

  it('accepts new certificates without a restart; open connections stay', async () => {
    await withServer(slot(true), async ({ server, target }) => {
      const options = { tls: slot(true), limits: TEST_LIMITS };
      const channel = new GrpcTransport().createChannel(target, options);
      const path = '/test.Echo/unary';
      assert.equal((await call(channel, path, Buffer.from('x'))).status.code, StatusCode.OK);
      const own = stranger.issue({ commonName: 'new', ipAddresses: ['127.0.0.1'] });
      server.updateTls(slot(true, own, stranger));
      assert.equal((await call(channel, path, Buffer.from('x'))).status.code, StatusCode.OK);
      assert.equal((await callOnce(target, slot(true))).code, StatusCode.UNAVAILABLE);
      assert.equal((await callOnce(target, slot(true, own, stranger))).code, StatusCode.OK);
      // Authorization was fixed by the options that the server was created with.
      assert.throws(
        () => server.updateTls(slot(false)),
        /needs certificates of clients, and keeps/,
      );
      channel.close(0);
    });
  });

  it('refuses revoked certificates at both ends, also when they are revoked later', async () => {
    const revoked = authority.issue({ commonName: 'lost', ipAddresses: ['127.0.0.1'] });
    const strict = (own = issued): TlsOptions => ({
      ...slot(true, own),
      revocationLists: authority.revoke(revoked.certificatePem),
    });
    await withServer(slot(true), async ({ server, target, warned }) => {
      assert.equal((await callOnce(target, slot(true, revoked))).code, StatusCode.OK);
      server.updateTls(strict());
      assert.equal((await callOnce(target, slot(true, revoked))).code, StatusCode.UNAVAILABLE);
      await warned();
      assert.equal((await callOnce(target, strict())).code, StatusCode.OK);
    });
    await withServer(slot(true, revoked), async ({ target }) => {
      const status = await callOnce(target, strict());
      assert.equal(status.code, StatusCode.UNAVAILABLE);
      assert.match(status.message, /revoked/);
    });
  });

  it('accepts a revocation list from each of several CAs, at both ends', async () => {
    const second = createCertificateAuthority('second');
    const ipAddresses = ['127.0.0.1'];
    const owners = [authority, second].map((own) => ({
      own,
      good: own.issue({ commonName: 'good', ipAddresses }),
      lost: own.issue({ commonName: 'lost', ipAddresses }),
    }));
    const trustCertificates = owners.map(({ own }) => own.certificatePem).join('');
    const lists = owners.map(({ own, lost }) => own.revoke(lost.certificatePem));
    const both = (own: IssuedCertificate): TlsOptions => ({
      ...slot(true, own),
      trustCertificates,
    });
    for (const revocationLists of [lists.join(''), lists.toReversed().join('')]) {
      const strict = { ...both(issued), revocationLists };
      const askAll = async (target: string) => {
        for (const { good, lost } of owners) {
          assert.equal((await callOnce(target, both(good))).code, StatusCode.OK);
          assert.equal((await callOnce(target, both(lost))).code, StatusCode.UNAVAILABLE);
        }
      };
      await withServer(strict, ({ target }) => askAll(target));
      await withServer(both(issued), async ({ server, target }) => {
        server.updateTls(strict);
        await askAll(target);
      });
      for (const { good, lost } of owners) {
        await withServer(both(good), async ({ target }) => {
          assert.equal((await callOnce(target, strict)).code, StatusCode.OK);
        });
        await withServer(both(lost), async ({ target }) => {
          assert.match((await callOnce(target, strict)).message, /revoked/);
        });
      }
    }
  });

  it('ends open connections of a certificate that is revoked, and no others', async () => {
    const revoked = authority.issue({ commonName: 'lost', ipAddresses: ['127.0.0.1'] });
    const revocationLists = authority.revoke(elsewhere.certificatePem, revoked.certificatePem);
    const path = '/test.Echo/stream';
    const openBy = (target: string, own: IssuedCertificate) => {
      const options = { tls: slot(true, own), limits: TEST_LIMITS };
      const channel = new GrpcTransport().createChannel(target, options);
      return { channel, ...open(channel, path) };
    };
    await withServer(slot(true), async ({ server, target, warnings }) => {
      const [good, bad] = [openBy(target, issued), openBy(target, revoked)];
      for (const { stream, listener } of [good, bad]) {
        stream.send(Buffer.from('x'));
        await listener.until(() => listener.messages.length === 1);
      }
      server.updateTls({ ...slot(true), revocationLists });
      assert.notEqual((await bad.listener.ended()).code, StatusCode.OK);
      assert.match(warnings.join(), /127\.0\.0\.1:\d+ refused: its certificate is revoked/);
      good.stream.send(Buffer.from('y'));
      await good.listener.until(() => good.listener.messages.length === 2);
      for (const { channel } of [good, bad]) channel.close(0);
    });
    // The reverse: a client learns that the server's certificate is revoked.
    await withServer(slot(true, revoked), async ({ target }) => {
      const { channel, stream, listener } = openBy(target, issued);
      stream.send(Buffer.from('x'));
      await listener.until(() => listener.messages.length === 1);
      channel.updateTls({ ...slot(true), revocationLists });
      const { code, message } = await listener.ended();
      assert.equal(code, StatusCode.UNAVAILABLE);
      assert.match(message, /the certificate of the server is revoked/);
      channel.close(0);
    });
  });

  it('refuses incomplete or unreadable slots with a typed error', () => {
    const transport = new GrpcTransport();
    const server = (tls: TlsOptions) => () =>
      transport.createServer({ host: undefined, port: 0, tls, limits: TEST_LIMITS });
    const channel = (tls: TlsOptions) => () =>
      transport.createChannel('localhost:1', { tls, limits: TEST_LIMITS });
    const { certificatePem, keyPem } = issued;
    const code = { code: 'KONTIKI_TLS_CONFIGURATION' };
    assert.throws(server({ mutual: false }), code);
    assert.throws(
      server({ mutual: true, certificateChain: certificatePem, privateKey: keyPem }),
      code,
    );
    assert.throws(server({ ...slot(false), privateKey: 'nonsense' }), code);
    assert.throws(server({ ...slot(true), privateKey: elsewhere.keyPem }), code);
    assert.throws(server({ ...slot(true), revocationLists: '\n' }), code);
    assert.throws(channel({ mutual: false }), code);
    assert.throws(channel({ mutual: true, trustCertificates: certificatePem }), code);
    assert.throws(channel({ mutual: false, trustCertificates: 'nonsense' }), code);
  });
});
