/** MinIO's admin API and metrics. `npm run test:s3-clients -- mc-admin` has the real clients. */

import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { after, test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { decideAgain } from '../../client/access/held-rights.js';
import { createSession } from '../../client/access/sessions.js';
import { ADMIN_ACTIONS } from '../../model/access/admin-actions.js';
import { ADMIN_OPERATIONS } from '../../model/access/admin-operations.js';
import { ARN, keyPolicy } from '../../model/access/policies.test-support.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import { deriveArgon2Key } from '../admin/argon2.js';
import { decryptPayload, PayloadCipher } from '../admin/payload-cipher.js';
import { ADMIN_ROUTES } from '../admin/routes.js';
import { HttpClient, outcome } from './http-client.test-support.js';
import { startTestStore, x } from './store.test-support.js';

const store = await startTestStore();
after(() => store.close());
const { om, port } = store;
const { admin } = store.client;
const { random } = nodeRuntime();
const root = await store.createKey({ user: 'admin', isAdmin: true });
const ROOT_ID = root.credentials!.accessKeyId;
const SECRET = 'the-secret';
const clientOf = (accessKeyId: string, secretAccessKey = SECRET) =>
  new HttpClient(port, { accessKeyId, secretAccessKey });

/** `{"a":1}` under `SECRET`, with PBKDF2. A cipher that has read it needs no Argon2. */
const OF_PBKDF2 = Buffer.from(
  'ApYUaPb8UxaZVNCBSznTcgRwKuRa5vQyTNPXAWl72Q4CcZDnxelNtFUE4+tE2lIG4W8MnPbAA4u3XuoGKZ+ZQw==',
  'base64',
);
await om.call('createAccessKey', {
  key: { id: 'boss', secret: SECRET, user: 'admin', isAdmin: true },
});
const boss = clientOf('boss');
const cipher = new PayloadCipher(SECRET);
await cipher.decrypt(OF_PBKDF2);

/** Resolves to `STATUS` or `STATUS CODE`. An object as the body is encrypted. */
async function call(client: HttpClient, line: string, given?: object | string): Promise<string> {
  const [method, path] = line.split(' ');
  const body =
    typeof given === 'object'
      ? await cipher.encrypt(Buffer.from(JSON.stringify(given)), random)
      : given;
  const options = { region: '', ...(body !== undefined && { body }) };
  const { status, text } = await client.send(method!, `/minio/admin/v3/${path}`, options);
  return status < 300 ? `${status}` : `${status} ${JSON.parse(text).Code}`;
}

const statement = (Effect: string, Action: string, Resource = '*') => ({
  Effect,
  Action,
  Resource: ARN + Resource,
});

/** Creates the user or changes it, with a policy of the same name. */
async function userWith(id: string, ...statements: object[]): Promise<HttpClient> {
  const results = [
    await call(boss, `PUT add-user?accessKey=${id}`, { secretKey: SECRET, status: 'enabled' }),
    await call(boss, `PUT add-canned-policy?name=${id}`, keyPolicy(...statements)),
    await call(boss, `PUT set-user-or-group-policy?policyName=${id}&userOrGroup=${id}`),
  ];
  assert.deepEqual(results, ['200', '200', '200']);
  return clientOf(id);
}

const agent = await userWith('agent', statement('Allow', 's3:*'));

test("payloads of MinIO's clients are read, and none that is cut or changed", async () => {
  const ofArgon2 = Buffer.from(
    'E7nYB/FVd46HaVHxNP7J4pejOd3BPn4+0wOLReHhao4AAW3/3wFDdbuh4UtRbIF1uvmD0djzrsyhcsBeZrCagg==',
    'base64',
  );
  assert.equal(`${await decryptPayload(ofArgon2, SECRET)}`, '{"a":1}');
  assert.equal(`${await decryptPayload(OF_PBKDF2, SECRET)}`, '{"a":1}');
  const plain = Buffer.alloc(2 * 16384, 'x');
  const sealed = await cipher.encrypt(plain, random);
  assert.deepEqual(await decryptPayload(sealed, SECRET), plain);
  assert.equal(await decryptPayload(sealed, 'other'), undefined);
  for (const length of [0, 41, 41 + 16400, 41 + 16401]) {
    assert.equal(await decryptPayload(sealed.subarray(0, length), SECRET), undefined);
  }
});

test('at most 32 calls wait for a key, and a failure holds up none', async () => {
  // An empty salt fails on the thread before any work.
  const calls = Array.from({ length: 33 }, () => deriveArgon2Key(SECRET, Buffer.alloc(0)));
  const codes = await Promise.all(calls.map((one) => one.catch(({ code }) => code)));
  assert.deepEqual(codes, [...Array(32).fill(undefined), 'SlowDown']);
});

test('each call needs its action, obeys a Deny, and agrees with explain (S3-90)', async () => {
  assert.deepEqual(
    ADMIN_ACTIONS.filter(
      (one) =>
        ![...ADMIN_ROUTES.values()].some(([name]) => ADMIN_OPERATIONS[name].actions.includes(one)),
    ),
    ['Prometheus', 'DisableUser', 'RemoveUserFromGroup', 'DisableGroup'],
  );
  // No reply is encrypted if the request is refused, or wrong in this way.
  const target = '?accessKey=nobody&user=nobody&users=nobody';
  const isEncrypted = /list-(users|service|access)|entities/;
  for (const [line, [operation, , subject]] of ADMIN_ROUTES) {
    const body = line.includes('add-service') ? { targetUser: 'nobody' } : undefined;
    for (const action of ADMIN_OPERATIONS[operation].actions.map((one) => `admin:${one}`)) {
      const check = async (isAllowed: boolean, ...statements: object[]) => {
        await om.call('putPolicy', { name: 'agent', text: keyPolicy(...statements) });
        assert.equal((await admin.explain({ accessKeyId: 'agent', action })).isAllowed, isAllowed);
        if (isAllowed && isEncrypted.test(line)) return;
        const result = await call(agent, line + target, body);
        assert.equal(result !== '403 AccessDenied', isAllowed, `${line}, ${action}: ${result}`);
      };
      await check(true, statement('Allow', action));
      await check(false, statement('Allow', 's3:*'));
      await check(false, statement('Allow', 'admin:*'), statement('Deny', action));
    }
    assert.equal(await call(store.anonymous, line), '403 AccessDenied');
    assert.equal(await call(store.alice, line, subject && ''), '403 AccessDenied');
  }
});

test('a Deny of disabling or removing holds, and so does a condition', async () => {
  const denied = ['DisableUser', 'DisableGroup', 'RemoveUserFromGroup'];
  const elsewhere = { Condition: { NotIpAddress: { 'aws:SourceIp': '192.0.2.0/24' } } };
  const helper = await userWith(
    'helper',
    statement('Allow', 'admin:*'),
    ...denied.map((one) => statement('Deny', `admin:${one}`)),
    { ...statement('Deny', 'admin:ListGroups'), ...elsewhere },
  );
  const results = [
    await call(helper, 'PUT set-user-status?accessKey=agent&status=disabled'),
    await call(helper, 'PUT set-group-status?group=g&status=disabled'),
    await call(helper, 'PUT update-group-members', '{"group":"g","isRemove":true}'),
    await call(helper, 'GET groups'),
    await call(helper, 'PUT add-service-account', { targetUser: ROOT_ID }),
  ];
  assert.deepEqual(new Set(results), new Set(['403 AccessDenied']));
  const reset = { secretKey: SECRET, status: 'enabled' };
  assert.equal(
    await call(helper, `PUT add-user?accessKey=${ROOT_ID}`, reset),
    '403 XMinioInvalidIAMCredentials',
  );
  assert.equal(
    await call(helper, `DELETE remove-user?accessKey=${ROOT_ID}`),
    '404 XMinioAdminNoSuchUser',
  );
});

test('a changed policy stops small uploads at once, and transfers in flight', async () => {
  const b = await store.bucket();
  const writer = await userWith('writer', statement('Allow', 's3:*', `${b.slice(1)}/*`));
  await writer.get(b);
  for (const name of ['a', 'b']) await writer.put(`${b}/${name}`, 'x');
  const args = { volume: 's3v', bucket: b.slice(1), accessKeyId: 'writer', ...CURRENT };
  const { accessKey, bucket } = await om.call('lookup', args);
  await userWith('writer', statement('Allow', 's3:ListBucket'));
  await writer.expect('403 AccessDenied', `PUT ${b}/c`, { body: 'x' });
  // The same secret has left the key as it was, so this does not throw.
  const request = { principal: accessKey, action: 'GetObject', bucket, key: 'a' } as const;
  assert.equal(
    (await decideAgain({ om, runtime: nodeRuntime() }, accessKey, request)).isAllowed,
    false,
  );
});

test('a service account keeps its limits until a request removes them (S3-91)', async () => {
  const b = await store.bucket();
  const owner = await userWith('owner', statement('Allow', 's3:*'));
  const stranger = await userWith('stranger', statement('Allow', 's3:*'));
  const policy = JSON.parse(keyPolicy(statement('Allow', 's3:ListBucket')));
  const add = (client: HttpClient, accessKey: string, more = {}) =>
    call(client, 'PUT add-service-account', { accessKey, secretKey: SECRET, ...more });
  const edit = (changes: object) =>
    call(boss, 'POST update-service-account?accessKey=svc', changes);
  const rights = async () => [
    outcome(await clientOf('svc').send('GET', b)),
    outcome(await clientOf('svc').send('PUT', `${b}/k`)),
  ];
  assert.equal(await add(owner, 'svc', { policy }), '200');
  assert.equal(await add(clientOf('svc'), 'wider'), '403 AccessDenied');
  assert.equal(
    await add(owner, 'late', { expiration: '2001-01-01T00:00:00Z' }),
    '400 XMinioAdminInvalidArgument',
  );
  assert.equal(await edit({ newName: 'n' }), '204');
  assert.deepEqual(await rights(), ['200', '403 AccessDenied']);
  await edit({ newPolicy: { Version: '2012-10-17', Statement: [] } });
  assert.deepEqual(await rights(), ['403 AccessDenied', '403 AccessDenied']);
  await edit({ newPolicy: {} });
  assert.deepEqual(await rights(), ['200', '200']);
  await edit({ newStatus: 'off' });
  await clientOf('svc').expect('403 InvalidAccessKeyId', `GET ${b}`);
  await om.call('changeManagedKey', { id: 'svc', isDisabled: false, expiresMs: 1 });
  await clientOf('svc').expect('403 InvalidAccessKeyId', `GET ${b}`);
  const { reason } = await admin.explain({ accessKeyId: 'svc', action: 's3:ListAllMyBuckets' });
  assert.match(reason, /has expired/);
  assert.equal(
    await call(stranger, 'DELETE delete-service-account?accessKey=svc'),
    '403 AccessDenied',
  );
  assert.equal(await call(owner, 'DELETE delete-service-account?accessKey=svc'), '204');
});

test("a session cannot outlast itself by its user's own calls (S3-91)", async () => {
  await userWith('brief', statement('Allow', 's3:*'));
  const lasting = { expiresMs: Date.now() + 3_600_000 };
  const { id, secret, token } = createSession(await admin.getAccessKey('brief'), lasting, random);
  const options = { headers: { 'x-amz-security-token': token } };
  const session = clientOf(id, secret);
  await session.expect(200, 'GET /', options);
  for (const path of ['add-service-account', 'add-user?accessKey=brief']) {
    assert.equal((await session.send('PUT', `/minio/admin/v3/${path}`, options)).status, 403);
  }
});

test('a declared key stays as mc admin has left it, with a warning', async () => {
  await userWith('declared', statement('Allow', 's3:ListBucket'));
  const warnings: string[] = [];
  const keys = [{ id: 'declared', secret: SECRET }];
  assert.deepEqual(await admin.declare({ keys }, { onWarning: (one) => warnings.push(one) }), []);
  assert.match(warnings.join(), /keeps the policies, groups and state/);
});

test('a quota leaves the limit on keys, and ends only if the request says so', async () => {
  const bucket = (await store.bucket()).slice(1);
  await store.client.updateBucket(bucket, { set: { quota: { keys: 7 } } });
  const set = async (body: string) => [
    await call(boss, `PUT set-bucket-quota?bucket=${bucket}`, body),
    (await store.client.getBucket(bucket)).quota,
  ];
  assert.deepEqual(await set('{"size":5,"quotatype":"hard"}'), ['200', { bytes: 5, keys: 7 }]);
  assert.deepEqual(await set('{}'), ['400 XMinioAdminInvalidArgument', { bytes: 5, keys: 7 }]);
  assert.deepEqual(await set('{"quota":0}'), ['200', { keys: 7 }]);
});

function tokenOf(sub: string, secret = SECRET, exp = 5e9): string {
  const parts = [{ alg: 'HS512' }, { iss: 'prometheus', sub, exp }];
  const text = parts.map((one) => Buffer.from(JSON.stringify(one)).toString('base64url')).join('.');
  return `Bearer ${text}.${createHmac('sha512', secret).update(text).digest('base64url')}`;
}

test('the metrics need a token of a key with admin:Prometheus, unless public (S3-92)', async () => {
  const path = '/minio/v2/metrics/cluster';
  await userWith('watcher', statement('Allow', 'admin:Prometheus'));
  await userWith('reader', statement('Allow', 's3:*'));
  for (const authorization of [
    undefined,
    'Bearer a.b.c',
    tokenOf('reader'),
    tokenOf('nobody'),
    tokenOf('watcher', 'wrong'),
    tokenOf('watcher', SECRET, 1),
  ]) {
    await store.anonymous.expect('403 AccessDenied', `GET ${path}`, { headers: { authorization } });
  }
  const { text } = await store.anonymous.get(path, { authorization: tokenOf('watcher') });
  for (const name of ['health_status', 'nodes_online_total', 'drive_online_total']) {
    assert.ok(text.includes(`\nminio_cluster_${name}{server="127.0.0.1:${port}"} 1\n`), text);
  }
  await using open = await store.gateway({ publicMetrics: true });
  const v3 = await new HttpClient(open.port).get('/minio/metrics/v3');
  assert.match(v3.text, /^minio_cluster_health_drives_offline_count 0$/m);
});

test('a bucket named minio gets the requests of S3, and not those of the admin API', async () => {
  await root.put('/minio');
  await root.put('/minio/admin/v3/groups', 'mine');
  assert.equal((await root.get('/minio/admin/v3/groups')).text, 'mine');
  assert.equal((await root.send('GET', '/minio/admin/v3/groups', { region: '' })).text, '[]');
});

const PUBLIC = { headers: { 'x-amz-acl': 'public-read' } };

test("whoever is denied a bucket's policy publishes none of its objects (S3-71d)", async () => {
  const b = await store.bucket();
  await store.alice.put(`${b}/k`);
  const all = statement('Allow', 's3:*');
  const denial = (resource: string) => [all, statement('Deny', 's3:PutBucketPolicy', resource)];
  for (const [expected, statements] of [
    ['403 AccessDenied', denial('*')],
    ['403 AccessDenied', denial(b.slice(1))],
    ['403 AccessDenied', [{ ...all, Action: undefined, NotAction: 's3:PutBucketPolicy' }]],
    [200, denial('another')],
  ] as const) {
    const user = await userWith('publisher', ...statements);
    for (const target of ['k?acl', 'k?acl&versionId=null', 'new']) {
      await user.expect(expected, `PUT ${b}/${target}`, PUBLIC);
    }
    await user.put(`${b}/new`);
  }
});

test('a user uploads and copies tags unless that is denied (S3-71e)', async () => {
  const b = await store.bucket();
  const allowed = statement('Allow', 's3:*Object');
  const question = { accessKeyId: 'tagger', action: 's3:PutObject', bucket: b.slice(1), key: 'k' };
  const context = { 's3:RequestObjectTag/a': 'b' };
  const rightsWith = async (...more: object[]) => {
    const user = await userWith('tagger', allowed, ...more);
    return [
      (await admin.explain({ ...question, context })).isAllowed,
      (await user.send('PUT', `${b}/k`, { headers: { 'x-amz-tagging': 'a=b' } })).status,
      (await user.send('PUT', `${b}/copy`, { headers: { 'x-amz-copy-source': `${b}/k` } })).status,
      (await user.send('GET', `${b}/k?tagging`)).status,
    ];
  };
  assert.deepEqual(await rightsWith(), [true, 200, 200, 403]);
  assert.deepEqual(await rightsWith(statement('Deny', 's3:GetObjectTagging')), [
    true,
    200,
    403,
    403,
  ]);
  assert.deepEqual(await rightsWith(statement('Deny', 's3:PutObjectTagging')), [
    false,
    403,
    403,
    403,
  ]);
});

test('an ACL that the bucket ignores needs no right, and is not stored (S3-71e)', async () => {
  const b = await store.bucket();
  const user = await userWith('habitual', statement('Allow', 's3:PutObject'));
  await user.expect('403 AccessDenied', `PUT ${b}/k`, PUBLIC);
  const block = x('PublicAccessBlockConfiguration', x('IgnorePublicAcls', true));
  await store.alice.put(`${b}?publicAccessBlock`, block);
  await user.expect(200, `PUT ${b}/k`, PUBLIC);
  await user.expect('403 AccessDenied', `PUT ${b}/k`, {
    headers: { 'x-amz-grant-read': 'id=bob' },
  });
  await store.alice.expect(204, `DELETE ${b}?publicAccessBlock`);
  await store.anonymous.expect('403 AccessDenied', `GET ${b}/k`);
});

test('a listener and an upload end when their service account expires (S3-67a)', async () => {
  const b = await store.bucket();
  await using gateway = await store.gateway({ settings: { recheckMs: 1 } });
  await om.call('createManagedKey', { id: 'guest', secret: SECRET, parentId: 'boss' });
  const guest = new HttpClient(gateway.port, clientOf('guest').credentials);
  using listener = await guest.begin('GET', `${b}?events=s3:ObjectCreated:*`);
  using upload = await guest.begin('PUT', `${b}/k`, {
    body: 'x',
    headers: { expect: '100-continue' },
  });
  await listener.until(/200 OK/);
  await upload.until(/100 Continue/);
  await om.call('changeManagedKey', { id: 'guest', expiresMs: 1 });
  await store.alice.put(`${b}/afterwards`);
  await assert.rejects(listener.until(/afterwards/));
  upload.socket.write('x');
  await upload.until(/HTTP\/1.1 403/);
});

test('nobody gets a secret of a user who may administer more (S3-93)', async () => {
  const desk = await userWith(
    'desk',
    statement('Allow', 'admin:*ServiceAccount'),
    statement('Allow', 'admin:CreateUser'),
  );
  for (const id of ['plain', 'chief', 'member']) await userWith(id, statement('Allow', 's3:*'));
  await userWith('custom', statement('Allow', 'admin:CreatePolicy'));
  const attachment = { mode: 'set', policyNames: ['consoleAdmin'] } as const;
  await om.call('changeGroup', { name: 'chiefs', add: ['member'], isDisabled: true });
  await om.call('attachPolicies', { ...attachment, to: 'group', name: 'chiefs' });
  await om.call('attachPolicies', { ...attachment, to: 'user', name: 'chief' });
  for (const id of ['plain', 'chief', 'member', 'custom']) {
    await om.call('createManagedKey', { id: `of-${id}`, secret: SECRET, parentId: id });
    const results = [
      await call(desk, 'PUT add-service-account', { targetUser: id }),
      await call(desk, `POST update-service-account?accessKey=of-${id}`, {
        newSecretKey: 'new-secret',
      }),
      await call(desk, `PUT add-user?accessKey=${id}`, { secretKey: 'new-secret' }),
    ];
    assert.deepEqual(
      results,
      id === 'plain' ? ['200', '204', '200'] : Array(3).fill('403 AccessDenied'),
      id,
    );
  }
});
