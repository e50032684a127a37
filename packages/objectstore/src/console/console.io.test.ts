import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { request } from 'node:http';
import { after, before, test } from 'node:test';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { eventually } from 'kontiki/testing';
import type { ObjectListing } from 'kontiki-console';
import type { AccessKeyOptions } from '../client/admin/admin.js';
import { type EmbeddedStore, startObjectStore } from '../node/embedded.js';
import { Connections } from '../rpc/control/connections.js';
import { HttpClient } from '../s3/test/http-client.test-support.js';
import { type ConsoleUser, logIn, send } from './session.test-support.js';

let store: EmbeddedStore;
let admin: ConsoleUser;

before(async () => {
  store = await startObjectStore({ console: { port: 0 }, buckets: ['one', 'two'] });
  admin = await logIn(store, { user: 'admin', isAdmin: true });
});
after(() => store.close());

const content = (url: string) => fetch(store.node.consoleUrl + url);

test('a wrong secret or an unknown key does not log in', async () => {
  for (const credentials of [
    { id: admin.key.id, secret: 'wrong' },
    { id: 'unknown', secret: admin.key.secret },
  ]) {
    assert.equal((await send(store, '', 'POST session', credentials)).status, 401);
  }
  assert.equal((await send(store, '', 'GET store/buckets')).status, 401);
});

test('an upload is stored whole, and comes back once, as an inert attachment', async () => {
  const name = { bucket: 'one', key: 'a/"page"\r\n.html' };
  const bytes = randomBytes(600_000);
  assert.equal(await admin.statusOf('PUT store/object', name, bytes), 200);
  assert.equal(await admin.statusOf('PUT store/object', name, Buffer.from('other')), 409);
  const { current } = (await admin.call('GET store/object', name)).json;
  assert.deepEqual(
    [current.etag, current.contentType],
    [createHash('md5').update(bytes).digest('hex'), 'text/html'],
  );
  const { url } = (await admin.call('POST store/downloads', name)).json;
  const reply = await content(url);
  assert.deepEqual(Buffer.from(await reply.arrayBuffer()), bytes);
  assert.equal(reply.headers.get('content-type'), 'application/octet-stream');
  assert.equal(
    reply.headers.get('content-disposition'),
    "attachment; filename*=UTF-8''%22page%22__.html",
  );
  assert.match(reply.headers.get('content-security-policy')!, /sandbox/);
  assert.equal((await content(url)).status, 403);
  const { containers } = (await admin.call('GET store/replicas', name)).json;
  assert.equal(containers[0].objectBytes, bytes.length);
  assert.equal(containers[0].replicas[0].address, store.node.address);
});

test('an upload that is broken off stores nothing', async () => {
  const headers = { authorization: `Bearer ${admin.session}`, 'content-length': 2 ** 26 };
  const url = `${store.node.consoleUrl}/api/store/object?bucket=two&key=broken`;
  const sent = request(url, { method: 'PUT', headers });
  const openKeys = async () => (await store.client.admin.status()).om?.openKeys;
  sent.write(Buffer.alloc(20 * 2 ** 20));
  await eventually('the upload has begun', async () => (await openKeys()) === 1);
  await once(sent.destroy(), 'error');
  await eventually('its blocks are freed', async () => (await openKeys()) === 0);
  assert.equal(await store.client.head('two', 'broken'), undefined);
});

test('share links work for awkward keys, and as attachments', async () => {
  for (const key of ['plain', "a b+c%2F&?#'ü😀", 'x/../y', '/lead//ing/']) {
    await store.client.put('two', key, key, { contentType: 'text/html' });
    const { url } = (await admin.call('POST store/shares', { bucket: 'two', key, seconds: 600 }))
      .json;
    assert.equal(new URL(url).origin, store.endpoint);
    const reply = await fetch(url);
    assert.equal(await reply.text(), key);
    assert.equal(reply.headers.get('content-disposition'), 'attachment');
  }
});

test('pages of keys and of versions miss nothing and repeat nothing', async () => {
  const bucket = 'versioned';
  await admin.call('POST store/buckets', { name: bucket, isVersioned: true });
  for (const key of ['a', 'a', 'b/1', 'b/2', 'c d', 'e']) await store.client.put(bucket, key, key);
  assert.equal(await admin.statusOf('DELETE store/object', { bucket, key: 'e' }), 200);
  const names = async (query: object) => {
    const found: string[] = [];
    for (let cursor: string | null = ''; cursor !== null; ) {
      const page: ObjectListing = (
        await admin.call('GET store/objects', { bucket, limit: 1, cursor, ...query })
      ).json;
      found.push(...page.folders, ...page.items.map(({ key }) => key));
      cursor = page.next;
    }
    return found;
  };
  assert.deepEqual(await names({}), ['a', 'b/', 'c d']);
  assert.deepEqual(await names({ versions: true }), ['a', 'a', 'b/', 'c d', 'e', 'e']);
  assert.deepEqual(await names({ prefix: 'b/' }), ['b/1', 'b/2']);
  const { current, versions } = (await admin.call('GET store/object', { bucket, key: 'e' })).json;
  assert.deepEqual([current, versions[0].isDeleteMarker], [null, true]);
  const old = { bucket, key: 'e', versionId: versions[1].versionId };
  const { url } = (await admin.call('POST store/shares', { ...old, seconds: 600 })).json;
  assert.equal(await (await fetch(url)).text(), 'e');
  await admin.call('DELETE store/object', { ...old, versionId: versions[0].versionId });
  assert.deepEqual(await names({ prefix: 'e' }), ['e']);
});

test('the limits of an access key apply', async () => {
  await store.client.put('one', 'k', 'v');
  const name = { bucket: 'one', key: 'k' };
  const requests: [string, object][] = [
    ['GET store/objects', { bucket: 'one' }],
    ['GET store/object', name],
    ['GET store/replicas', name],
    ['POST store/downloads', name],
    ['POST store/shares', { ...name, seconds: 1 }],
    ['PUT store/object', { ...name, replace: true }],
    ['DELETE store/object', name],
    ['DELETE store/buckets', { name: 'one' }],
    ['GET store/keys', {}],
    ['POST store/keys', { user: 'x', isAdmin: true }],
    ['DELETE store/keys', { id: admin.key.id }],
    ['GET store/status', {}],
  ];
  const allowedTo = async (options: AccessKeyOptions) => {
    const { call, statusOf } = await logIn(store, options);
    const statuses = await Promise.all(requests.map((one) => statusOf(...one)));
    const { items } = (await call('GET store/buckets', { prefix: 'one' })).json;
    const marks = statuses.map((status) => ({ 200: '+', 403: '-' })[status] ?? status).join('');
    return `${marks} ${items.length}`;
  };
  assert.equal(await allowedTo({ user: 'stranger' }), '------------ 0');
  assert.equal(await allowedTo({ user: 'admin', isReadOnly: true }), '+++++------- 1');
  assert.equal(await allowedTo({ user: 'x', isAdmin: true, isReadOnly: true }), '+++++------+ 1');
  assert.equal(await allowedTo({ user: 'x', isAdmin: true, buckets: ['two'] }), '-----------+ 0');
});

test('changes to the cluster need the option', async () => {
  const change = { node: store.node.id, action: 'decommission', confirm: true };
  const { status, json } = await admin.call('POST store/actions', change);
  assert.equal(status, 403);
  assert.match(json.error.message, /--console-allow-changes/);
});

test('revoking a key ends its sessions and its downloads', async () => {
  const user = await logIn(store, { user: 'admin' });
  await store.client.put('two', 'k', 'v');
  const { url } = (await user.call('POST store/downloads', { bucket: 'two', key: 'k' })).json;
  assert.equal(await admin.statusOf('DELETE store/keys', { id: user.key.id }), 200);
  await store.client.admin.createAccessKey({ user: 'admin', id: user.key.id });
  assert.equal((await content(url)).status, 401);
  assert.equal(await user.statusOf('GET store/buckets'), 401);
});

test('a key that is revoked while its request arrives creates no key and no bucket', async () => {
  for (const [path, fields] of [
    ['keys', { user: 'late', isAdmin: true }],
    ['buckets', { name: 'late' }],
  ] as const) {
    const { key, session } = await logIn(store, { user: 'admin', isAdmin: true });
    const headers = { authorization: `Bearer ${session}`, 'content-type': 'application/json' };
    const sent = request(`${store.node.consoleUrl}/api/store/${path}`, { method: 'POST', headers });
    await new Promise((done) => sent.write(' ', done));
    // By the end of a later request, the console has checked the key of this one.
    await admin.call('GET store/buckets');
    await store.client.admin.revokeAccessKey(key.id);
    const [reply] = await once(sent.end(JSON.stringify(fields)), 'response');
    assert.equal(reply.resume().statusCode, 401);
  }
  await assert.rejects(store.client.getBucket('late'), { reason: 'NoSuchBucket' });
});

test('a public object shows nothing of its private bucket', async () => {
  const client = new HttpClient(Number(new URL(store.endpoint).port), store.config.credentials);
  await client.put('/two/logo', 'data', { 'x-amz-acl': 'public-read' });
  const guest = await logIn(store, { user: 'guest' });
  const { json } = await guest.call('GET store/object', { bucket: 'two', key: 'logo' });
  assert.deepEqual(json.bucket, {
    name: 'two',
    versioning: null,
    isPublic: false,
    canWrite: false,
    canDelete: false,
    canDeleteVersions: false,
  });
  assert.deepEqual([json.current.size, json.current.owner], [4, '']);
});

test('a parameter, a condition or a version that would be ignored is refused', async () => {
  await store.client.put('two', 'kept', 'v');
  const statusOf = async (method: string, query: string, more = {}) => {
    const headers = { authorization: `Bearer ${admin.session}`, ...more };
    const url = `${store.node.consoleUrl}/api/store/object?bucket=two&${query}`;
    return (await fetch(url, { method, headers })).status;
  };
  for (const refused of [
    statusOf('GET', 'key=kept&versionId=null'),
    statusOf('PUT', 'key=kept&replace=true&public=true'),
    statusOf('PUT', 'key=kept&replace=true', { 'if-match': '"other"' }),
    statusOf('PUT', 'key=%E9'),
    statusOf('DELETE', 'key=other&key=kept'),
    statusOf('DELETE', 'key=kept&versionId=nonsense'),
  ]) {
    assert.equal(await refused, 400);
  }
  assert.equal(String(await store.client.getBytes('two', 'kept')), 'v');
});

test('a login ignores the white space around pasted credentials', async () => {
  const { id, secret } = admin.key;
  assert.equal(
    (await send(store, '', 'POST session', { id: ` ${id}`, secret: `${secret}\n` })).status,
    200,
  );
});

test('without a trusted proxy, a Deny by address ignores what the request claims', async () => {
  await store.client.createBucket('denied');
  const statement = { Effect: 'Deny', Principal: '*', Action: 's3:ListBucket' };
  const Condition = { IpAddress: { 'aws:SourceIp': '127.0.0.0/8' } };
  const Statement = [{ ...statement, Resource: 'arn:aws:s3:::denied', Condition }];
  const policy = JSON.stringify({ Version: '2012-10-17', Statement });
  await store.client.updateBucket('denied', { set: { policy } });
  const headers = { authorization: `Bearer ${admin.session}`, 'x-forwarded-for': '192.0.2.7' };
  const url = `${store.node.consoleUrl}/api/store/objects?bucket=denied`;
  assert.equal((await fetch(url, { headers })).status, 403);
});

test('a bucket link opens only for those who may use the real bucket', async () => {
  const [owner, linker] = [
    await logIn(store, { user: 'olga' }),
    await logIn(store, { user: 'lee' }),
  ];
  const common = { tls: undefined, runtime: nodeRuntime(), logger: NULL_LOGGER };
  const connections = new Connections(common);
  const send = (method: string, args: object) =>
    connections.send(
      store.node.address,
      { clusterId: store.node.clusterId, service: 'om', method, requestId: method, args },
      10_000,
    );
  const source = { volume: 's3v', bucket: 'real' };
  await send('createBucket', { ...source, owner: 'olga', layout: 'flat' });
  await send('createLink', { volume: 's3v', bucket: 'link', source, owner: 'lee' });
  await connections.close();
  const name = { bucket: 'link', key: 'k' };
  assert.equal(await owner.statusOf('PUT store/object', name, Buffer.from('text')), 200);
  assert.equal(`${await store.client.getBytes('real', 'k')}`, 'text');
  assert.equal(`${await store.client.getBytes('link', 'k')}`, 'text');
  const limited = await logIn(store, { user: 'olga', buckets: ['link'] });
  for (const user of [linker, limited]) {
    assert.equal(await user.statusOf('GET store/object', name), 403);
    assert.deepEqual((await user.call('GET store/buckets')).json.items, []);
  }
});
