/** Runs the commands of docs/objectstore/copy-from-minio.md against a real MinIO. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { reservePorts } from '../../../node/ports.js';
import { COMMAND_PATH } from '../../../testing/node-process.js';
import { assertFiles, writeFiles } from './files.test-support.js';
import { isServing, shellIn } from './programs.test-support.js';

const PAGE = new URL('../../../../../../docs/objectstore/copy-from-minio.md', import.meta.url);
const blocks = [...readFileSync(PAGE, 'utf8').matchAll(/^```\w+\n(.*?)^```$/gms)];
assert.equal(blocks.length, 4, 'the page has a block that this test does not run');
const [copy = '', copyEnded = '', prepare = '', admin = ''] = blocks.map(([, text]) => text);

const folder = mkdtempSync(join(tmpdir(), 'kontiki-from-minio-'));
const [ports, minioPorts] = [await reservePorts(), await reservePorts()];
const [oldAddress, newAddress] = [`127.0.0.1:${minioPorts.port}`, `127.0.0.1:${ports.port + 8}`];
const shell = shellIn(folder, {
  MINIO_ROOT_USER: 'my-admin',
  MINIO_ROOT_PASSWORD: 'change-me-now',
  COMMAND_PATH,
  KONTIKI_NODE: `127.0.0.1:${ports.port}`,
  MINIO_KMS_SECRET_KEY: `my-key:${randomBytes(32).toString('base64')}`,
});
const sh = (script: string) =>
  shell.sh(`kontiki-objectstore() { node "$COMMAND_PATH" "$@"; }\n${script}`);
const json = async (args: string) => JSON.parse(await sh(`mc --json ${args}`));

const minio = shell.start(`minio server old-data --address ${oldAddress}`, {
  MINIO_UPDATE: 'off',
  MINIO_CALLHOME_ENABLE: 'off',
  MINIO_BROWSER: 'off',
});
const flags = `--address ${newAddress} --port ${ports.port}`;
const node = shell.start(`node "$COMMAND_PATH" server new-data ${flags}`);
after(async () => {
  await Promise.all([minio.stop(), node.stop()]);
  await Promise.all([ports.release(), minioPorts.release()]);
  rmSync(folder, { recursive: true });
});
await minio.until(() => isServing(`http://${oldAddress}/minio/health/cluster`));
await node.until(() => node.output().includes('The object store is ready.'));

test('objects and settings are copied', async () => {
  writeFiles(join(folder, 'up'));
  await sh(`mc alias set old http://${oldAddress} $MINIO_ROOT_USER $MINIO_ROOT_PASSWORD
    mc alias set new http://${newAddress} $MINIO_ROOT_USER $MINIO_ROOT_PASSWORD
    mc mb old/photos old/private; mc mb --with-lock old/audit; mc version enable old/photos
    mc anonymous set download old/photos; mc ilm rule add --expire-days 7 --prefix tmp/ old/photos
    mc cp up/empty old/photos/large; mc mirror --overwrite up old/photos/files
    mc cp --attr 'Colour=red;Cache-Control=no-cache' --tags a=1 up/large old/photos/large
    mc encrypt set sse-s3 old/private; mc anonymous set download old/private/open
    mc cp up/large old/private/open/a
    mc retention set --default governance 30d old/audit; mc cp up/empty old/audit/a
    mc legalhold set old/audit/a`);
  const endMs = Date.now() + 10_000;
  const end = `X-Amz-Object-Lock-Retain-Until-Date=${new Date(endMs).toISOString()}`;
  await sh(
    `mc cp --md5 --attr 'X-Amz-Object-Lock-Mode=GOVERNANCE;${end}' up/empty old/audit/ended`,
  );
  await sh(prepare);
  await minio.until(() => Date.now() > endMs);
  // As at a prompt, the lines go on after one that reports an error.
  assert.match(await sh(`set +e\n${copy}`), /^< .*\/audit\/ended$/m);
  await sh(copyEnded);
  assert.equal(await sh('mc diff old new'), '');
  await sh('mc mirror new/photos/files down');
  assertFiles(join(folder, 'down'));
  for (const [args, field] of [
    ['anonymous get-json ALIAS/photos', 'anonymous'],
    ['anonymous get-json ALIAS/private', 'anonymous'],
    ['ilm rule ls ALIAS/photos', 'config'],
    ['version info ALIAS/photos', 'versioning'],
    ['version info ALIAS/private', 'versioning'],
    ['retention info --default ALIAS/audit', 'validity'],
    ['legalhold info ALIAS/audit/a', 'legalhold'],
    ['tag list ALIAS/photos/large', 'tagset'],
  ] as const) {
    const shown = async (alias: string) => (await json(args.replace('ALIAS', alias)))[field];
    const expected = await shown('old');
    assert.notEqual(expected, undefined, args);
    assert.deepEqual(sorted(await shown('new')), sorted(expected), args);
  }
  const until = async (alias: string) =>
    Math.floor(Date.parse((await json(`retention info ${alias}/audit/a`)).until) / 1000);
  assert.equal(await until('new'), await until('old'));
  const { metadata } = await json('stat new/photos/large');
  assert.deepEqual([metadata['X-Amz-Meta-Colour'], metadata['Cache-Control']], ['red', 'no-cache']);
  const { headers } = await fetch(`http://${newAddress}/private/open/a`, { method: 'HEAD' });
  assert.equal(headers.get('x-amz-server-side-encryption'), 'AES256');
  assert.equal((await json('ls --versions new/photos/large')).size, 9_000_000);
  const catchUp = 'mc mirror --preserve --skip-errors --overwrite old new';
  assert.ok(readFileSync(PAGE, 'utf8').includes(catchUp));
  await sh(`echo changed | mc pipe old/photos/large; ${catchUp}`);
  assert.equal(await sh('mc cat new/photos/large'), 'changed\n');
});

test('the commands in place of mc admin give a user the same rights', async () => {
  const rights = { Action: ['s3:*'], Resource: ['arn:aws:s3:::photos', 'arn:aws:s3:::photos/*'] };
  const policy = { Version: '2012-10-17', Statement: [{ Effect: 'Allow', ...rights }] };
  writeFileSync(join(folder, 'given.json'), JSON.stringify(policy));
  await sh('mc admin policy create old uploads given.json; echo app-secret > app.secret');
  assert.match(await sh(admin), /^app +app +by policy/m);
  await sh(`mc alias set app http://${newAddress} app app-secret; mc cp up/empty app/photos/new`);
  await assert.rejects(sh('mc cp up/empty app/audit/new'), /Insufficient permissions/);
  await sh('mc admin policy info old consoleAdmin --policy-file admin.json');
  await assert.rejects(sh('kontiki-objectstore key create x --policy admin.json'), /(admin|kms):/);
  assert.match(await sh('kontiki-objectstore webhook list'), /^thumbs /m);
  await sh('kontiki-objectstore key revoke app');
  await assert.rejects(sh('mc ls app/photos'), /access key/i);
});

/** MinIO returns the lists of a policy in any order, and drops the empty `Sid` that mc adds. */
function sorted(value: unknown): unknown {
  const byText = (a: unknown, b: unknown) => JSON.stringify(a).localeCompare(JSON.stringify(b));
  return JSON.parse(JSON.stringify(value), (key, one) => {
    if (key === 'Sid' && one === '') return undefined;
    return Array.isArray(one) ? one.toSorted(byText) : one;
  });
}
