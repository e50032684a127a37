import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { createConsoleLogger } from 'kontiki';
import { clientOf, VARIABLES } from '../../minio/test/content.test-support.js';
import { drivesFor } from '../../minio/test/importing.test-support.js';
import type { NodeOptions } from '../../node/config/options.js';
import { startObjectStore } from '../../node/embedded.js';
import { reservePorts } from '../../node/ports.js';
import { shellIn, type Variables } from '../../s3/test/clients/programs.test-support.js';
import { COMMAND_PATH } from '../../testing/node-process.js';
import { answerWhileImporting } from './first-start.js';
import { settleOnMinioVolume } from './minio-volume.js';

test("no node starts in MinIO's folders, and none writes there", async (t) => {
  const [drive = ''] = drivesFor(t, /locked/);
  const { sh } = shellIn(dirname(drive), { COMMAND_PATH });
  const before = readdirSync(drive);
  for (const command of ['start --dir own --disk d1', 'restore --dir d1 --yes']) {
    await assert.rejects(
      sh(`node "$COMMAND_PATH" ${command}`),
      /d1 holds the data of MinIO.*is 2/s,
    );
  }
  await assert.rejects(startObjectStore({ directory: drive }), /holds the data of MinIO/);
  await assert.rejects(startObjectStore({ directory: join(drive, 'a/b') }), /a\/b lies in/);
  assert.deepEqual(readdirSync(drive), before);
});

test('with the wrong folders no import begins, and nothing is left in them', async (t) => {
  const drives = drivesFor(t, /nothing/);
  const [first = '', second = ''] = drives;
  const parent = dirname(first);
  process.env['KONTIKI_IMPORT_MINIO'] = 'on';
  t.after(() => delete process.env['KONTIKI_IMPORT_MINIO']);
  const { port, release } = await reservePorts();
  t.after(release);
  const warnings: string[] = [];
  const logger = createConsoleLogger({ level: 'warn' });
  logger.log = (_, message) => void warnings.push(message);
  const settle = (folders: NodeOptions) =>
    settleOnMinioVolume({ ...folders, port, s3: { port: 0 }, logger }, t.signal);
  const before = readdirSync(parent, { recursive: true });
  await assert.rejects(settle({ directory: first }), /only 1 of the 4 drives/);
  assert.deepEqual(readdirSync(parent, { recursive: true }), before);
  await assert.rejects(settle({ disks: [first, second] }), /MinIO had 4 drives, and .* names 2/);
  await assert.rejects(settle({ directory: parent }), /no drive of MinIO's, but .*d1" is one/);
  assert.deepEqual(readdirSync(parent, { recursive: true }), before);
  await settle({ directory: join(parent, 'misspelt') });
  assert.match(warnings.join('\n'), /^nothing is imported, because .*misspelt has no .minio.sys/);
});

test('`server` imports once, and serves a part only if it is told to (O-100d)', async (t) => {
  const drives = drivesFor(t, /locked/);
  const { port, release } = await reservePorts();
  t.after(release);
  const { sh, start } = shellIn(dirname(drives[0]!), { COMMAND_PATH, ...VARIABLES });
  const address = `127.0.0.1:${port + 8}`;
  const server = `node "$COMMAND_PATH" server 'd{1...4}' --port ${port} --address ${address}`;
  const s3 = clientOf(`http://${address}`);
  const keysAfter = async (env: Variables, change?: () => Promise<unknown>) => {
    const node = start(server, env);
    try {
      await node.until(() => node.output().includes('The object store is ready.'));
      await change?.();
      return (await s3.listObjectsV2({ Bucket: 'locked' })).Contents?.map(({ Key }) => Key);
    } finally {
      s3.destroy();
      await node.stop();
    }
  };
  rmSync(drives[3]!, { recursive: true });
  for (const drive of drives.slice(0, 3)) writeFileSync(join(drive, 'locked/free/xl.meta'), 'XL2 ');
  await assert.rejects(sh(server), /Set KONTIKI_IMPORT_MINIO=on/);
  await assert.rejects(
    sh(server, { KONTIKI_IMPORT_MINIO: 'on' }),
    /d4 has none of MinIO's data.*left out: locked\/free: .*=partial.*status is 1/s,
  );
  await assert.rejects(sh(server), /an import of it that is not finished/);
  const remove = () => s3.deleteObject({ Bucket: 'locked', Key: 'held' });
  const partial = { KONTIKI_IMPORT_MINIO: 'partial', MINIO_DEFAULT_BUCKETS: 'locked' };
  assert.deepEqual(await keysAfter(partial, remove), ['ended', 'kept']);
  assert.deepEqual(readdirSync(drives[3]!), ['.kontiki']);
  assert.ok(existsSync(join(drives[3]!, '.kontiki/minio-import.json')));
  for (const drive of drives) rmSync(join(drive, '.minio.sys'), { recursive: true, force: true });
  assert.deepEqual(await keysAfter({ KONTIKI_IMPORT_MINIO: 'on' }), ['ended', 'kept']);
  await assert.rejects(sh(`node "$COMMAND_PATH" restore --disk 'd{1...4}'`), /d1\/.kontiki: name/);
});

test('a store that is found under another path asks for no --disk', async (t) => {
  const parent = dirname(drivesFor(t, /nothing/)[0]!);
  const warnings: string[] = [];
  const logger = createConsoleLogger({ level: 'warn' });
  logger.log = (_, message) => void warnings.push(message);
  {
    await using store = await startObjectStore({ directory: join(parent, 'a'), buckets: ['one'] });
    await store.client.put('one', 'key', Buffer.alloc(100_000));
  }
  renameSync(join(parent, 'a'), join(parent, 'b'));
  await using store = await startObjectStore({ directory: join(parent, 'b'), logger });
  await store.client.put('one', 'later', Buffer.alloc(100_000));
  assert.doesNotMatch(warnings.join('\n'), /--disk/);
});

test('during the import the S3 port is alive, and serves nothing', async (t) => {
  const server = createServer(answerWhileImporting).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const statusOf = async (path: string) => (await fetch(url + path, { method: 'HEAD' })).status;
  const paths = ['/minio/health/live', '/minio/health/ready', '/photos/cat.jpg'];
  assert.deepEqual(await Promise.all(paths.map(statusOf)), [200, 503, 503]);
});
