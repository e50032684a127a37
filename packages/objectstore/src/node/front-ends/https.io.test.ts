import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { test } from 'node:test';
import { connect } from 'node:tls';
import { createCertificateAuthority } from 'kontiki/testing';
import { startObjectStore } from '../embedded.js';

const authority = createCertificateAuthority('test');

function issue(commonName: string, more = {}) {
  const issued = authority.issue({ commonName, ipAddresses: ['127.0.0.1'], ...more });
  return { cert: issued.certificatePem, key: issued.keyPem };
}

async function servedBy(url: string) {
  const socket = connect(Number(new URL(url).port), '127.0.0.1', { ca: authority.certificatePem });
  await once(socket, 'secureConnect');
  const { CN } = socket.getPeerCertificate().subject;
  socket.destroy();
  return CN;
}

const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
const withRsaKey = { ...issue('rsa'), key: privateKey.export({ type: 'pkcs8', format: 'pem' }) };

for (const name of ['s3', 'console'] as const) {
  test(`${name} keeps its certificate if no client could use the new one`, async () => {
    await using store = await startObjectStore({ [name]: { port: 0, tls: issue('first') } });
    const url = name === 's3' ? store.endpoint : store.node.consoleUrl!;
    const second = issue('second');
    const cut = { ...second, cert: second.cert + authority.certificatePem.slice(0, 200) };
    for (const https of [withRsaKey, issue('expired', { days: -1 }), cut]) {
      assert.throws(() => store.node.updateTls({ https }), /cannot use .* certificate and key/);
      assert.equal(await servedBy(url), 'first');
    }
    const cert = `\ufeff${authority.certificatePem}${second.cert}`.replaceAll('\n', '\r\n');
    store.node.updateTls({ https: { ...second, cert } });
    assert.equal(await servedBy(url), 'second');
  });

  test(`${name} does not start with the key of another certificate`, async () => {
    await assert.rejects(
      startObjectStore({ [name]: { port: 0, tls: withRsaKey } }),
      /is not the key/,
    );
  });
}
