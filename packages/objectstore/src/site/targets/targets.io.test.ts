import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import type { VirtualFileSystem } from 'kontiki';
import { temporaryFolder } from '../../drive/late-mount.test-support.js';
import { Outgoing } from '../../node/outgoing/outgoing.js';
import { machineFileSystem } from '../../rpc/file-system.js';
import { FolderTarget } from './folder-target.js';
import { targetOpener } from './open-target.js';
import type { Target } from './target.js';

const { signal } = new AbortController();
const PUT = { signal, pace: async () => undefined };
const error = (code: string) =>
  `<Error><Code>${code}</Code><Message>No &amp; never.</Message></Error>`;

async function withService(listener: RequestListener, use: (target: Target) => Promise<void>) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/vault/copy`;
  const open = targetOpener(machineFileSystem(), new Outgoing({ variables: {} }));
  try {
    await use(await open({ url, key: '', credentials: { id: 'id', secret: 'secret' } }));
  } finally {
    server.close();
    server.closeAllConnections();
  }
}

async function namesIn(target: Target, folder = ''): Promise<string[]> {
  const names = [];
  for await (const page of target.list(folder, signal)) names.push(...page.map((one) => one.name));
  return names;
}

test('a request is repeated after a reset and a 503, and sends its whole body again', async () => {
  const lengths: number[] = [];
  const listener: RequestListener = async (request, response) => {
    let length = 0;
    for await (const chunk of request) length += chunk.length;
    if (lengths.push(length) === 1) request.socket.destroy();
    else response.writeHead(lengths.length === 2 ? 503 : 200).end();
  };
  await withService(listener, (target) => target.put('a', Buffer.alloc(600_000), PUT));
  assert.deepEqual(lengths, [600_000, 600_000, 600_000]);
});

test('a refusal names its cause, also before the body is sent, and redirects fail', async () => {
  for (const [status, body, message] of [
    [
      403,
      error('SignatureDoesNotMatch'),
      /403, SignatureDoesNotMatch: No & never. Check the access key/,
    ],
    [404, error('NoSuchBucket'), /create the bucket/],
    [404, '<html>Not found</html>', /leads to an S3 service/],
    [307, '', /Redirect.*--region/],
    [507, error('XMinioStorageFull'), /Make room/],
  ] as const) {
    const paths = new Set<string | undefined>();
    const listener: RequestListener = (request, response) => {
      paths.add(request.url?.split('?')[0]);
      response.writeHead(status, { location: '/elsewhere' }).end(body);
    };
    await withService(listener, async (target) => {
      await assert.rejects(target.put('a', Buffer.alloc(4_000_000), PUT), message);
      await assert.rejects(target.get('a', signal), message);
    });
    assert.ok(!paths.has('/elsewhere'));
  }
});

test('a reply that is no listing, or that never ends, does not pass for all files', async () => {
  const page = (rest: string) =>
    `<ListBucketResult><Contents><Key>copy/a</Key><Size>1</Size></Contents>${rest}`;
  const truncated = '<IsTruncated>true</IsTruncated>';
  const token = '<NextContinuationToken>same</NextContinuationToken>';
  const end = '</ListBucketResult>';
  const list = (body: string, check: (names: Promise<string[]>) => Promise<void>) =>
    withService(
      (_, response) => response.end(body),
      (target) => check(namesIn(target)),
    );
  await list(page(end), async (names) => assert.deepEqual(await names, ['a']));
  for (const body of [
    '',
    '<html>Sign in</html>',
    page(''),
    page(truncated + end),
    page(truncated + token + end),
  ]) {
    await list(body, (names) => assert.rejects(names, { reason: 'Unavailable' }));
  }
});

test('markers hide nothing in a bucket with late versions, and a pack is listed once', async () => {
  let listings = 0;
  const listener: RequestListener = (request, response) => {
    const query = new URL(`${request.url}`, 'http://target').searchParams;
    const key = `<Key>${query.get('prefix')}</Key>`.replace('/</Key>', '/one</Key>');
    if (query.has('versioning')) return void response.end('<V><Status>Enabled</Status></V>');
    if (!query.has('prefix')) return void response.end(query.get('versionId') ?? 'old');
    listings++;
    const hidden = `<Version>${key}<VersionId>v1</VersionId><Size>1</Size></Version>`;
    const items = query.has('versions') ? `<DeleteMarker>${key}</DeleteMarker>${hidden}` : '';
    response.end(`<ListAnyResult>${items}</ListAnyResult>`);
  };
  await withService(listener, async (target) => {
    assert.equal(`${await target.get('format', signal)}`, 'old');
    assert.deepEqual(await namesIn(target, 'histories/'), ['histories/one']);
    for (let n = 0; n < 3; n++) assert.equal(`${await target.get('packs/a/1', signal)}`, 'v1');
  });
  assert.equal(listings, 2);
});

test('a folder that has lost its drive takes no file of a round', async () => {
  using folder = temporaryFolder();
  const target = new FolderTarget(machineFileSystem(), folder.path);
  await assert.rejects(target.put('packs/a/0', Buffer.alloc(1), PUT), /no copy at .* mounted/);
  assert.deepEqual(readdirSync(folder.path), []);
  for (const name of ['format-spare', 'packs/a/0']) await target.put(name, Buffer.alloc(1), PUT);
  assert.deepEqual(await namesIn(target), ['format-spare', 'packs/a/0']);
});

test('writes to a folder that wait for the rate hold up no other call', async () => {
  using folder = temporaryFolder();
  const target = new FolderTarget(machineFileSystem(), folder.path);
  let waiting = 0;
  const pace = () => new Promise<void>(() => waiting++);
  for (const name of 'abc') void target.put(name, Buffer.alloc(1), { signal, pace });
  assert.equal(await target.get('a', AbortSignal.timeout(30_000)), undefined);
  assert.equal(waiting, 3);
});

test('a share that hangs takes two threads, however often it is tried', async () => {
  let calls = 0;
  const open = () => new Promise(() => calls++);
  const fs = Object.assign(Object.create(null) as VirtualFileSystem, { open });
  for (let n = 0; n < 5; n++) {
    const controller = new AbortController();
    const reading = new FolderTarget(fs, '/share').get('format', controller.signal);
    controller.abort(new Error('given up'));
    if (n >= 2) await assert.rejects(reading, /given up/);
  }
  assert.equal(calls, 2);
});
