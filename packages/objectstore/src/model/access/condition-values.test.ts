import assert from 'node:assert/strict';
import { test } from 'node:test';
import { flawsOf } from './flaws.js';
import { parseNewPolicy } from './new-policies.js';
import { bucketPolicy, keyPolicy, variable } from './policies.test-support.js';
import { parsePolicy } from './policy.js';

const SSE = 's3:x-amz-server-side-encryption';

const flawsIn = (text: string): string =>
  flawsOf(parsePolicy(text))
    .map(({ severity, text }) => `${severity}: ${text}`)
    .join();

function flawsWith(Effect: string, operator: string, key: string, value: unknown): string {
  const Condition = { [operator]: { [key]: value } };
  return flawsIn(keyPolicy({ Effect, Action: 's3:PutObject', Condition }));
}

test('a Deny by a value that its key never has is refused with the correction (S3-71c)', () => {
  for (const [operator, key, value, correction] of [
    ['StringEquals', 'aws:SecureTransport', 'False', /Write "false"$/],
    ['StringEquals', 'aws:SourceIp', '127.0.0.0/8', /with IpAddress/],
    ['StringLike', 'aws:SourceIp', '127.*/8', /with IpAddress/],
    ['StringEquals', 's3:x-amz-acl', ['private', 'public_read'], /Write "public-read"$/],
    ['StringEqualsIfExists', 's3:x-amz-acl', 'Public-Read', /Write "public-read"$/],
    ['StringEquals', 's3:x-amz-acl', 'public*', /Wildcards need StringLike/],
    ['StringLike', 's3:x-amz-acl', 'Public*', /Write one of private, public-read,/],
    ['StringEquals', 's3:authType', 'REST-QUERYSTRING', /Write "REST-QUERY-STRING"$/],
    ['StringEquals', 'aws:PrincipalType', 'anonymous', /Write "Anonymous"$/],
    ['StringEquals', 's3:signatureversion', 'v2', /Write one of AWS, /],
    ['StringEquals', 's3:x-amz-grant-read', 'bob', /Write id=USER/],
    ['StringEquals', 's3:x-amz-content-sha256', 'unsigned-payload', /Write UNSIGNED-PAYLOAD/],
    ['StringEquals', 's3:signatureAge', '10m', /a whole number/],
    ['NumericLessThan', 'aws:CurrentTime', 2030, /DateLessThan/],
    ['Bool', SSE, false, /StringEquals or StringNotEquals, with one of AES256/],
  ] as const) {
    const flaws = flawsWith('Deny', operator, key, value);
    assert.match(flaws, /^error: /, key);
    assert.match(flaws, correction);
  }
});

test('such a value is refused if it lets more through, and gets a warning if less', () => {
  assert.match(flawsWith('Allow', 'StringNotEquals', SSE, 'aes256'), /^error: .*"AES256"$/);
  assert.match(flawsWith('Deny', 'StringNotEquals', SSE, 'aes256'), /^warning: .*"AES256"$/);
  assert.match(flawsWith('Allow', 'StringEquals', SSE, 'aes256'), /^warning: .*"AES256"$/);
  assert.match(flawsWith('Deny', 'StringEquals', 'aws:Referer', 'a/*'), /^note: .*StringLike/);
});

test("Amazon's values, wildcards and variables have no flaw", () => {
  for (const [operator, key, value] of [
    ['StringEquals', 's3:x-amz-acl', ['aws-exec-read', 'log-delivery-write', 'bucket-owner-read']],
    ['StringLike', 's3:x-amz-acl', ['public*', '*', '?rivate']],
    ['StringEqualsIgnoreCase', 's3:x-amz-acl', 'Public-Read'],
    ['StringEquals', 's3:x-amz-acl', variable('s3:RequestObjectTag/acl')],
    ['StringEquals', SSE, ['AES256', 'aws:kms', 'aws:kms:dsse']],
    ['StringEquals', 's3:x-amz-storage-class', ['GLACIER', 'DEEP_ARCHIVE', 'EXPRESS_ONEZONE']],
    ['StringEquals', 'aws:PrincipalType', ['Account', 'AssumedRole', 'FederatedUser']],
    ['StringEquals', 's3:x-amz-grant-full-control', ['id="bob"', 'emailAddress=a@b.example']],
    ['StringEquals', 's3:if-none-match', '*'],
    ['StringEquals', 'aws:SourceIp', '10.0.0.1'],
    ['StringLike', 'aws:SourceIp', '10.*'],
    ['Bool', 'aws:SecureTransport', 'False'],
    ['DateLessThan', 'aws:EpochTime', '2030-01-01'],
    ['NumericLessThan', 's3:RequestObjectTag/size', 3],
    ['Null', SSE, true],
  ] as const) {
    assert.equal(flawsWith('Deny', operator, key, value), '', key);
  }
});

test("Amazon's managed policies are accepted with a note, and a misspelt action is not", () => {
  for (const Action of [
    ['s3:Get*', 's3:List*', 's3:Describe*', 's3-object-lambda:Get*', 's3-object-lambda:List*'],
    ['s3:*', 's3-object-lambda:*'],
  ]) {
    assert.match(flawsIn(keyPolicy({ Action, Resource: '*' })), /^note: .*only Amazon has/);
  }
  assert.match(flawsIn(keyPolicy({ Effect: 'Deny', Action: 's3:Describe*' })), /^error: /);
  assert.throws(() => parsePolicy(keyPolicy({ Action: ['s3:Get*', 's3:Lsit*'] })), /s3:Lsit/);
  assert.throws(() => parsePolicy(bucketPolicy({ Action: 's3:Describe*' }), 'b'), /not know/);
});

test('an unknown action or key is refused with what to do instead', () => {
  for (const [change, next] of [
    [{ Action: 's3:HeadObject' }, /Write s3:GetObject,/],
    [{ Action: 's3:ListObjectsV2' }, /Write s3:ListBucket,/],
    [{ Action: 'admin:*', Resource: undefined }, /--admin/],
    [{ Condition: { Bool: { 'aws:ViaAWSService': false } } }, /take that key out/],
    [{ Condition: { NumericLessThan: { 's3:TlsVersion': 1.2 } } }, /aws:SecureTransport/],
    [{ Condition: { Null: { 'aws:SourceVpc': true } } }, /Remove the condition/],
  ] as const) {
    assert.throws(() => parseNewPolicy(keyPolicy(change)), next);
  }
});
