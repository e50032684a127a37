import assert from 'node:assert/strict';
import { createPrivateKey } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import {
  freePorts,
  kontiki,
  startServer,
  temporaryFolder,
  tlsOptions,
} from './cli.test-support.js';

const PASSPHRASE = ' sésame ';

async function withEncryptedKey(t: TestContext) {
  const folder = await temporaryFolder(t);
  const tls = await tlsOptions(folder, 'n1');
  const keyFile = tls.at(-1) ?? '';
  const how = { type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc' } as const;
  const key = createPrivateKey(await readFile(keyFile)).export({ ...how, passphrase: PASSPHRASE });
  await writeFile(keyFile, key);
  const [port] = await freePorts(1);
  const peers = `n1:127.0.0.1:${port}`;
  const server = ['-i', 'n1', '-r', peers, '-s', join(folder, 'data'), '-m', 'counter', ...tls];
  return { folder, tls, keyFile, peers, address: `127.0.0.1:${port}`, server };
}

test('every command reports an unusable file before it listens or connects', async (t) => {
  const { tls, keyFile, peers, address, server } = await withEncryptedKey(t);
  const message =
    `--tls-key ${keyFile} is an encrypted key; ` +
    'give its passphrase with --tls-passphrase-file or KONTIKI_TLS_PASSPHRASE';
  for (const words of [
    ['server', ...server],
    ['status', '--peers', address, ...tls],
    ['doctor', '--peers', address, ...tls],
    ['counter', 'get', '--peers', peers, ...tls],
    ['sh', 'group', 'info', '-peers', address, ...tls],
  ]) {
    const { code, out, err } = await kontiki(...words);
    assert.ok(err.includes(message), `${words[0]}: ${err}`);
    assert.notEqual(code, 0);
    assert.equal(out, '');
  }
});

test('the passphrase comes from a file or from the environment', async (t) => {
  const { folder, tls, peers, server } = await withEncryptedKey(t);
  const file = join(folder, 'passphrase');
  await writeFile(file, Buffer.from(`\ufeff${PASSPHRASE}\r\n`, 'utf16le'));
  await startServer(t, ...server, '--tls-passphrase-file', file);
  process.env['KONTIKI_TLS_PASSPHRASE'] = PASSPHRASE;
  t.after(() => delete process.env['KONTIKI_TLS_PASSPHRASE']);
  const { out, err } = await kontiki('counter', 'increment', '--peers', peers, ...tls);
  assert.equal(out, '1\n', err);
});

test('a secret in place of a file name is not printed, and a folder is named', async (t) => {
  const { folder, keyFile, server } = await withEncryptedKey(t);
  const errorOf = async (...more: string[]) => (await kontiki('server', ...server, ...more)).err;
  assert.equal(
    await errorOf('--tls-passphrase-file', PASSPHRASE),
    'kontiki server: cannot read the file of --tls-passphrase-file: no such file; ' +
      'name a file that this user can read\n',
  );
  assert.equal(
    await errorOf(`--tls-key=${await readFile(keyFile)}`),
    'kontiki server: --tls-key takes the name of a file, not its content; save it in a file\n',
  );
  assert.match(await errorOf('--tls-ca', folder), /cannot read --tls-ca .*: is a directory/);
});
