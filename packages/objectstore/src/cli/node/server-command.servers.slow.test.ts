import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createCertificateAuthority } from 'kontiki/testing';
import { ObjectStore } from '../../index.js';
import { reservePorts } from '../../node/ports.js';
import { shellIn } from '../../s3/test/clients/programs.test-support.js';
import { eventually } from '../../s3/test/store.test-support.js';
import { COMMAND_PATH } from '../../testing/node-process.js';

test("`server` takes MinIO's addresses, certificates and default buckets", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-server-'));
  const { port, release } = await reservePorts();
  const authority = createCertificateAuthority('server');
  const issued = authority.issue({ commonName: 'server', ipAddresses: ['127.0.0.1'] });
  writeFileSync(join(folder, 'ca.crt'), authority.certificatePem);
  writeFileSync(join(folder, 'public.crt'), issued.certificatePem);
  writeFileSync(join(folder, 'private.key'), issued.keyPem);
  const { sh, start } = shellIn(folder, {
    COMMAND_PATH,
    NODE_EXTRA_CA_CERTS: join(folder, 'ca.crt'),
    MINIO_ADDRESS: `127.0.0.1:${port + 8}`,
    MINIO_CONSOLE_ADDRESS: '127.0.0.1:0',
    MINIO_BROWSER: 'off',
    MINIO_UPDATE: 'off',
    MINIO_SERVER_URL: 'https://s3.invalid/',
    MINIO_DEFAULT_BUCKETS: 'closed,down:download,drop:upload,open:public',
  });
  mkdirSync(join(folder, 'data', 'made'), { recursive: true });
  const server = `node "$COMMAND_PATH" minio --quiet server data --port ${port}`;
  await assert.rejects(sh(server, { MINIO_DEFAULT_BUCKETS: 'a:all' }), /or public, and not all/);
  const node = start(
    `${server} --certs-dir . -idle-timeout 1m --anonymous --allow-anonymous-writes ` +
      '--access-log requests.log --log-level info',
  );
  t.after(async () => {
    await node.stop();
    await release();
    rmSync(folder, { recursive: true });
  });
  await node.until(() => node.output().includes('Try it:'));
  assert.match(node.output(), /have no effect: MINIO_UPDATE$/m);
  assert.match(node.output(), /flags have no effect: --idle-timeout$/m);
  assert.match(node.output(), /minioadmin is refused.*MINIO_ROOT_USER and MINIO_ROOT_PASSWORD/);
  assert.doesNotMatch(node.output(), /Console/);
  const SCRIPT = `for (const bucket of ['closed', 'down', 'drop', 'open', 'made', 'blocks']) {
    const status = async (key, method) =>
      (await fetch('https://127.0.0.1:${port + 8}/' + bucket + key, { method })).status;
    console.log(bucket, await status('/a', 'PUT'), await status('/a'), await status(''));
  }`;
  assert.equal(
    await sh('node --input-type=module --eval "$SCRIPT"', { SCRIPT }),
    'closed 403 403 403\ndown 403 403 403\ndrop 200 403 403\nopen 200 200 200\n' +
      'made 403 403 403\nblocks 404 404 404\n',
  );
  assert.match(node.output(), / INFO /);
  const requests = () => readFileSync(join(folder, 'requests.log'), 'utf8');
  await eventually('the access log has the upload', async () => requests().includes('PutObject'));

  await using store = await ObjectStore.connect(`127.0.0.1:${port}`);
  const names = async () => (await store.listBuckets()).map(({ name }) => name);
  for (const [deleted, added] of [
    ['made', 'second'],
    ['second', 'third'],
  ] as const) {
    await store.deleteBucket(deleted);
    mkdirSync(join(folder, 'data', added));
    await eventually('a new bucket', async () => (await names()).includes(added));
    assert.deepEqual(await names(), ['closed', 'down', 'drop', 'open', added]);
  }
});

test('`server` refuses to run without the encryption that a variable asks for', () => {
  const args = [COMMAND_PATH, 'server', join(tmpdir(), 'unused'), '--address', '127.0.0.1:0'];
  const env = { ...process.env, MINIO_KMS_AUTO_ENCRYPTION: 'on' };
  const { status, stderr } = spawnSync(process.execPath, [...args, '--master-key-lost'], { env });
  assert.equal(status, 2);
  assert.match(`${stderr}`, /MINIO_KMS_AUTO_ENCRYPTION needs a master key/);
});

test('abandoned uploads end by default only in a store that `server` has founded', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-server-'));
  const { port, release } = await reservePorts();
  t.after(async () => {
    await release();
    rmSync(folder, { recursive: true });
  });
  const expiryOf = async (words: string, variable = '') => {
    const { start } = shellIn(folder, { COMMAND_PATH, MINIO_API_STALE_UPLOADS_EXPIRY: variable });
    const node = start(`node "$COMMAND_PATH" ${words} --port ${port}`);
    try {
      await node.until(() => node.output().includes('The object store is ready.'));
      await using store = await ObjectStore.connect(`127.0.0.1:${port}`);
      return (await store.admin.status()).om!.abandonedUploadMs;
    } finally {
      await node.stop();
    }
  };
  const server = 'server --address 127.0.0.1:0 --console-address 127.0.0.1:0';
  const start = 'start --s3-port 0 --no-console --dir';
  assert.equal(await expiryOf(`${server} new`), 86_400_000);
  assert.equal(await expiryOf(`${start} new`), 86_400_000);
  assert.equal(await expiryOf(`${server} new --set om.abandonedUploadMs=0`, '1h'), undefined);
  assert.equal(await expiryOf(`${start} old`), undefined);
  assert.equal(await expiryOf(`${server} old`), undefined);
  assert.equal(await expiryOf(`${server} old`, '"1.5h30m"'), 7_200_000);
});
