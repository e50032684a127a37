import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { type AccessRequest, decideAccess } from './decide.js';
import { matches, parsePattern } from './patterns.js';
import { ARN, bucketPolicy, variable } from './policies.test-support.js';
import { parsePolicy } from './policy.js';

const KMS_KEY = 's3:x-amz-server-side-encryption-aws-kms-key-id';
const BOB = { user: 'bob' };

/** Whether a statement with this condition applies to a request with this value. */
function applies(Effect: string, [operator, key, wanted]: string[], given?: string): boolean {
  const action = key === 's3:prefix' ? 'ListBucket' : 'PutObject';
  const all = { Action: `s3:${action}`, Resource: '*' };
  const statement = { ...all, Effect, Condition: { [operator!]: { [key!]: wanted } } };
  const policy = bucketPolicy(statement, ...(Effect === 'Deny' ? [all] : []));
  const bucket = { name: 'b', owner: 'ann', policy };
  const values = () => (given === undefined ? [] : [given]);
  const { isAllowed } = decideAccess({ principal: BOB, action, bucket, key: 'k', values });
  return isAllowed === (Effect === 'Allow');
}

test('each spelling of a value gets the same decision (S3-72b)', () => {
  for (const [operator, key, wanted, given, expected] of [
    ['ArnEquals', 'aws:PrincipalArn', 'arn:aws:iam::111122223333:user/bob', '', true],
    ['ArnEquals', 'aws:PrincipalArn', 'arn:aws:iam::1:user/team/bob', '', true],
    ['StringEquals', 'aws:PrincipalArn', 'arn:aws:iam::bob:root', '', true],
    ['ArnLike', 'aws:PrincipalArn', 'arn:aws:iam::1:user/b*', '', true],
    ['ArnLike', 'aws:PrincipalArn', 'arn:aws:iam::1:user/team/*', '', false],
    ['StringLike', 's3:x-amz-copy-source', '/b/my%20files/*', 'b/my files/k', true],
    ['StringLike', 's3:x-amz-copy-source', 'b/%2A', 'b/k', false],
    ['StringEquals', 's3:x-amz-grant-read', 'id="cy"', ' ID = cy', true],
    ['StringEquals', 's3:x-amz-grant-read', 'id=cy, id=dee', 'id=dee,emailAddress="cy"', true],
    ['ArnEquals', KMS_KEY, 'arn:aws:kms:*:1:key/main', 'alias/main', true],
    ['StringEquals', KMS_KEY, 'main', 'arn:aws:kms:main', true],
    ['StringEquals', 's3:if-match', '"abc"', 'abc', true],
    ['Null', 's3:if-match', 'false', '*', false],
    ['Null', 's3:if-none-match', 'false', '*', true],
    ['Null', 's3:if-none-match', 'false', '"abc"', false],
    ['StringEquals', 's3:prefix', '', undefined, true],
    ['Null', 's3:prefix', 'true', '', true],
    ['IpAddress', 'aws:SourceIp', '::/0', '10.0.0.1', false],
    ['IpAddress', 'aws:SourceIp', '::/0', '::ffff:10.0.0.1', false],
    ['IpAddress', 'aws:SourceIp', '::/0', '::1', true],
    ['IpAddress', 'aws:SourceIp', '0.0.0.0/0', '::1', false],
    ['IpAddress', 'aws:SourceIp', '10.0.0.0/8', '::ffff:10.0.0.1', true],
    ['IpAddress', 'aws:SourceIp', '::ffff:10.0.0.0/104', '10.0.0.1', true],
  ] as const) {
    const results = ['Allow', 'Deny'].map((one) => applies(one, [operator, key, wanted], given));
    assert.deepEqual(results, [expected, expected], `${key} ${wanted} ${given}`);
  }
});

test('a second grantee is not allowed with the first, and does not hide it from a Deny', () => {
  const results = ['StringEquals', 'StringNotEquals'].flatMap((operator) =>
    ['Allow', 'Deny'].map((effect) =>
      applies(effect, [operator, 's3:x-amz-grant-read', 'id=cy'], 'id=cy,id=dee'),
    ),
  );
  assert.deepEqual(results, [false, true, false, true]);
});

test('a Deny holds for an implied action, and for the only version of an object', () => {
  const may = (Action: string, action: AccessRequest['action'], more = {}) => {
    const policy = bucketPolicy({ Effect: 'Deny', Action, Resource: '*' });
    const bucket = { name: 'b', owner: 'bob', policy, ...more };
    return decideAccess({ principal: BOB, action, bucket, key: 'k' }).isAllowed;
  };
  assert.equal(may('s3:GetBucketLocation', 'GetBucketLocation'), false);
  assert.equal(may('s3:ListBucket', 'GetBucketLocation'), true);
  assert.equal(may('s3:GetObjectAttributes', 'GetObjectAttributes'), false);
  assert.equal(may('s3:GetObject', 'GetObjectAttributes'), false);
  assert.equal(may('s3:DeleteObject', 'DeleteObjectVersion'), false);
  assert.equal(may('s3:DeleteObject', 'DeleteObjectVersion', { versioning: 'enabled' }), true);
});

const SYNTAX = { hasWildcards: true, hasVariables: false };

test('runs that are longer than a word of the matcher fit what their expressions fit', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'aaaaaaab'), minLength: 100, maxLength: 140 });
  const edits = fc.array(fc.tuple(fc.nat(90), fc.constantFrom(...'??ab*')), { maxLength: 4 });
  await fc.assert(
    fc.property(text, fc.nat(30), fc.nat(90), edits, (whole, start, length, changes) => {
      const run = [...whole.slice(start, start + length)];
      for (const [at, one] of changes) if (at < run.length) run[at] = one;
      const pattern = `*${run.join('')}*`;
      const expression = new RegExp(run.join('').replaceAll('?', '.').replaceAll('*', '.*'));
      assert.equal(matches(parsePattern(pattern, SYNTAX), whole), expression.test(whole));
    }),
    { numRuns: 500 },
  );
});

test('the steps of a match grow with the text, and not with text times pattern (S3-70a)', () => {
  for (const text of [`*${'a'.repeat(500)}b`, `*${'a?'.repeat(250)}b*`, `${'*a'.repeat(250)}b*`]) {
    let steps = 0;
    const spend = (count: number): void => {
      steps += count;
    };
    const values = Object.assign(() => undefined, { spend });
    assert.equal(matches(parsePattern(text, SYNTAX), 'a'.repeat(1000), values), false);
    assert.ok(steps < 40_000, `${steps}`);
  }
});

test('a decision that would take too many steps is a refusal that says so (S3-70a)', () => {
  const wanted = Array.from({ length: 2000 }, (_, at) => `*x${at}*`);
  const Condition = { StringLike: { 'aws:Referer': wanted } };
  const bucket = { name: 'b', owner: 'bob', policy: bucketPolicy({ Effect: 'Deny', Condition }) };
  const reasonFor = (length: number) => {
    const values = () => ['a'.repeat(length)];
    return decideAccess({ principal: BOB, action: 'GetObject', bucket, key: 'k', values }).reason;
  };
  assert.match(reasonFor(500), /belongs to this access key's user/);
  assert.match(reasonFor(30_000), /take too long/);
});

test('a variable that is mostly spaces is refused at once', { timeout: 5000 }, () => {
  const Resource = `${ARN}b/${variable(`${' '.repeat(19_000)},x`)}`;
  assert.throws(() => parsePolicy(bucketPolicy({ Resource }), 'b'), /not know the variable/);
});
