import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, test } from 'node:test';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { type EmbeddedStore, startObjectStore } from '../node/embedded.js';
import { reservePorts } from '../node/ports.js';
import { Connections } from '../rpc/control/connections.js';
import { eventually } from '../s3/test/store.test-support.js';
import { COMMAND_PATH } from '../testing/node-process.js';

let folder: string;
let store: EmbeddedStore;

before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'kontiki-commands-'));
  store = await startObjectStore({ buckets: ['files'] });
});
after(async () => {
  await store.close();
  await rm(folder, { recursive: true });
});

function run(...args: string[]): Promise<{ status: unknown; out: string; err: string }> {
  const options = { cwd: folder, env: { ...process.env, KONTIKI_NODE: store.node.address } };
  return new Promise((resolve) => {
    execFile(process.execPath, [COMMAND_PATH, ...args], options, (error, out, err) =>
      resolve({ status: error?.code ?? 0, out, err }),
    );
  });
}

async function json(...args: string[]) {
  const { status, out, err } = await run(...args, '--json');
  assert.equal(status, 0, err);
  return out
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line));
}

test('put, ls, get, fsck, status and rm', async () => {
  const bytes = randomBytes(2_000_000);
  await writeFile(join(folder, 'in.bin'), bytes);
  assert.equal((await json('put', 'in.bin', 's3://files/a/'))[0].key, 'a/in.bin');
  await store.client.put('files', 'a/\x1b[2J\n', '');
  await store.client.put('files', 'about', '');
  const [listing, text, [report], status] = await Promise.all([
    json('ls', 'files'),
    run('ls', '-r', 'files/a/'),
    json('fsck'),
    run('status'),
    json('get', 'files/a/in.bin', 'out.bin'),
  ]);
  assert.deepEqual(
    listing.map(({ key }) => key),
    ['a/', 'about'],
  );
  assert.match(text.out, /^\S+ +0 B {2}a\/\\u001b\[2J\\n\n\S+ +1\.9 MiB {2}a\/in\.bin\n$/);
  assert.deepEqual([report.isHealthy, report.bytes], [true, bytes.length]);
  assert.match(status.out, /1 bucket, 3 keys.*leader +leader +healthy/s);
  const { out: plan } = await run('fsck', '--repair', '--quick');
  assert.match(plan, /^There is nothing to delete\.\nIf `status` advises.*\nWith --quick, /);
  assert.ok(bytes.equals(await readFile(join(folder, 'out.bin'))));
  assert.equal((await json('rm', '-r', 'files/a'))[0].deleted, 2);
  assert.equal((await store.client.head('files', 'about'))?.size, 0);
});

test('a failure is one line and a status, and leaves no file', async () => {
  await store.client.put('files', 'x/..', 'dots');
  const [missing, dots, usage, setting] = await Promise.all([
    run('get', 'files/missing', '--json'),
    run('get', 'files/x/..'),
    run('lss'),
    run('start', '--dir', 'unused', '--set', 'scm.containerBytes=1GB'),
  ]);
  assert.deepEqual(
    [missing, dots, usage, setting].map(({ status }) => status),
    [1, 2, 2, 2],
  );
  assert.equal(JSON.parse(missing.out).error.code, 'KONTIKI_STORE_NO_SUCH_KEY');
  assert.match(
    dots.err,
    /^kontiki-objectstore: the key x\/\.\. does not end in a usable file name.*\n$/,
  );
  assert.match(usage.err, /unknown command 'lss'.*Did you mean ls/);
  assert.match(setting.err, /scm\.containerBytes must be a number/);
  const left = (await readdir(folder)).filter((name) => /missing|unused/.test(name));
  assert.deepEqual(left, []);
});

test('rm --recursive deletes nothing outside the path that it is given', async () => {
  await store.client.createBucket('tree');
  for (const key of ['/rooted', 'a', 'a/b', 'other']) await store.client.put('tree', key, '');
  for (const path of ['tree//', 'tree/a/']) await json('rm', '-r', path);
  const left = (await json('ls', '-r', 'tree')).map(({ key }) => key);
  assert.deepEqual(left, ['a', 'other']);
});

test('an empty value never stands for the default', async () => {
  const results = await Promise.all([
    run('key', 'create', ''),
    run('get', 'files/about', '--version-id', ''),
    run('start', '--dir', 'unused', '--disk', ''),
  ]);
  assert.deepEqual(
    results.map(({ status, err }) => [status, /: (.*) is empty/.exec(err)?.[1]]),
    [
      [2, 'the argument <user>'],
      [2, '--version-id'],
      [2, '--disk'],
    ],
  );
});

test('access keys are created, listed without secrets, and revoked', async () => {
  assert.equal((await run('key', 'create', 'reader', '--bucket', 'files')).status, 2);
  const [key] = await json('key', 'create', 'admin', '--read-only', '--bucket', 'files');
  const { out } = await run('key', 'list');
  assert.match(out, new RegExp(`${key.id} +admin +read +files`));
  assert.equal(out.includes(key.secret), false);
  await json('key', 'revoke', key.id);
  await assert.rejects(store.client.admin.getAccessKey(key.id), { reason: 'NoSuchAccessKey' });
});

test('start reads ozone-site.xml, prints the secret once, and stops on SIGTERM', async (t) => {
  const range = await reservePorts();
  t.after(() => range.release());
  const properties = {
    'ozone.metadata.dirs': join(folder, 'site'),
    'ozone.s3g.http-address': `127.0.0.1:${range.port + 8}`,
    'ozone.recon.address': 'recon:9891',
  };
  const xml = Object.entries(properties).map(
    ([name, value]) => `<property><name>${name}</name><value>${value}</value></property>`,
  );
  await writeFile(join(folder, 'ozone-site.xml'), `<configuration>${xml.join('')}</configuration>`);
  const start = async () => {
    const args = [COMMAND_PATH, 'start', '--conf', 'ozone-site.xml', '--port', String(range.port)];
    const child = spawn(process.execPath, args, { cwd: folder });
    t.after(() => child.kill('SIGKILL'));
    const lines: string[] = [];
    for (const stream of [child.stdout, child.stderr]) {
      createInterface(stream).on('line', (line) => {
        lines.push(line);
        if (line.startsWith('  aws ')) child.kill('SIGTERM');
      });
    }
    assert.deepEqual(await once(child, 'close'), [0, null], lines.join('\n'));
    return lines.join('\n');
  };
  const first = await start();
  assert.match(first, /these keys have no effect here: ozone\.recon\.address/);
  assert.match(first, new RegExp(`aws --endpoint-url http://127.0.0.1:${range.port + 8} s3 mb`));
  const [, secret] = /AWS_SECRET_ACCESS_KEY=(\w{40}) /.exec(first)!;
  const second = await start();
  assert.equal(second.includes(secret!), false);
  assert.match(second, /export \$\(kontiki-objectstore key show KT\w+ --node /);
});

test('ls says where a link leads, and that it is broken', async (t) => {
  const connections = new Connections({
    tls: undefined,
    runtime: nodeRuntime(),
    logger: NULL_LOGGER,
  });
  t.after(() => connections.close());
  await json('mb', '/links/real');
  for (const [bucket, to] of Object.entries({ good: 'real', bad: 'none' })) {
    const args = { volume: 'links', bucket, source: { volume: 'links', bucket: to }, owner: 'a' };
    const { address, clusterId } = store.node;
    const request = { clusterId, method: 'createLink', requestId: bucket, args };
    await connections.send(address, { ...request, service: 'om' }, 60_000);
  }
  assert.deepEqual((await run('ls', '/links')).out.replace(/ +/g, ' ').split('\n'), [
    'bad broken link to /links/none',
    'good 0 keys 0 B link to /links/real',
    'real 0 keys 0 B',
    '',
  ]);
});

test('webhook backlog shows the refused events, and drop gives up those of one key', async (t) => {
  const server = createServer((_request, response) => response.writeHead(422).end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  const { client } = store;
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  await client.admin.declare({
    webhooks: [{ name: 'hook', url }],
    buckets: [
      { name: 'hooked', notifications: [{ webhook: 'hook', events: ['s3:ObjectCreated:*'] }] },
    ],
  });
  for (const key of ['a', 'a', 'a.xmp']) await client.put('hooked', key, '');
  await eventually('both keys have failed', async () => {
    for await (const { failure } of client.admin.listWaitingEvents('hook'))
      if (!failure) return false;
    return true;
  });
  const [shown, unconfirmed] = await Promise.all([
    run('webhook', 'backlog', 'hook', '--limit', '1'),
    run('webhook', 'drop', 'hook', 'hooked'),
  ]);
  assert.match(shown.out, /\n\S+ +ObjectCreated:Put +hooked\/a +\d+ +.* status 422\nMore events/);
  assert.match(unconfirmed.err, /would drop 3 events/);
  assert.deepEqual(await json('webhook', 'drop', 'hook', 'hooked/a', '--yes'), [
    { name: 'hook', dropped: 2 },
  ]);
  const left = await json('webhook', 'backlog', 'hook', '--failed');
  assert.deepEqual(
    left.map(({ key }) => key),
    ['a.xmp'],
  );
});

test('a start that may succeed later ends with 1, and one that never can with 2', async (t) => {
  const { port, release } = await reservePorts();
  t.after(release);
  const taken = new URL(store.endpoint).port;
  const statusOf = async (...args: string[]) =>
    (await run('start', '--dir', 'unstarted', '--port', `${port}`, '--no-console', ...args)).status;
  assert.equal(await statusOf('--s3-port', taken), 1);
  assert.equal(await statusOf('--s3-port', '0', '--metrics-port', taken), 1);
  assert.equal(await statusOf('--peers', '127.0.0.1:1,127.0.0.1:20'), 2);
});
