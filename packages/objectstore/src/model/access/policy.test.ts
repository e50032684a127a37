import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bucketPolicyText, keyPolicyText } from './named-policies.js';
import { parseNewPolicy } from './new-policies.js';
import { ARN, bucketPolicy, keyPolicy, variable } from './policies.test-support.js';
import { MAX_POLICY_BYTES, parsePolicy } from './policy.js';
import { objectIn, shown, textsIn } from './policy-errors.js';
import { parsePolicyJson } from './policy-json.js';

const actionsOf = (text: string, bucket?: string) => [...parsePolicy(text, bucket)[0]!.actions];

test('only an object is taken for an object, and only texts for texts', () => {
  for (const value of [null, [], 'a', 1, undefined]) {
    assert.throws(() => objectIn(value, 'X'), /X must be an object/);
  }
  for (const value of [null, [], ['a', 1], {}, undefined]) {
    assert.throws(() => textsIn(value, 'X'), /X must be a text or a list of texts/);
  }
  assert.deepEqual([textsIn('a', 'X'), textsIn(['a', 'b'], 'X')], [['a'], ['a', 'b']]);
});

test('a message shows the first 120 characters of a value', () => {
  assert.equal(shown('a'.repeat(118)), `"${'a'.repeat(118)}"`);
  assert.equal(shown('a'.repeat(119)), `"${'a'.repeat(119)}...`);
  assert.equal(shown(undefined), 'nothing');
});

test('a document may have 16 levels and 20 KiB, and no more', () => {
  const nested = (depth: number) => `${'['.repeat(depth)}${']'.repeat(depth)}`;
  assert.equal(JSON.stringify(parsePolicyJson(nested(16))), nested(16));
  assert.throws(() => parsePolicyJson(nested(17)), /more than 16 levels/);
  assert.equal(parsePolicy(keyPolicy({}).padEnd(MAX_POLICY_BYTES)).length, 1);
  assert.throws(() => parsePolicy(keyPolicy({}).padEnd(MAX_POLICY_BYTES + 1)), /20480 bytes/);
});

test('a name counts as repeated only within one object, and a value never does', () => {
  for (const text of ['{"a":"a","b":["a","a"]}', '{"a":{"a":1,"b":1},"b":[{"a":1},{"a":1}]}']) {
    assert.deepEqual(parsePolicyJson(text), JSON.parse(text));
  }
  for (const text of ['{"a":{},"a":1}', '{"a":["}"],"a":1}', '[{"a":"b","a":1}]']) {
    assert.throws(() => parsePolicyJson(text), /"a" twice/);
  }
  assert.throws(() => parsePolicyJson('{'), /it is not JSON/);
});

test('a document needs a statement and a known version, and the later one for variables', () => {
  const { Statement } = JSON.parse(keyPolicy({}));
  const parse = (document: object) => parsePolicy(JSON.stringify(document));
  assert.equal(parse({ Statement, Id: 'a', ID: 'a' }).length, 1);
  assert.throws(() => parse({ Statement, Version: '2020-01-01' }), /its Version must be/);
  assert.throws(() => parse({ Statement, Name: 'a' }), /the document cannot have "Name"/);
  assert.throws(() => parse({ Statement: [] }), /it has no Statement/);
  const own = keyPolicy({ Resource: `${ARN}b/${variable('aws:username')}` });
  assert.throws(() => parsePolicy(own.replace('2012', '2008')), /has a variable, which needs/);
  assert.throws(() => parsePolicy(own.replace('username', 'name')), /the variable "aws:name"/);
  const action = keyPolicy({ Action: `s3:${variable('*')}` });
  assert.throws(() => parsePolicy(action), /has a variable/);
});

test('a statement goes by its Sid or its number, and has each element or its negation', () => {
  const names = parsePolicy(keyPolicy({}, { Sid: 'x' }, {})).map(({ name }) => name);
  assert.deepEqual(names, ['1', '"x"', '3']);
  assert.throws(() => parsePolicy(keyPolicy({ NotAction: '*' })), /either Action or NotAction/);
});

test('actions match in any case, and those that nothing here needs allow nothing', () => {
  assert.deepEqual(actionsOf(keyPolicy({ Action: 'S3:getobjecta??' })), ['GetObjectAcl']);
  assert.deepEqual(actionsOf(bucketPolicy({ Action: 's3:RestoreObject' }), 'b'), []);
});

test('the policy of an access key may name other services, and that of a bucket may not', () => {
  const action = { Action: 'kms:Decrypt' };
  const resource = { Resource: 'arn:aws:kms:::key/1' };
  assert.deepEqual(actionsOf(keyPolicy(action)), []);
  assert.deepEqual(parsePolicy(keyPolicy(resource))[0]?.resources, []);
  assert.throws(() => parsePolicy(bucketPolicy(action), 'b'), /does not know the action/);
  assert.throws(() => parsePolicy(bucketPolicy(resource), 'b'), /a resource is arn/);
});

test("a resource of a bucket's policy must be able to fit that bucket and an action", () => {
  const parse = (change: object) => parsePolicy(bucketPolicy(change), 'b');
  for (const Resource of ['*', `${ARN}?/k`, `${ARN}${variable('aws:username')}/k`]) {
    assert.equal(parse({ Resource }).length, 1);
  }
  const own = `${ARN}${variable('aws:username')}`;
  assert.equal(parse({ Action: 's3:ListBucket', Resource: own }).length, 1);
  assert.equal(parse({ Resource: undefined, NotResource: `${ARN}b` }).length, 1);
  assert.throws(() => parse({ Resource: ARN }), /a resource is arn/);
  assert.throws(() => parse({ Resource: 'b/*' }), /a resource is arn/);
  assert.throws(() => parse({ Resource: `${ARN}bb/*` }), /is not in the bucket b/);
  assert.throws(() => parse({ Action: 's3:ListBucket' }), /no action of the statement 1 applies/);
});

test('each form of a principal leads to the name of a user', () => {
  const usersOf = (Principal: object) =>
    parsePolicy(bucketPolicy({ Principal }), 'b')[0]?.principal?.users;
  const AWS = ['*', 'ann', 'arn:aws:iam::bob:root', 'arn:aws:iam::1:user/team/cy'];
  assert.deepEqual(usersOf({ AWS, CanonicalUser: 'di' }), ['*', 'ann', 'bob', 'cy', 'di']);
  assert.throws(() => usersOf({}), /names nobody/);
  assert.throws(() => usersOf({ AWS: 'an*' }), /is no principal/);
});

test('the latest 256 policies are parsed only once', () => {
  const parse = (n: number) => parsePolicy(keyPolicy({ Action: 'kms:*', Sid: `cached ${n}` }));
  const first = parse(0);
  assert.equal(parse(0), first);
  for (let n = 1; n <= 256; n++) parse(n);
  assert.notEqual(parse(0), first);
});

test('a named policy becomes its document, and any other text stays as it is', () => {
  const writes = ['GetBucketLocation', 'PutObject', 'AbortMultipartUpload'];
  assert.deepEqual(actionsOf(keyPolicyText('writeonly')), writes);
  assert.deepEqual(actionsOf(bucketPolicyText('download', 'b'), 'b'), ['GetObject']);
  for (const textOf of [keyPolicyText, bucketPolicyText]) {
    assert.deepEqual([textOf('{ }', 'b'), textOf({ a: 1 }, 'b')], ['{ }', '{"a":1}']);
  }
});

test('a new Deny is accepted only if it can deny anything', () => {
  for (const change of [
    { Resource: undefined, NotResource: `${ARN}b` },
    { Resource: `${ARN}b/k` },
    { Action: ['kms:Decrypt', 's3:GetObject'] },
    { Action: 's3:ListBucket', Resource: [`${ARN}b/*`, `${ARN}b`] },
  ]) {
    assert.equal(parseNewPolicy(keyPolicy({ Effect: 'Deny', ...change })).length, 1);
  }
  for (const change of [{ Resource: 'arn:aws:kms:::key/1' }, { Action: 'kms:Decrypt' }]) {
    assert.throws(() => parseNewPolicy(keyPolicy({ Effect: 'Deny', ...change })), /denies nothing/);
  }
});
