import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { encode } from '@msgpack/msgpack';
import { startObjectStore } from '../node/embedded.js';
import { PayloadCipher } from '../s3/admin/payload-cipher.js';
import { policyFromMinio } from './bucket-policy.js';
import { ROOT } from './test/content.test-support.js';
import {
  drivesFor,
  inventoryOf,
  leftOutIn,
  minioWith,
  runImport,
  storedSettings,
} from './test/importing.test-support.js';

const user = (name: string, policy: string) => ({
  [`config/iam/users/${name}/identity.json`]: { credentials: { secretKey: 's', status: 'on' } },
  [`config/iam/policydb/users/${name}.json`]: { policy },
});

test('without the key of its key service, no user is imported, and each is named', async (t) => {
  const { inventory, remarks } = await inventoryOf(drivesFor(t, /none/), []);
  assert.deepEqual([inventory.identities.users, inventory.identities.accounts], [[], []]);
  const alice = remarks.find(({ subject }) => subject === 'the user alice');
  assert.match(alice?.text ?? '', /Set MINIO_KMS_SECRET_KEY/);
});

test('only the right root credentials open a user that is encrypted with them', async (t) => {
  const plain = Buffer.from('{"credentials":{"secretKey":"hidden"}}');
  const under = (secret: string): Promise<Buffer> =>
    new PayloadCipher(`${ROOT.id}:${secret}`).encrypt(plain, { bytes: randomBytes });
  const { inventory, remarks } = await inventoryOf(
    minioWith(t, {
      'config/iam/users/same/identity.json': await under(ROOT.secret),
      'config/iam/users/other/identity.json': await under('former-secret'),
    }),
  );
  assert.deepEqual(
    inventory.identities.users.map(({ id, secret }) => `${id} ${secret}`),
    ['same hidden'],
  );
  assert.deepEqual(leftOutIn(remarks), ['the user other']);
});

test('a user is left out if a policy that may deny it something is unreadable', async (t) => {
  const Statement = [{ Effect: 'Deny', Action: 's3:*', Resource: '*', Condition: { Odd: {} } }];
  const files = {
    'config/iam/policies/odd/policy.json': { Version: '2012-10-17', Statement },
    'config/iam/groups/team/members.json': { status: 'enabled', members: ['member'] },
    'config/iam/policydb/groups/team.json': { policy: 'odd' },
    ...user('direct', 'readwrite,odd'),
    ...user('member', 'readwrite'),
    ...user('fine', 'readwrite,deleted'),
  };
  const { inventory, remarks } = await inventoryOf(minioWith(t, files));
  assert.deepEqual(inventory.identities.users, [
    { id: 'fine', secret: 's', isDisabled: false, groups: [], policyNames: ['readwrite'] },
  ]);
  const leftOut = ['the group team', 'the policy odd', 'the user direct', 'the user member'];
  assert.deepEqual(leftOutIn(remarks), leftOut);
  const unknown = minioWith(t, { ...files, 'config/iam/groups/team/members.json': '{' });
  assert.deepEqual((await inventoryOf(unknown)).inventory.identities.users, []);
});

test('a lifecycle rule or a notification that the store lacks costs only itself', async (t) => {
  const rule = (id: string, action: string): string =>
    `<Rule><ID>${id}</ID><Status>Enabled</Status>${action}</Rule>`;
  const expiry = (more = ''): string => `<Expiration><Days>3</Days>${more}</Expiration>`;
  const rules = [
    rule('all', `<Filter></Filter>${expiry()}<Transition></Transition>`),
    rule('some', `<Prefix>a/</Prefix><Filter><Prefix></Prefix></Filter>${expiry()}`),
    rule('versions', expiry('<ExpiredObjectAllVersions>true</ExpiredObjectAllVersions>')),
    rule('tier', '<Transition><Days>1</Days></Transition>'),
  ].join('');
  const queue = (arn: string): string =>
    '<QueueConfiguration><Event>s3:ObjectCreated:*</Event>' +
    `<Queue>${arn}</Queue></QueueConfiguration>`;
  const queues = queue('arn:minio:sqs::1:kafka') + queue('arn:minio:sqs::1:webhook');
  const events = `<NotificationConfiguration>${queues}</NotificationConfiguration>`;
  const { inventory, remarks } = await inventoryOf(
    minioWith(t, {
      'buckets/photos/lifecycle.xml': `<LifecycleConfiguration>${rules}</LifecycleConfiguration>`,
      'buckets/photos/notification.xml': events,
    }),
  );
  const { lifecycle = [], notifications = [] } = inventory.buckets[0]!.settings;
  assert.deepEqual(
    lifecycle.map(({ id, filter }) => `${id} ${filter.prefix}`),
    ['all ', 'some a/'],
  );
  assert.equal(notifications.length, 1);
  assert.deepEqual(leftOutIn(remarks), [
    'the lifecycle rule tier of photos',
    'the lifecycle rule versions of photos',
    'the notification to arn:minio:sqs::1:kafka of photos',
  ]);
});

test("a bucket's policy gives no user a right, and its Deny covers what it did", () => {
  const objects = 'arn:aws:s3:::photos/*';
  const statementsOf = (...Statement: object[]) =>
    JSON.parse(policyFromMinio(Buffer.from(JSON.stringify({ Statement })), 'photos') ?? '{}')
      .Statement;
  const allow = { Effect: 'Allow', Principal: '*', Action: ['s3:*'], Resource: [objects] };
  assert.equal(statementsOf({ ...allow, Principal: { AWS: ['alice'] } }), undefined);
  assert.deepEqual(statementsOf(allow), [allow]);
  const Condition = { StringEquals: { 'aws:PrincipalType': ['Anonymous'] } };
  assert.deepEqual(statementsOf(allow, { ...allow, Effect: 'Deny', Action: ['s3:DeleteObject'] }), [
    { ...allow, Condition },
    { ...allow, Effect: 'Deny', Action: ['s3:DeleteObject', 's3:DeleteObjectVersion'], Condition },
  ]);
  const ofBucket = { ...allow, Resource: ['arn:aws:s3:::photos'] };
  assert.deepEqual(statementsOf(ofBucket, { ...allow, Effect: 'Deny' })[1].Resource, [objects]);
});

function account(id: string, parentUser: string, policy: string) {
  const claims = { sessionPolicy: btoa(policy), 'sa-policy': 'embedded-policy' };
  const sessionToken = `.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.`;
  const credentials = { secretKey: 's', parentUser, sessionToken };
  return { [`config/iam/service-accounts/${id}/identity.json`]: { credentials } };
}

const BLANK = '{"Version":"","Statement":null}';

test("only a blank document gives a service account its user's rights", async (t) => {
  const empty = '{"Version":"2012-10-17","Statement":null}';
  const files = { ...account('blank', ROOT.id, BLANK), ...account('empty', ROOT.id, empty) };
  const { accounts } = (await inventoryOf(minioWith(t, files))).inventory.identities;
  assert.deepEqual(
    accounts.map(({ limitPolicy }) => limitPolicy),
    ['', empty],
  );
});

test('no key is imported that a setting or a variable may have limited (O-100g)', async (t) => {
  const keys = {
    ...user('ann', 'readwrite'),
    ...account('anns', 'ann', BLANK),
    ...account('roots', ROOT.id, BLANK),
  };
  const idsWith = async (files: object, variables = {}) => {
    const { inventory } = await inventoryOf(minioWith(t, { ...keys, ...files }), [], variables);
    const { users, accounts } = inventory.identities;
    return [...users, ...accounts].map(({ id }) => id).join();
  };
  const noRoot = storedSettings({ api: { root_access: 'off' } });
  assert.equal(await idsWith(noRoot), 'ann,anns');
  assert.equal(await idsWith({}, { MINIO_API_ROOT_ACCESS: 'off' }), 'ann,anns');
  assert.equal(await idsWith(noRoot, { MINIO_API_ROOT_ACCESS: 'on' }), 'ann,anns,roots');
  assert.equal(await idsWith(storedSettings({ policy_plugin: { url: 'plugin' } })), '');
  assert.equal(await idsWith({}, { MINIO_POLICY_PLUGIN_URL: 'plugin' }), '');
  assert.equal(await idsWith({ 'config/config.json': '{' }), '');
});

test('each stored setting that is neither kept nor harmless is named (O-100g)', async (t) => {
  assert.deepEqual((await inventoryOf(drivesFor(t, /locked|history/))).remarks, []);
  const fields = { NewConfigXML: Buffer.from('<New/>'), UnsetConfigXML: Buffer.alloc(0) };
  const { remarks } = await inventoryOf(
    minioWith(t, {
      ...storedSettings({
        api: { stale_uploads_expiry: '1h', requests_max: '9', future_limit: '1' },
        audit_webhook: { enable: 'on', auth_token: 'top-secret' },
        notify_redis: { enable: 'off', address: 'queue' },
        scanner: { speed: 'slow' },
      }),
      'config/tier-config.bin': 'tiers',
      'buckets/photos/.metadata.bin': Buffer.concat([Buffer.of(1, 0, 1, 0), encode(fields)]),
    }),
  );
  assert.deepEqual(
    remarks.map(({ kind, subject }) => `${kind} ${subject}`),
    [
      'left-out the setting NewConfigXML of photos',
      'note the setting api stale_uploads_expiry',
      'left-out the setting api',
      'left-out the setting audit_webhook',
      'note .minio.sys/config/tier-config.bin',
    ],
  );
  assert.doesNotMatch(JSON.stringify(remarks), /top-secret/);
});

test('a filter of events keeps the stars that it needs, and is named for a ?', async (t) => {
  const queues = ['prefix in/*', 'suffix *.jpg', 'prefix a/*/b', 'prefix a?'].map((text) => {
    const [name, value] = text.split(' ');
    return `<QueueConfiguration><Event>s3:ObjectCreated:*</Event>
      <Filter><S3Key><FilterRule><Name>${name}</Name><Value>${value}</Value></FilterRule></S3Key>
      </Filter><Queue>arn:minio:sqs::1:webhook</Queue></QueueConfiguration>`;
  });
  const xml = `<NotificationConfiguration>${queues.join('')}</NotificationConfiguration>`;
  const { inventory, remarks } = await inventoryOf(
    minioWith(t, { 'buckets/photos/notification.xml': xml }),
  );
  const { notifications = [] } = inventory.buckets[0]!.settings;
  assert.deepEqual(
    notifications.map(({ prefix, suffix }) => prefix ?? suffix),
    ['in/', '.jpg', 'a/*/b'],
  );
  assert.match(remarks[0]!.text, /^its filter a\? has the wildcard/);
});

test('an action for versions that allowed nothing at MinIO allows nothing here', async (t) => {
  const policyOf = (...actions: string[][]) => {
    const rest = { Effect: 'Allow', Principal: '*', Resource: 'arn:aws:s3:::photos/*' };
    return { Version: '2012-10-17', Statement: actions.map((Action) => ({ ...rest, Action })) };
  };
  const both = ['s3:DeleteObject', 's3:DeleteObjectVersion'];
  const { inventory, remarks } = await inventoryOf(
    minioWith(t, {
      'buckets/photos/policy.json': policyOf(['s3:GetObjectVersion']),
      'config/iam/policies/named/policy.json': policyOf(both, ['s3:GetObject', both[1]!]),
      'config/iam/policies/wild/policy.json': policyOf(['s3:DeleteObjectV*']),
    }),
  );
  assert.equal(inventory.buckets[0]!.settings.policy, undefined);
  assert.deepEqual(
    JSON.parse(inventory.identities.policies.get('named')!),
    policyOf(both, ['s3:GetObject']),
  );
  assert.deepEqual(leftOutIn(remarks), ['the policy wild']);
  assert.match(remarks[0]!.text, /^its policy has s3:GetObjectVersion without s3:GetObject/);
});

test('a stored provider is imported with its ARN, unless a policy is left out', async (t) => {
  const identity_openid = {
    config_url: 'http://127.0.0.1:9/config',
    client_id: 'minio-client-app',
    role_policy: 'readonly',
  };
  const files = storedSettings({ identity_openid });
  await using store = await startObjectStore();
  const broken = { ...files, 'config/iam/policies/odd/policy.json': '{' };
  assert.ok(
    (await runImport(store, minioWith(t, broken))).leftOut.includes('the provider default'),
  );
  assert.deepEqual((await runImport(store, minioWith(t, files))).leftOut, []);
  const { items } = await store.client.admin.cluster.om.call('listProviders', {});
  assert.deepEqual(
    items.map(({ roleArn }) => roleArn),
    ['arn:minio:iam:::role/nOybJqMNzNmroqEKq5D0EUsRZw0'],
  );
  assert.ok(
    (await store.client.admin.status()).findings.some(({ code }) => code === 'ProviderUnsafe'),
  );
});

test("the key of an OpenID user keeps its secret, and the user's latest policies", async (t) => {
  const account = (id, claims) => {
    const all = { iss: 'i', aud: 'app', sub: 'one', 'sa-policy': 'inherited-policy', ...claims };
    const sessionToken = `x.${Buffer.from(JSON.stringify(all)).toString('base64url')}.x`;
    const credentials = { secretKey: 'a-secret-key', parentUser: `of-${all.sub}`, sessionToken };
    return { [`config/iam/service-accounts/${id}/identity.json`]: { credentials } };
  };
  const identity_openid = { config_url: 'http://127.0.0.1:9/config', client_id: 'app' };
  const files = {
    ...storedSettings({ identity_openid }),
    'config/iam/policydb/sts-users/of-one.json': { policy: 'readonly' },
    ...account('first', { policy: 'consoleAdmin' }),
    ...account('other-groups', { policy: 'readonly', groups: ['x'] }),
    ...account('other-provider', { aud: 'gone', policy: 'readonly' }),
    ...account('second', { sub: 'two', policy: 'readwrite' }),
    ...account('without-policy', { sub: 'three' }),
  };
  await using store = await startObjectStore();
  assert.deepEqual(
    (await runImport(store, minioWith(t, files))).leftOut.sort(),
    ['other-groups', 'other-provider', 'without-policy'].map((id) => `the service account ${id}`),
  );
  const rightsOf = async (accessKeyId) => {
    const args = { volume: 's3v', accessKeyId, knownLevel: 4 };
    const { accessKey } = await store.client.admin.cluster.om.call('lookup', args);
    return [accessKey.user, accessKey.secret, ...accessKey.attached.map(({ name }) => name)];
  };
  assert.deepEqual(await rightsOf('first'), ['oidc:default:one', 'a-secret-key', 'readonly']);
  assert.deepEqual(await rightsOf('second'), ['oidc:default:two', 'a-secret-key', 'readwrite']);
});
