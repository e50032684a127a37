import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { PayloadCipher } from '../s3/admin/payload-cipher.js';
import { policyFromMinio } from './bucket-policy.js';
import { ROOT } from './test/content.test-support.js';
import { drivesFor, inventoryOf, leftOutIn } from './test/importing.test-support.js';

/** A MinIO in the file system mode, which has these files below `.minio.sys`. */
function minioWith(t: TestContext, files: Record<string, object | string>): string[] {
  const root = mkdtempSync(join(tmpdir(), 'kontiki-minio-'));
  t.after(() => rmSync(root, { recursive: true }));
  const format = { version: '1', format: 'fs', fs: { version: '2' } };
  mkdirSync(join(root, 'photos'));
  for (const [name, content] of Object.entries({ ...files, 'format.json': format })) {
    const path = join(root, '.minio.sys', name);
    mkdirSync(join(path, '..'), { recursive: true });
    writeFileSync(
      path,
      typeof content === 'string' || content instanceof Buffer ? content : JSON.stringify(content),
    );
  }
  return [root];
}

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
});
