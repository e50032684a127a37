import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ACTION_NAMES, ACTIONS } from './actions.js';
import { ACTION_KEYS } from './condition-keys.js';
import { decideAccess } from './decide.js';
import { flawsOf, usersOf } from './flaws.js';
import { hasKey, needsOf, OPERATION_NAMES } from './operations.js';
import { ARN, bucketPolicy, keyPolicy } from './policies.test-support.js';
import { parsePolicy } from './policy.js';

const ofKey = (...changes: object[]): string =>
  flawsOf(parsePolicy(keyPolicy(...changes)))
    .map(({ severity, text }) => `${severity}: ${text}`)
    .join('\n');
const ofBucket = (...changes: object[]): string =>
  flawsOf(parsePolicy(bucketPolicy(...changes), 'b'), 'b')
    .map(({ severity, text }) => `${severity}: ${text}`)
    .join('\n');

const deny = (Action: string | string[], more = {}) => ({ Effect: 'Deny', Action, ...more });
const KEEP = { Condition: { StringEquals: { 's3:ExistingObjectTag/keep': 'true' } } };
const UNLESS_KEPT = { Condition: { StringNotEquals: { 's3:ExistingObjectTag/keep': 'true' } } };
const EVERYTHING = { Action: 's3:*', Resource: '*' };

test('some operation asks for each action, and supplies each key (S3-72a)', () => {
  const needs = OPERATION_NAMES.flatMap(needsOf);
  assert.deepEqual(new Set(needs.map(({ action }) => action)), new Set(ACTION_NAMES));
  assert.deepEqual(new Set(needs.flatMap(({ keys }) => keys)), new Set(ACTION_KEYS));
});

test('a Deny by a key is refused exactly if no route could make it apply (S3-71a)', () => {
  const object = { owner: 'ann', tags: [['t', '*'] as const] };
  for (const action of ACTION_NAMES) {
    for (const key of ACTION_KEYS) {
      const name = key.replace(/\/$/, '/t');
      const Condition = { Null: { [name]: false } };
      const denial = deny(`s3:${action}`, { Resource: '*', Condition });
      const principal = { user: 'ann', policy: keyPolicy(EVERYTHING, denial) };
      const bucket = ACTIONS[action].of === 'service' ? undefined : { name: 'b', owner: 'ann' };
      const values = () => [key === 's3:if-none-match' ? '*' : 'value'];
      const { isAllowed } = decideAccess({ principal, action, bucket, object, values });
      const lacksKey = !hasKey(action, key);
      const isRefused = ofKey(denial).startsWith('error');
      assert.deepEqual([isRefused, isAllowed], [lacksKey, lacksKey], `${action} ${key}`);
    }
  }
});

test('a statement that would protect less than it says is an error', () => {
  const role = { 'aws:PrincipalArn': 'arn:aws:iam::1:role/r' };
  for (const [statement, why] of [
    [deny('s3:DeleteObject', KEEP), /no request for s3:DeleteObject has. It therefore never/],
    [deny(['s3:GetObject', 's3:PutObject'], KEEP), /no request for s3:PutObject/],
    [{ Action: ['s3:GetObject', 's3:DeleteObject'], ...UNLESS_KEPT }, /always holds/],
    [deny(['s3:GetObject', 's3:DeleteBucket']), /does not deny s3:DeleteBucket/],
    [deny('s3:HeadBucket', { Resource: `${ARN}b` }), /which is s3:ListBucket here/],
    [deny(['s3:GetObject', 's3:DeleteBucketCors']), /which is s3:PutBucketCORS here/],
    [deny('s3:RestoreObject'), /no request to this store needs its actions/],
    [deny('s3:GetObject', { Condition: { ArnLike: role } }), /has no roles/],
  ] as const) {
    for (const flaws of [ofKey(statement), ofBucket(statement)]) {
      assert.match(flaws, /^error: the statement 1 /);
      assert.match(flaws, why);
    }
  }
});

test('an Allow that does nothing is an error for a bucket, and a warning for a key', () => {
  const unused = { Action: 's3:RestoreObject' };
  assert.match(ofBucket(unused), /^error: .* allows nothing/);
  assert.match(ofKey(unused), /^warning: .* allows nothing/);
  assert.match(ofKey({ Resource: `${ARN}b` }), /^warning: .* allows nothing/);
  assert.match(ofBucket(deny('s3:*', KEEP)), /^warning: .* s3:PutObject has/);
});

test("Amazon's usual statements have no flaw", () => {
  const both = { Resource: [`${ARN}b`, `${ARN}b/*`] };
  const when = (operator: string, key: string, value: unknown) => ({
    Condition: { [operator]: { [key]: value } },
  });
  for (const statement of [
    deny('s3:*', when('Bool', 'aws:SecureTransport', false)),
    deny('s3:PutObject', when('StringNotEquals', 's3:x-amz-server-side-encryption', 'AES256')),
    deny(['s3:PutObject', 's3:PutObjectAcl'], when('StringLike', 's3:x-amz-acl', 'public*')),
    deny('s3:*', { ...both, ...when('ArnNotLike', 'aws:PrincipalArn', 'arn:aws:iam::1:role/r') }),
    { Action: 's3:*', ...both, ...when('StringLike', 's3:prefix', 'home/*') },
    { Action: ['s3:GetObject', 's3:RestoreObject', 's3:ListBucket'], ...both, ...KEEP },
    { Action: 's3:DeleteObject', ...when('Null', 's3:versionid', true) },
  ]) {
    assert.deepEqual([ofKey(statement), ofBucket(statement)], ['', ''], JSON.stringify(statement));
  }
  assert.equal(ofKey({ Action: 'kms:Decrypt', Resource: 'arn:aws:kms:x' }), '');
});

test('a policy that would deny less than at MinIO is refused with its correction', () => {
  const correction = /^error: .*Write \["arn:aws:s3:::b", "arn:aws:s3:::b\/\*"\] for both/;
  assert.match(ofKey(EVERYTHING, deny('s3:*')), correction);
  assert.equal(ofBucket(EVERYTHING, deny('s3:*')), '');
  assert.match(
    ofKey({ Action: 's3:*', Resource: undefined, NotResource: `${ARN}b/*` }),
    correction,
  );
  assert.match(ofKey(EVERYTHING, deny('s3:*', { Resource: `${ARN}*/*` })), /^error/);
  for (const Resource of [
    [`${ARN}b`, `${ARN}b/*`],
    [`${ARN}01`, `${ARN}01/*`],
    `${ARN}b/?*`,
    `${ARN}b/a/*`,
    `${ARN}b*`,
  ]) {
    assert.equal(ofKey(EVERYTHING, deny('s3:*', { Resource })), '');
  }
  assert.equal(ofKey(EVERYTHING, deny('s3:*'), deny('s3:*', { Resource: `${ARN}b` })), '');
  assert.equal(ofBucket({ ...EVERYTHING, Principal: { AWS: 'bob' } }, deny('s3:*')), '');
});

test('a policy that differs from MinIO in other ways gets a note', () => {
  assert.match(ofKey({ Action: 's3:*' }), /^note: .*cannot list .*"arn:aws:s3:::b"/);
  assert.equal(ofKey({ Action: 's3:*' }, { Action: 's3:ListBucket', Resource: `${ARN}b` }), '');
  assert.match(ofKey(EVERYTHING, deny('s3:DeleteObject')), /^note: .* add s3:DeleteObjectVersion/);
});

test('the users who must exist are the principals, and those whom a condition shuts out', () => {
  const arn = (user: string) => ({ 'aws:PrincipalArn': `arn:aws:iam::1:user/${user}` });
  const policy = bucketPolicy(
    { Principal: { AWS: ['ann', 'arn:aws:iam::bob:root', '*'] } },
    deny('s3:GetObject', { Condition: { ArnEquals: arn('cy'), ArnNotEquals: arn('dee') } }),
    { Condition: { StringNotEquals: { 'aws:userid': ['eve', 'anonymous'] } } },
  );
  assert.deepEqual(usersOf(parsePolicy(policy, 'b')), ['ann', 'bob', 'cy', 'eve']);
});
