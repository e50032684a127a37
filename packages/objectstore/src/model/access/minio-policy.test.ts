import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Action } from './actions.js';
import { decideAccess, type Principal } from './decide.js';
import { BUILT_IN_POLICIES } from './identities.js';
import { checkNewMinioPolicy, minioFlawsOf, parseMinioPolicy } from './minio-policy.js';
import { ARN, keyPolicy, variable } from './policies.test-support.js';
import { isBucketShown } from './rights.js';

const statement = (Effect: string, actions: string, ...resources: string[]) => ({
  Effect,
  Action: actions.split(' '),
  Resource: resources.length === 0 ? undefined : resources.map((one) => ARN + one),
});
const ALL = statement('Allow', 's3:*', '*');
const userWith = (...statements: object[]): Principal => ({
  user: 'bob',
  needsPolicy: true,
  attached: [{ name: 'p', text: keyPolicy(...statements) }],
});
const ASKED: readonly Action[] = [
  'ListBucket',
  'ListBucketVersions',
  'PutBucketPolicy',
  'PutBucketAcl',
  'GetObject',
  'GetObjectVersion',
  'DeleteObject',
  'DeleteObjectVersion',
];

function allowedOf(principal: Principal, name = 'b'): string {
  const bucket = { name, owner: 'bob', versioning: 'enabled' } as const;
  const may = (action: Action) => decideAccess({ principal, action, bucket, key: 'k' }).isAllowed;
  return ASKED.filter(may).join(' ');
}

test('a policy of MinIO allows and denies what it does there (S3-71d)', () => {
  const OBJECTS = 'GetObject GetObjectVersion DeleteObject DeleteObjectVersion';
  const not = (Effect: string, NotAction: string) => ({
    ...ALL,
    Effect,
    Action: undefined,
    NotAction,
  });
  const cases: [object[], string][] = [
    [[statement('Allow', 's3:*', 'b/*')], ASKED.join(' ')],
    [[statement('Allow', 's3:*', 'b/?*')], OBJECTS],
    [[statement('Allow', 's3:*', 'b/public/*')], ''],
    [[statement('Allow', 's3:ListBucket', 'b')], 'ListBucket ListBucketVersions'],
    [[statement('Allow', 's3:GetObject', 'b/*')], 'GetObject GetObjectVersion'],
    [[ALL, statement('Deny', 's3:*', 'b/*')], ''],
    [[ALL, statement('Deny', 's3:*', 'b')], OBJECTS],
    [[ALL, statement('Deny', 's3:ListBucket s3:PutBucketPolicy', '*/*')], OBJECTS],
    [
      [ALL, statement('Deny', 's3:GetObjectVersion s3:DeleteObject', 'b/*')],
      ASKED.slice(0, 4).join(' '),
    ],
    [[not('Allow', 's3:DeleteObject')], ASKED.slice(0, 6).join(' ')],
    [[ALL, not('Deny', 's3:GetObject')], 'GetObject GetObjectVersion'],
  ];
  for (const [statements, allowed] of cases) {
    checkNewMinioPolicy(keyPolicy(...statements));
    assert.equal(allowedOf(userWith(...statements)), allowed, JSON.stringify(statements));
  }
  assert.equal(allowedOf(userWith(statement('Allow', 's3:ListBucket', '*-logs')), 'a-logs'), '');
  const home = statement('Allow', 's3:ListBucket', `${variable('aws:username')}/*`);
  assert.equal(allowedOf(userWith(home), 'bob'), 'ListBucket ListBucketVersions');
});

test('a user without a policy has no right as an owner, and any other key keeps its own', () => {
  assert.equal(allowedOf({ user: 'bob', needsPolicy: true }), '');
  const { needsPolicy: _, ...plain } = userWith(statement('Deny', 's3:*Object', 'b/*'));
  assert.equal(allowedOf(plain), ASKED.slice(0, 4).join(' '));
});

test("a service account's policy only narrows, also an administrator's", () => {
  const limitPolicy = keyPolicy(statement('Allow', 's3:GetObject s3:ListBucket', '*'));
  const reader = userWith(statement('Allow', 's3:*Object', 'b/*'));
  assert.equal(allowedOf({ ...reader, limitPolicy }), 'GetObject GetObjectVersion');
  assert.equal(allowedOf({ user: 'admin', isAdmin: true, limitPolicy: keyPolicy() }), '');
});

test('a listing shows the buckets that a policy lets its user list', () => {
  const shownTo = (principal: Principal) =>
    ['a', 'b'].filter((name) => isBucketShown(principal, { name, owner: 'bob' }));
  const lister = userWith(
    statement('Allow', 's3:ListBucket', 'b/*'),
    statement('Allow', 's3:GetObject', 'a/*'),
  );
  assert.equal(decideAccess({ principal: lister, action: 'ListAllMyBuckets' }).isAllowed, true);
  assert.deepEqual(shownTo(lister), ['b']);
  assert.deepEqual(
    shownTo({ ...userWith(ALL), limitPolicy: keyPolicy(statement('Allow', 's3:*', 'a')) }),
    ['a'],
  );
});

test("what MinIO's users write is accepted without a warning", () => {
  const texts = [
    ...[...BUILT_IN_POLICIES.values()].map(({ text }) => text),
    keyPolicy({ ...ALL, Sid: '', Principal: { AWS: ['*'] }, Condition: null }),
    keyPolicy(statement('Allow', 'admin:CreateServiceAccount'), statement('Deny', 'kms:*'), ALL),
    keyPolicy(ALL, statement('Deny', 's3:ForceDeleteBucket', '*'), statement('Deny', 'admin:Heal')),
    `{"version":"2012-10-17","statement":{"effect":"Allow","action":"*","resource":"${ARN}*"}}`,
  ];
  for (const text of texts) assert.deepEqual(minioFlawsOf(text), [], text);
});

test('a statement that could never apply is refused', () => {
  for (const [wrong, message] of [
    [statement('Deny', 's3:GetObject', 'b'), /denies nothing/],
    [statement('Deny', 'admin:CreateUsr'), /denies "admin:CreateUsr", which no request needs/],
    [statement('Deny', 'sts:AssumeRole'), /which no request needs/],
    [statement('Allow', 's3:GetObjekt', '*'), /does not know the action/],
    [statement('Allow', 's3:*'), /needs either Resource or NotResource/],
    [{ ...ALL, Conditions: {} }, /cannot have "Conditions"/],
    [{ ...ALL, effect: 'Deny' }, /a member twice/],
  ] as const) {
    assert.throws(() => checkNewMinioPolicy(keyPolicy(wrong)), message);
  }
});

test('a wildcard reaches the actions of admin only if it is about all buckets', () => {
  const has = (one: object) =>
    parseMinioPolicy(keyPolicy(one)).admin.some(({ actions }) => actions.has('CreateUser'));
  const statements = [
    statement('Allow', '*', '*'),
    statement('Allow', 'admin:*', 'b'),
    statement('Allow', '*', 'b/*'),
    ALL,
  ];
  assert.deepEqual(statements.map(has), [true, true, false, false]);
});

test('the keys of OIDC and LDAP have no value, except the name of the user (S3-71f)', () => {
  const EVERY = ASKED.join(' ');
  const on = (Effect: string, operator: string, key: string, value = 'team') => ({
    ...ALL,
    Effect,
    Condition: { [operator]: { [key]: value } },
  });
  const home = `${variable('jwt:upn')}*`;
  const cases: [object[], allowed: string, warnings: number][] = [
    [[on('Allow', 'ForAnyValue:StringEquals', 'aws:groups')], '', 1],
    [[on('Allow', 'ForAllValues:StringNotEquals', 'aws:groups')], '', 1],
    [[on('Allow', 'Null', 'aws:groups', 'true')], EVERY, 0],
    [[on('Allow', 'StringLike', 'aws:username', home)], '', 0],
    [[ALL, on('Deny', 'StringEquals', 'jwt:groups')], EVERY, 0],
    [[on('Allow', 'ForAllValues:StringNotEquals', 'jwt:groups')], '', 0],
    [[ALL, on('Deny', 'StringNotEquals', 'jwt:groups')], '', 0],
    [[ALL, on('Deny', 'ForAnyValue:StringNotEquals', 'ldap:groups')], '', 0],
    [[ALL, on('Deny', 'StringEquals', 'ldap:username', 'bob')], '', 0],
    [[statement('Allow', 's3:*', home)], '', 1],
    [[statement('Allow', 's3:*', home, `${variable('ldap:username')}/*`)], EVERY, 0],
    [[ALL, { ...statement('Deny', 's3:*'), NotResource: ARN + home }], '', 0],
    [[ALL, statement('Deny', 'sts:AssumeRoleWithWebIdentity')], EVERY, 0],
    [[ALL, statement('Deny', 'sts:AssumeRoleWithWebIdentity s3:*', '*')], '', 0],
  ];
  for (const [statements, ...expected] of cases) {
    const text = keyPolicy(...statements);
    checkNewMinioPolicy(text);
    assert.deepEqual(
      [allowedOf(userWith(...statements), 'bob'), minioFlawsOf(text).length],
      expected,
      text,
    );
  }
});
