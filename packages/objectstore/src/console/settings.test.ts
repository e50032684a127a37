import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, before, test } from 'node:test';
import type { SettingChange, BucketSettings as SettingsView } from 'kontiki-console';
import type { BucketSettings, LifecycleRule } from '../model/namespace.js';
import { type EmbeddedStore, startObjectStore } from '../node/embedded.js';
import { type ConsoleUser, logIn } from './session.test-support.js';

let store: EmbeddedStore;
let admin: ConsoleUser;
let owner: ConsoleUser;
let buckets = 0;

before(async () => {
  store = await startObjectStore({ console: { port: 0 }, s3: { trustedProxies: ['127.0.0.1'] } });
  admin = await logIn(store, { user: 'admin', isAdmin: true });
  owner = await logIn(store, { user: 'ann' });
});
after(() => store.close());

const policyOf = (...Statement: object[]) => JSON.stringify({ Version: '2012-10-17', Statement });

/** A new bucket of `owner`. `change` resolves to `done`, or to the end of the error's code. */
async function newBucket(set: BucketSettings = {}) {
  const bucket = `bucket-${++buckets}`;
  await owner.call('POST store/buckets', { name: bucket });
  await store.client.updateBucket(bucket, { set });
  const read = async (user = owner): Promise<SettingsView> =>
    (await user.call('GET store/settings', { bucket })).json;
  const change = async (
    name: keyof SettingsView,
    change: SettingChange,
    { user = owner, ...more }: { user?: ConsoleUser; confirm?: boolean; revision?: string } = {},
  ): Promise<string> => {
    const { revision } = (await read())[name]!;
    const { json } = await user.call('POST store/settings', { bucket, revision, change, ...more });
    return json.error?.code.replace('KONTIKI_CONSOLE_', '') ?? 'done';
  };
  return { bucket, read, change, stored: () => store.client.getBucket(bucket) };
}

const RULE = {
  id: 'new',
  isEnabled: true,
  prefix: 'tmp/',
  expireAfterDays: 1,
  expiresDeleteMarkers: false,
  noncurrentDays: null,
  keptVersions: null,
  abortUploadsAfterDays: null,
};
const BLOCK = {
  blockPublicAcls: false,
  ignorePublicAcls: false,
  blockPublicPolicy: false,
  restrictPublicBuckets: true,
};
const CONFIRM = { confirm: true };

test('a bucket becomes public only with a confirmation', async () => {
  const { bucket, change } = await newBucket();
  await store.client.put(bucket, 'k', 'v');
  const anonymously = async () => (await fetch(`${store.endpoint}/${bucket}/k`)).status;
  const download = { action: 'setPolicy', policy: 'download' } as const;
  assert.equal(await change('policy', download), 'CONFIRMATION_REQUIRED');
  assert.equal(await anonymously(), 403);
  assert.equal(await change('policy', download, CONFIRM), 'done');
  assert.equal(await anonymously(), 200);
  assert.equal((await owner.call('GET store/objects', { bucket })).json.bucket.isPublic, true);

  const action = 'setPublicAccessBlock';
  assert.equal(await change('publicAccessBlock', { action, block: BLOCK }), 'done');
  const block = { ...BLOCK, restrictPublicBuckets: false };
  assert.equal(await change('publicAccessBlock', { action, block }), 'CONFIRMATION_REQUIRED');
  assert.equal(await anonymously(), 403);
  assert.equal(await change('policy', { action: 'setPolicy', policy: '{' }), 'BAD_REQUEST');
  assert.equal(await change('policy', { action: 'setPolicy', policy: null }), 'done');
});

test('removing the public grants keeps the others and the policy', async () => {
  const kept = [
    { user: 'ann', permission: 'FULL_CONTROL' },
    { user: 'bob', permission: 'WRITE' },
  ] as const;
  const grants = [...kept, { group: 'AllUsers', permission: 'READ' }] as const;
  const { bucket, change, stored } = await newBucket({ isPublic: true, grants });
  const Resource = `arn:aws:s3:::${bucket}/*`;
  const policy = policyOf({ Effect: 'Deny', Principal: '*', Action: 's3:GetObject', Resource });
  assert.equal(await change('policy', { action: 'setPolicy', policy }), 'done');
  const removal = { action: 'setPolicy', policy: null } as const;
  assert.equal(await change('policy', removal), 'CONFIRMATION_REQUIRED');
  assert.equal(await change('acl', { action: 'removePublicGrants' }), 'done');
  const now = await stored();
  assert.deepEqual([now.isPublic, now.grants, now.policy], [false, kept, policy]);
});

test('a change of one lifecycle rule leaves the rest exactly as it is', async () => {
  const base = { isEnabled: true, expiration: { days: 5 } };
  const lifecycle: LifecycleRule[] = [
    { ...base, id: 'tags', filter: { form: 'and', prefix: 'a', tags: [['x', 'y']] } },
    { ...base, id: 'size', filter: { form: 'filter', sizeLessThan: 9 } },
    { ...base, id: 'date', filter: { form: 'filter', prefix: 'd' }, expiration: { dateMs: 0 } },
    { ...base, id: 'line', filter: { form: 'filter', prefix: 'a\nb' } },
    { ...base, id: 'plain', filter: { form: 'prefix', prefix: 'tmp/' } },
  ];
  const { change, read, stored } = await newBucket({ lifecycle });
  const { revision } = (await read()).lifecycle!;
  const results = [];
  for (const { id } of lifecycle) {
    results.push(await change('lifecycle', { action: 'editRule', rule: { ...RULE, id } }));
  }
  assert.deepEqual(results, [...Array(4).fill('BAD_REQUEST'), 'done']);
  assert.equal(await change('lifecycle', { action: 'disableRule', id: 'tags' }), 'done');
  const add = { action: 'addRule', rule: RULE } as const;
  assert.equal(await change('lifecycle', add, { revision }), 'CONFLICT');
  assert.equal(await change('lifecycle', add), 'done');
  assert.equal(await change('lifecycle', add), 'BAD_REQUEST');
  assert.equal(await change('lifecycle', { action: 'deleteRule', id: 'new' }), 'done');
  assert.deepEqual((await stored()).lifecycle, [
    { ...lifecycle[0], isEnabled: false },
    ...lifecycle.slice(1, 4),
    { ...lifecycle[4], expiration: { days: 1 } },
  ]);
});

test('of two simultaneous changes to one revision, one is refused', async () => {
  const { change, read, stored } = await newBucket();
  const { revision } = (await read()).lifecycle!;
  const add = (id: string) =>
    change('lifecycle', { action: 'addRule', rule: { ...RULE, id } }, { revision });
  assert.deepEqual((await Promise.all([add('a'), add('b')])).sort(), ['CONFLICT', 'done']);
  assert.equal((await stored()).lifecycle!.length, 1);
});

test('rules are checked as over S3, and one for the whole bucket needs confirming', async () => {
  const { change, stored } = await newBucket();
  const add = (fields: object) =>
    change('lifecycle', { action: 'addRule', rule: { ...RULE, ...fields } });
  for (const fields of [
    { expireAfterDays: null },
    { expireAfterDays: 0 },
    { expireAfterDays: 1.5 },
    { noncurrentDays: 1_000_001 },
    { noncurrentDays: 1, keptVersions: 101 },
    { keptVersions: 1 },
    { expiresDeleteMarkers: true },
    { id: 'x'.repeat(256) },
    { prefix: undefined },
    { tags: [['a', 'b']] },
  ]) {
    assert.equal(await add(fields), 'BAD_REQUEST', JSON.stringify(fields));
  }
  assert.equal(await add({ prefix: '' }), 'CONFIRMATION_REQUIRED');
  const ofVersions = { prefix: '', expireAfterDays: null, noncurrentDays: 1 };
  assert.equal(await add(ofVersions), 'CONFIRMATION_REQUIRED');
  assert.equal(await add({ prefix: '', isEnabled: false }), 'done');
  const enable = { action: 'enableRule', id: 'new' } as const;
  assert.equal(await change('lifecycle', enable), 'CONFIRMATION_REQUIRED');
  assert.equal(await change('lifecycle', enable, CONFIRM), 'done');
  assert.equal(await change('lifecycle', { action: 'deleteRule', id: 'new' }), 'done');
  assert.equal((await stored()).lifecycle, undefined);
});

test('a lock needs a confirmation, shows on the object, and keeps it from deletion', async () => {
  const { bucket, change } = await newBucket();
  const lock = (mode: 'GOVERNANCE' | 'COMPLIANCE', days: number, more = {}) =>
    change('lock', { action: 'setLock', defaultRetention: { mode, days } }, more);
  assert.equal(await lock('GOVERNANCE', 1, CONFIRM), 'BAD_REQUEST');
  await change('versioning', { action: 'setVersioning', versioning: 'enabled' });
  assert.equal(await lock('GOVERNANCE', 1), 'CONFIRMATION_REQUIRED');
  assert.equal(await lock('GOVERNANCE', 1, CONFIRM), 'done');
  assert.equal(await lock('GOVERNANCE', 2), 'done');
  assert.equal(await lock('GOVERNANCE', 36_501), 'BAD_REQUEST');
  assert.equal(await lock('COMPLIANCE', 1), 'CONFIRMATION_REQUIRED');
  for (const mode of ['GOVERNANCE', 'COMPLIANCE'] as const) {
    await lock(mode, 1, CONFIRM);
    const name = { bucket, key: mode };
    await owner.call('PUT store/object', name, Buffer.from('kept'));
    const { retention, versionId } = (await owner.call('GET store/object', name)).json.current;
    assert.equal(retention.mode, mode);
    assert.equal(await admin.statusOf('DELETE store/object', { ...name, versionId }), 403);
    assert.equal(String(await store.client.getBytes(bucket, mode)), 'kept');
  }
});

test('with default encryption, an upload is encrypted and comes back whole', async () => {
  const { bucket, change, stored } = await newBucket();
  assert.equal(await change('encryption', { action: 'setEncryption', isEncrypted: true }), 'done');
  const [name, bytes] = [{ bucket, key: 'k' }, randomBytes(200_000)];
  assert.equal(await owner.statusOf('PUT store/object', name, bytes), 200);
  const { current } = (await owner.call('GET store/object', name)).json;
  assert.deepEqual([current.encryption, current.size], ['store', bytes.length]);
  const { url } = (await owner.call('POST store/downloads', name)).json;
  const reply = await fetch(store.node.consoleUrl + url);
  assert.deepEqual(Buffer.from(await reply.arrayBuffer()), bytes);
  assert.deepEqual(await store.client.getBytes(bucket, 'k'), bytes);
  await change('encryption', { action: 'setEncryption', isEncrypted: false });
  assert.equal((await stored()).isEncrypted, undefined);
});

test('each change needs its own right, and a quota an unlimited administrator', async () => {
  const { bucket, change, read, stored } = await newBucket();
  const changes: [keyof SettingsView, SettingChange, string][] = [
    ['policy', { action: 'setPolicy', policy: 'download' }, 'PutBucketPolicy'],
    ['policy', { action: 'setPolicy', policy: null }, 'DeleteBucketPolicy'],
    ['acl', { action: 'removePublicGrants' }, 'PutBucketAcl'],
    [
      'publicAccessBlock',
      { action: 'setPublicAccessBlock', block: BLOCK },
      'PutBucketPublicAccessBlock',
    ],
    ['versioning', { action: 'setVersioning', versioning: 'enabled' }, 'PutBucketVersioning'],
    ['lifecycle', { action: 'addRule', rule: RULE }, 'PutLifecycleConfiguration'],
    ['lock', { action: 'setLock', defaultRetention: null }, 'PutBucketObjectLockConfiguration'],
    ['encryption', { action: 'setEncryption', isEncrypted: true }, 'PutEncryptionConfiguration'],
  ];
  const Resource = `arn:aws:s3:::${bucket}`;
  const userWith = (actions: object) =>
    logIn(store, { user: 'app', policy: policyOf({ Effect: 'Allow', Resource, ...actions }) });
  for (const [name, one, action] of changes) {
    const without = await userWith({ NotAction: `s3:${action}` });
    assert.equal(await change(name, one, { user: without, confirm: true }), 'FORBIDDEN', action);
    const user = await userWith({ Action: ['s3:Get*', `s3:${action}`] });
    assert.equal(await change(name, one, { user, confirm: true }), 'done', action);
  }
  const seen = Object.entries(await read(await userWith({ Action: 's3:GetBucketAcl' })));
  assert.deepEqual(
    seen.flatMap(([name, setting]) => (setting ? [[name, setting.canChange]] : [])),
    [['acl', false]],
  );
  const stranger = await logIn(store, { user: 'stranger' });
  assert.equal(await stranger.statusOf('GET store/settings', { bucket }), 403);

  const quota = { action: 'setQuota', quota: { bytes: 0, objects: 3 } } as const;
  const limited = await logIn(store, { user: 'x', isAdmin: true, buckets: [bucket] });
  for (const user of [owner, limited]) {
    assert.equal(await change('quota', quota, { user }), 'FORBIDDEN');
  }
  assert.equal(await change('quota', quota, { user: admin }), 'done');
  assert.deepEqual((await stored()).quota, { bytes: 0, keys: 3 });
});

test("the conditions of a policy see each request's own connection", async () => {
  const { bucket } = await newBucket();
  await store.client.put(bucket, 'k', 'v');
  const deny = (Condition: object) => {
    const Resource = [`arn:aws:s3:::${bucket}`, `arn:aws:s3:::${bucket}/*`];
    const statement = { Effect: 'Deny', Principal: '*', Action: 's3:*', Resource, Condition };
    return store.client.updateBucket(bucket, { set: { policy: policyOf(statement) } });
  };
  const statusOf = async (path: string, more = {}) => {
    const headers = { authorization: `Bearer ${owner.session}`, ...more };
    return (await fetch(store.node.consoleUrl + path, { headers })).status;
  };
  const list = (headers?: object) => statusOf(`/api/store/objects?bucket=${bucket}`, headers);
  const elsewhere = { 'x-forwarded-for': '192.0.2.7' };

  await deny({ IpAddress: { 'aws:SourceIp': '127.0.0.0/8' } });
  assert.deepEqual([await list(), await list(elsewhere)], [403, 200]);
  assert.equal(await owner.statusOf('PUT store/object', { bucket, key: 'new' }), 403);
  await deny({ NotIpAddress: { 'aws:SourceIp': '127.0.0.1' } });
  assert.deepEqual([await list(), await list(elsewhere)], [200, 403]);
  const { url } = (await owner.call('POST store/downloads', { bucket, key: 'k' })).json;
  assert.equal(await statusOf(url, elsewhere), 403);
  await deny({ Bool: { 'aws:SecureTransport': 'false' } });
  assert.deepEqual([await list(), await list({ 'x-forwarded-proto': 'https' })], [403, 200]);
});

test('a key with a policy on one prefix browses just that', async () => {
  const { bucket } = await newBucket();
  for (const key of ['mine/a', 'other/b']) await store.client.put(bucket, key, key);
  const Resource = `arn:aws:s3:::${bucket}`;
  const Condition = { StringLike: { 's3:prefix': 'mine/*' } };
  const policy = policyOf(
    { Effect: 'Allow', Action: 's3:ListBucket', Resource, Condition },
    { Effect: 'Allow', Action: 's3:*Object', Resource: `${Resource}/mine/*` },
  );
  const { key, call, statusOf } = await logIn(store, { user: 'app', policy });
  const keys: { id: string; hasPolicy: boolean }[] = (await admin.call('GET store/keys')).json
    .items;
  assert.equal(keys.find(({ id }) => id === key.id)!.hasPolicy, true);
  const { items } = (await call('GET store/objects', { bucket, prefix: 'mine/' })).json;
  assert.deepEqual([items.length, items[0].key], [1, 'mine/a']);
  const statusesIn = async (prefix: string, key: string) => [
    await statusOf('GET store/objects', { bucket, prefix }),
    await statusOf('GET store/object', { bucket, key }),
    await statusOf('POST store/downloads', { bucket, key }),
    await statusOf('PUT store/object', { bucket, key: `${prefix}new` }),
    await statusOf('DELETE store/object', { bucket, key }),
  ];
  assert.deepEqual(await statusesIn('mine/', 'mine/a'), Array(5).fill(200));
  assert.deepEqual(await statusesIn('other/', 'other/b'), Array(5).fill(403));
  assert.equal(await statusOf('GET store/objects', { bucket }), 403);
});

test("a bucket's redundancy needs an administrator, and disks that hold it", async () => {
  const { change, read, stored } = await newBucket();
  const set = (policy: string | null, user = admin) =>
    change('redundancy', { action: 'setRedundancy', policy }, { user });
  assert.equal(await set('replicas', owner), 'FORBIDDEN');
  assert.deepEqual([await set('rs-2-1'), await set('raid-5')], ['BAD_REQUEST', 'BAD_REQUEST']);
  assert.equal(await set('Replicas'), 'done');
  assert.equal((await read()).redundancy?.value, 'replicas');
  assert.equal(await set(null), 'done');
  assert.equal((await stored()).redundancy, undefined);
  const created = { name: 'own-policy', redundancy: 'replicas' };
  assert.equal(await owner.statusOf('POST store/buckets', created), 403);
  await admin.call('POST store/buckets', created);
  assert.equal((await store.client.getBucket(created.name)).redundancy, 'replicas');
});
