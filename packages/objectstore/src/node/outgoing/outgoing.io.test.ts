import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { createCertificateAuthority } from 'kontiki/testing';
import { authoritiesOf } from '../../cli/node/server-listeners.js';
import { Outgoing } from './outgoing.js';

const authority = createCertificateAuthority('private');
const authorities = [authority.certificatePem];

function issue(names) {
  const { certificatePem: cert, keyPem: key } = authority.issue({ commonName: 'one', ...names });
  return { cert, key };
}

async function listen(t, server) {
  const sockets = [];
  server.on('connection', (socket) => sockets.push(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return server.address().port;
}

const echo = (request, response) => response.end(`${request.headers.host} ${request.url}`);

async function get(outgoing, url, more = {}) {
  const request = await outgoing.request(url, { method: 'GET', headers: {}, ...more });
  return await text((await once(request.end(), 'response'))[0]);
}

test('a private authority is trusted from each place that the manual names', async (t) => {
  const port = await listen(t, createSecureServer(issue({ ipAddresses: ['127.0.0.1'] }), echo));
  const certsDir = mkdtempSync(join(tmpdir(), 'authorities-'));
  t.after(() => rmSync(certsDir, { recursive: true }));
  const folder = join(certsDir, 'CAs');
  mkdirSync(folder);
  writeFileSync(join(folder, 'notes.txt'), 'no certificate');
  const damaged = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
  const file = join(folder, 'one.crt');
  writeFileSync(
    file,
    `${damaged}subject\n${authority.certificatePem}`.replaceAll(/\r?\n/g, '\r\n'),
  );
  const url = `https://127.0.0.1:${port}/`;
  await assert.rejects(get(new Outgoing({ variables: {} }), url), /certificate/);
  for (const options of [
    { variables: { SSL_CERT_FILE: file } },
    { variables: { SSL_CERT_DIR: folder } },
    { variables: { NODE_EXTRA_CA_CERTS: file } },
    { variables: {}, authorities: await authoritiesOf({ certsDir }, {}, { log: assert.fail }) },
  ]) {
    assert.equal(await get(new Outgoing(options), url), `127.0.0.1:${port} /`);
  }
  const ca = createCertificateAuthority('other').certificatePem;
  await assert.rejects(get(new Outgoing({ authorities }), url, { ca }), /certificate/);
});

for (const scheme of ['http', 'https']) {
  test(`requests go through an ${scheme} proxy, and the target's name is verified`, async (t) => {
    const target = await listen(t, createSecureServer(issue({ dnsNames: ['a.test'] }), echo));
    const proxy =
      scheme === 'http'
        ? createServer(echo)
        : createSecureServer(issue({ ipAddresses: ['127.0.0.1'] }), echo);
    const seen = [];
    proxy.on('connect', ({ url, headers }, socket) => {
      seen.push(`${url} ${atob(headers['proxy-authorization'].slice('Basic '.length))}`);
      if (url.startsWith('refused')) return socket.end('HTTP/1.1 407 No\r\n\r\n');
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      const onward = connect(target, '127.0.0.1').on('error', () => socket.destroy());
      socket.on('error', () => onward.destroy());
      socket.pipe(onward).pipe(socket);
    });
    const address = `${scheme}://me:p%40ss@127.0.0.1:${await listen(t, proxy)}`;
    const variables = { HTTP_PROXY: address, HTTPS_PROXY: address };
    const outgoing = new Outgoing({ authorities, variables });
    assert.equal(await get(outgoing, 'https://a.test/x?y'), 'a.test /x?y');
    assert.equal(await get(outgoing, 'https://a.test', { path: '/a/../b' }), 'a.test /a/../b');
    assert.deepEqual(seen, ['a.test:443 me:p@ss']);
    assert.equal(await get(outgoing, 'http://a.test:81/x'), 'a.test:81 http://a.test:81/x');
    await assert.rejects(get(outgoing, 'https://b.test'), { code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
    await assert.rejects(get(outgoing, 'https://refused.test'), {
      message: /^the proxy 127.0.0.1:\d+ does not connect to refused.test:443: its status is 407$/,
    });
  });
}
