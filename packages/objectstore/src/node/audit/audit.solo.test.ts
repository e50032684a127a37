/** The audit log of a real node. The first tests take their cases from each front end's routes. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { STS } from '@aws-sdk/client-sts';
import { eventually } from 'kontiki/testing';
import { ObjectStore } from '../../client/object-store.js';
import { auditLineOf } from '../../model/audit.js';
import { matchOf } from '../../model/audit-query.js';
import { omDefinition } from '../../om/index.js';
import { STEPS as OZONE_STEPS } from '../../ozone/audit.js';
import {
  callFrame,
  PREAMBLE,
  rawConnection,
  requestBytes,
} from '../../ozone/fixture.test-support.js';
import { COMMANDS } from '../../ozone/service.js';
import { ADMIN_ROUTES } from '../../s3/admin/routes.js';
import { MINIO_NAMES } from '../../s3/audit.js';
import { digest, HttpClient } from '../../s3/test/http-client.test-support.js';
import { LINES } from '../../s3/test/operation-samples.test-support.js';
import { startObjectStore } from '../embedded.js';
import { STEPS } from './control-events.js';

const folder = mkdtempSync(`${tmpdir()}/audit-`);
const file = `${folder}/audit.log`;
const hook = { status: 200, lines: [], tokens: new Set() };
const receiver = createServer(async (request, response) => {
  const body = await text(request);
  if (hook.status === 200) hook.lines.push(...body.trimEnd().split('\n'));
  hook.tokens.add(request.headers.authorization);
  response.writeHead(hook.status).end();
});
await once(receiver.listen(0, '127.0.0.1'), 'listening');
const records = [];
const ROOT = { id: 'root-key', secret: 'secret-of-the-root' };
const BOB = { name: 'bob', secret: 'secret-of-the-user', policies: ['limited'] };
const Statement = [
  { Effect: 'Allow', Action: 's3:*', Resource: ['arn:aws:s3:::files', 'arn:aws:s3:::files/*'] },
  { Effect: 'Deny', Action: 's3:DeleteObject', Resource: 'arn:aws:s3:::files/*kept' },
];
const store = await startObjectStore({
  accessKey: ROOT,
  buckets: ['files'],
  declarations: { users: [BOB], policies: { limited: { Version: '2012-10-17', Statement } } },
  console: { port: 0 },
  ozone: { rpcPort: 0, grpcPort: 0 },
  s3: { settings: { threads: 1, minThreads: 1 } },
  om: { settings: { dayMs: 50, lifecycleIntervalMs: 50, maintenanceIntervalMs: 50 } },
  audit: {
    file,
    webhooks: [{ url: `http://127.0.0.1:${receiver.address().port}/hidden`, token: 'Bearer t' }],
    onRecord: (record) => records.push(record),
  },
});
const client = await ObjectStore.connect(store.node.address, { user: 'carol' });
after(async () => {
  await client.close();
  await store.close();
  receiver.close().closeAllConnections();
  rmSync(folder, { recursive: true });
});
const as = (accessKeyId, secretAccessKey) =>
  new HttpClient(
    Number(new URL(store.endpoint).port),
    accessKeyId && { accessKeyId, secretAccessKey },
  );
const [root, bob, anonymous] = [as(ROOT.id, ROOT.secret), as('bob', BOB.secret), as()];

/** The records of an action. A later request through the same thread shows that all have come. */
async function recordsOf(action) {
  const start = records.length;
  await action();
  await anonymous.send('HEAD', '/end-of-action');
  await eventually(
    'the marker comes',
    () => records.at(-1)?.api.bucket === 'end-of-action' && records.length > start,
  );
  return records.slice(start, -1);
}

async function recordOf(action, name = '') {
  const found = await recordsOf(action);
  assert.equal(found.length, 1, `${name}: ${JSON.stringify(found)}`);
  return found[0];
}

const namesFor = async (query) =>
  (await client.admin.searchAudit({ bucket: 'files', ...query })).records.map(
    ({ api }) => api.name,
  );

async function logIn(id, secret) {
  const headers = { 'content-type': 'application/json' };
  const call = async (method, path, body) =>
    (
      await fetch(`${store.node.consoleUrl}/api/${path}`, {
        method,
        headers,
        body: JSON.stringify(body),
      })
    ).json();
  headers.authorization = `Bearer ${(await call('POST', 'session', { id, secret })).session}`;
  return call;
}

test('every operation of S3 gives one record, also when it is refused', async () => {
  for (const [operation, line] of Object.entries(LINES)) {
    if (operation === 'GetUnsetSetting') continue;
    const [method, place, subresource] = line.split(' ');
    const isOfBucket = place === 'bucket' || /^(PostObject|DeleteObjects)$/.test(operation);
    const path = place === 'service' ? '/' : isOfBucket ? '/files' : '/files/k';
    const upload = /^(UploadPart|Complete|ListParts|Abort)/.test(operation) && 'uploadId=1';
    const headers = operation.includes('Copy') ? { 'x-amz-copy-source': 'files/s' } : {};
    const target = `${path}?${[subresource, upload].filter(Boolean).join('&')}`;
    const record = await recordOf(() => anonymous.send(method, target, { headers }), operation);
    assert.deepEqual(
      [
        record.api.name,
        record.via,
        record.remotehost,
        record.api.statusCode >= 400,
        !!record.error,
      ],
      [MINIO_NAMES[operation] ?? operation, 's3', '127.0.0.1', true, true],
    );
    assert.equal(record.kind === 'read', /^(GET|HEAD)/.test(method), operation);
  }
});

test('every call of mc admin gives one record, with a name of its own', async () => {
  const names = new Set();
  for (const route of ADMIN_ROUTES.keys()) {
    const [method, path] = route.split(' ');
    const target = `/minio/admin/v3/${path}?accessKey=other`;
    const { api, via, user, kind, requestQuery } = await recordOf(
      () => bob.send(method, target),
      route,
    );
    assert.deepEqual([via, user, requestQuery], ['admin', 'bob', { accessKey: 'other' }], route);
    assert.equal(kind === 'read', method === 'GET', route);
    names.add(api.name);
  }
  assert.equal(names.size, ADMIN_ROUTES.size);
});

test('a sign-in through STS gives one record, also when it is refused', async () => {
  const credentials = { accessKeyId: 'bob', secretAccessKey: BOB.secret };
  const sts = new STS({ ...store.config, credentials, maxAttempts: 1 });
  const role = { RoleArn: 'arn:aws:iam::1:role/any', RoleSessionName: 'job' };
  const found = [
    await recordOf(() => sts.assumeRole(role)),
    await recordOf(() =>
      assert.rejects(sts.assumeRoleWithWebIdentity({ ...role, WebIdentityToken: 'secret-of-it' })),
    ),
  ];
  sts.destroy();
  assert.deepEqual(
    found.map(({ via, api, kind, user, error }) => [via, api.name, kind, user, !!error]),
    [
      ['sts', 'AssumeRole', 'signIn', 'bob', false],
      ['sts', 'AssumeRoleWithWebIdentity', 'signIn', undefined, true],
    ],
  );
});

test('every method of the OM gives one record for a client, and none for a node', async () => {
  const { commands, queries } = omDefinition({ scm: {} });
  const methods = Object.keys({ ...commands, ...queries }).filter((one) => !STEPS.has(one));
  assert.ok(methods.length > 80);
  const tryAll = ({ admin }) =>
    Promise.allSettled(methods.map((one) => admin.cluster.om.call(one, { key: 1, volume: 1 })));
  const found = await recordsOf(() => tryAll(client));
  assert.equal(new Set(found.map(({ requestID }) => requestID)).size, methods.length);
  assert.deepEqual(
    [...new Set(found.map((one) => `${one.via} ${one.user} ${one.remotehost}`))],
    ['client carol 127.0.0.1'],
  );
  assert.deepEqual(await recordsOf(() => tryAll(store.client)), []);
});

test("every command of Ozone's clients gives one record", async (t) => {
  const { socket, next } = rawConnection(store.node.ozone.rpcPort);
  t.after(() => socket.destroy());
  socket.write(PREAMBLE);
  let id = 0;
  const submit = (name, fields) =>
    recordOf(() => socket.write(callFrame(++id, requestBytes(name, fields))) && next(), name);
  for (const name of Object.keys(COMMANDS).filter((one) => !OZONE_STEPS.has(one))) {
    const { api, via, remotehost } = await submit(name);
    assert.deepEqual([api.name, via, remotehost], [name, 'ozone', '127.0.0.1']);
  }
  await store.client.put('files', 'by-ozone', 'x');
  const keyArgs = { volumeName: 's3v', bucketName: 'files', keyName: 'by-ozone' };
  const { api, kind, error } = await submit('DeleteKey', { deleteKeyRequest: { keyArgs } });
  assert.deepEqual(
    [api.bucket, api.object, kind, error],
    ['files', 'by-ozone', 'deletion', undefined],
  );
  const deleteKeys = { volumeName: 's3v', bucketName: 'files', keys: ['tree'] };
  await submit('DeleteKeys', { deleteKeysRequest: { deleteKeys } });
  assert.deepEqual(await namesFor({ prefix: 'tree/leaf' }), ['DeleteKeys']);
});

test('a deletion names each object and its result, whichever way it came', async () => {
  const page = await logIn('bob', BOB.secret);
  const body =
    '<Delete><Object><Key>s3/gone</Key></Object><Object><Key>s3/kept</Key></Object></Delete>';
  const headers = { 'content-md5': digest('md5', body, 'base64') };
  for (const [via, remove] of [
    ['s3', () => bob.send('POST', '/files?delete', { body, headers })],
    [
      'console',
      () => page('POST', 'store/objects', { action: 'delete', bucket: 'files', path: 'console/' }),
    ],
  ]) {
    for (const name of ['gone', 'kept']) await store.client.put('files', `${via}/${name}`, 'x');
    const record = await recordOf(remove);
    assert.deepEqual([record.via, record.user, record.kind], [via, 'bob', 'deletion']);
    assert.deepEqual(
      record.api.objects.toSorted((a, b) => a.objectName.localeCompare(b.objectName)),
      [{ objectName: `${via}/gone` }, { objectName: `${via}/kept`, error: 'AccessDenied' }],
    );
  }
  const steps = await recordsOf(async () => {
    await client.put('files', 'client/gone', Buffer.alloc(300_000));
    await client.getBytes('files', 'client/gone');
    await client.delete('files', 'client/gone');
  });
  assert.deepEqual(
    steps.map(({ api }) => `${api.name} ${api.object ?? api.objects?.[0].objectName}`),
    ['PutObject', 'GetObject', 'DeleteMultipleObjects'].map((name) => `${name} client/gone`),
  );
  const whoDeleted = async (prefix) =>
    (await client.admin.searchAudit({ bucket: 'files', prefix, kinds: ['deletion'] })).records.map(
      ({ user, via, api }) => `${user} ${via} ${api.objects.length}`,
    );
  assert.deepEqual(await whoDeleted('console/gone'), ['bob console 1']);
  assert.deepEqual(await whoDeleted('c'), ['carol client 1', 'bob console 2']);
});

test('a copy and a ZIP are found by what they have read', async () => {
  await store.client.createBucket('loot');
  await store.client.put('files', 'hr/pay ü.xls', 'x');
  const headers = { 'x-amz-copy-source': '/files/hr/pay%20%C3%BC.xls' };
  await recordOf(() => root.send('PUT', '/loot/k', { headers }));
  const page = await logIn(ROOT.id, ROOT.secret);
  const { url } = await page('POST', 'store/archives', {
    bucket: 'files',
    prefix: '',
    names: ['hr/'],
  });
  await recordsOf(async () => (await fetch(new URL(url, store.node.consoleUrl))).arrayBuffer());
  const kinds = ['read', 'change'];
  assert.deepEqual(await namesFor({ prefix: 'hr/pay ü', kinds }), ['GetArchive', 'CopyObject']);
  assert.deepEqual(await namesFor({ bucket: 'loot', prefix: 'hr/', kinds }), []);
});

test("the source of a client's copy is no URL, and may be in another volume", () => {
  const tags = { source: '/vol/b/why?%41' };
  const record = { kind: 'change', via: 'client', api: { name: 'CopyObject', bucket: 'x' }, tags };
  const fits = (bucket, prefix) => matchOf(record, { bucket, prefix }) !== undefined;
  assert.deepEqual([fits('/vol/b', 'why?%41'), fits('vol', 'b/')], [true, false]);
});

test('a write that is refused for its headers is no read', async () => {
  const headers = { authorization: 'malformed' };
  for (const [method, kind] of Object.entries({ PUT: 'change', DELETE: 'deletion', GET: 'read' })) {
    const record = await recordOf(() => anonymous.send(method, '/files/k', { headers }));
    assert.deepEqual([record.kind, record.api.statusCode], [kind, 400]);
  }
});

test('a batch of which every key is refused pushes no deletion out of memory', () => {
  const classOf = (...errors) => {
    const objects = errors.map((error) => ({ objectName: 'k', error }));
    const event = { name: 'DeleteMultipleObjects', via: 's3', statusCode: 200, durationMs: 1 };
    return auditLineOf({ ...event, objects }, { clusterId: '', node: '', timeMs: 0 }).class;
  };
  assert.deepEqual(
    [classOf('AccessDenied'), classOf('AccessDenied', undefined)],
    ['failure', 'deletion'],
  );
});

test('a lifecycle rule names what it has deleted', async () => {
  await store.client.put('files', 'old/a', 'x');
  const rule =
    '<Status>Enabled</Status><Prefix>old/</Prefix><Expiration><Days>1</Days></Expiration>';
  const body = `<LifecycleConfiguration><Rule>${rule}</Rule></LifecycleConfiguration>`;
  await root.send('PUT', '/files?lifecycle', {
    body,
    headers: { 'content-md5': digest('md5', body, 'base64') },
  });
  await eventually('it expires', () => records.some(({ via }) => via === 'lifecycle'));
  const { api, trigger, kind } = records.find(({ via }) => via === 'lifecycle');
  assert.deepEqual(
    [api.name, api.bucket, api.objects, trigger, kind],
    ['ILMExpiry', 'files', [{ objectName: 'old/a' }], 'ilm:expiry', 'deletion'],
  );
});

test('failed logins are recorded, and no record has a secret or a control character', async () => {
  const summary = ({ kind, user, accessKey, error }) => [kind, user, accessKey, error];
  assert.deepEqual(summary(await recordOf(() => logIn('bob', 'a-wrong-secret'))), [
    'signIn',
    undefined,
    'bob',
    'LoginRequired',
  ]);
  assert.deepEqual(summary(await recordOf(() => as('bob', 'x').send('GET', '/files'))), [
    'read',
    undefined,
    'bob',
    'SignatureDoesNotMatch',
  ]);
  await logIn(ROOT.secret, ROOT.id);
  await as(ROOT.secret, ROOT.id).send('GET', '/files');
  const page = await logIn(ROOT.id, ROOT.secret);
  await page('POST', 'store/users', {
    action: 'setUser',
    name: 'new',
    secret: 'secret-of-the-new',
  });
  const made = await page('POST', 'store/keys', { user: 'admin' });
  const other = await client.admin.createAccessKey({ user: 'admin' });
  await client.admin.getAccessKey(other.id);
  await anonymous.send(
    'GET',
    '/files/k?X-Amz-Signature=secret-of-a-link&X-Amz-Security-Token=secret-of-it',
  );
  const odd = 'a\n\x1b[2J\x9b\u202e"';
  const { api } = (await recordsOf(() => root.send('PUT', `/files/${encodeURIComponent(odd)}`))).at(
    -1,
  );
  assert.equal(api.object, odd);
  await eventually(
    'the file has all',
    () => readFileSync(file, 'utf8').split('\n').length > records.length,
  );
  const written = readFileSync(file, 'utf8');
  assert.deepEqual(
    written
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line)),
    records,
  );
  assert.doesNotMatch(
    written.replaceAll('\n', ''),
    /secret-of|wrong-secret|[\p{Cc}\p{Bidi_Control}]/u,
  );
  assert.deepEqual(
    [made.secret, other.secret, made.id, other.id].map((one) => written.includes(one)),
    [false, false, true, true],
  );
});

test('a webhook that is down delays nothing, is reported, and then gets every record', async () => {
  const findings = async () =>
    (await store.client.admin.status()).findings.filter(({ code }) => code === 'AuditLogBehind');
  hook.status = 503;
  await recordOf(() => root.send('PUT', '/files/during-outage'));
  await eventually('status reports it', async () => (await findings()).length === 1);
  assert.doesNotMatch(JSON.stringify(await findings()), /hidden/);
  hook.status = 200;
  await eventually('it has all', () => hook.lines.length === records.length);
  assert.deepEqual(
    [hook.lines.map((line) => JSON.parse(line)), [...hook.tokens]],
    [records, ['Bearer t']],
  );
  await eventually('the finding ends', async () => (await findings()).length === 0);
});

test('records that a webhook refuses are reported as dropped', async () => {
  hook.status = 413;
  await recordOf(() => root.send('PUT', '/files/refused'));
  await eventually('status counts both records', async () =>
    (await store.client.admin.status()).findings.some(
      ({ code, fields }) => code === 'AuditLogBehind' && fields.records >= 2,
    ),
  );
  hook.status = 200;
});

test('a renamed file is followed by a new one, which a later node searches', async () => {
  await eventually(
    'the file has all',
    () => readFileSync(file, 'utf8').split('\n').length > records.length,
  );
  renameSync(file, `${file}.1`);
  for (let n = 0; n < 3; n++) await root.send('DELETE', `/files/${'long'.repeat(200)}${n}`);
  await Promise.all(
    Array.from({ length: 400 }, () =>
      root.send('HEAD', `/files/${'ü'.repeat(400)}`.replaceAll('ü', '%C3%BC')),
    ),
  );
  await eventually('it is written', () => readFileSync(file, 'utf8').split('\n').length > 403);
  await using later = await startObjectStore({ audit: { file } });
  const search = async (query) => (await later.client.admin.searchAudit(query)).records;
  assert.deepEqual(
    (await search({ user: 'admin', kinds: ['deletion'] }))
      .map(({ api }) => api.object.at(-1))
      .sort(),
    [...'012'],
  );
  assert.equal(
    (await search({ prefix: 'ü'.repeat(400), kinds: ['read'], limit: 1000 })).length,
    400,
  );
});

test('a node does not start without its audit file', async () => {
  await assert.rejects(
    startObjectStore({ audit: { file: `${folder}/missing/a.log` } }),
    /cannot write the audit log/,
  );
});
