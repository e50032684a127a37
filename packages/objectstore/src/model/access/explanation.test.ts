import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AccessRequest, AccessTarget } from './decide.js';
import { explanationOf, parseContext } from './explanation.js';
import { ARN, bucketPolicy } from './policies.test-support.js';

const ANN = { principal: { user: 'ann' } };
const PUT = { ...ANN, action: 'PutObject' } as const;
const PUBLIC = { 's3:x-amz-acl': 'public-read' };
const publicAccessBlock = {
  blockPublicAcls: true,
  ignorePublicAcls: true,
  blockPublicPolicy: true,
  restrictPublicBuckets: true,
};

/** By default, about a read without credentials. */
function explain(settings: Partial<AccessTarget>, request: Partial<AccessRequest>, context = {}) {
  const bucket = { name: 'b', owner: 'ann', ...settings };
  const whole = {
    principal: undefined,
    action: 'GetObject',
    bucket,
    key: 'k',
    ...request,
  } as const;
  return explanationOf(whole, parseContext(context, 0));
}

test('each key that a relevant statement reads and the question lacks is named', () => {
  const Condition = {
    Bool: { 'aws:SecureTransport': false },
    NotIpAddress: { 'aws:sourceip': '10.0.0.0/8' },
    StringEquals: { 'aws:username': 'ann' },
  };
  const other = { Resource: `${ARN}b/other`, Condition: { Null: { 'aws:Referer': true } } };
  const policy = bucketPolicy({ Effect: 'Deny', Condition }, other);
  const address =
    'aws:SourceIp was not given, and is taken as absent. ' +
    'Give it with --context aws:SourceIp=VALUE.';
  const plain = explain({ policy }, ANN);
  assert.equal(plain.isAllowed, false);
  assert.match(`${plain.assumptions[0]}`, /^aws:SecureTransport was not given, .* as false\./);
  assert.deepEqual(plain.assumptions.slice(1), [address]);
  const secure = explain({ policy }, ANN, { 'aws:securetransport': 'true' });
  assert.deepEqual([secure.isAllowed, secure.assumptions], [true, [address]]);
  const open = { policy: bucketPolicy({ Action: 's3:PutObject' }) };
  assert.match(`${explain(open, { action: 'PutObject' }).assumptions}`, /allow-anonymous-writes/);
});

test('a write that the policies allow is denied if the store would refuse it', () => {
  const group = { 's3:x-amz-grant-read': 'uri="http://acs.amazonaws.com/groups/global/AllUsers"' };
  const policy = bucketPolicy({ Action: 's3:PutObject' });
  const ofBob = { ...PUT, principal: { user: 'bob' } };
  for (const [settings, request, context, why] of [
    [{ publicAccessBlock }, PUT, PUBLIC, /BlockPublicAcls/],
    [{ publicAccessBlock }, { ...ANN, action: 'PutObjectAcl' }, group, /BlockPublicAcls/],
    [{ objectOwnership: 'BucketOwnerEnforced' }, PUT, PUBLIC, /turned ACLs off/],
    [{ snapshotCount: 1 }, { ...PUT, key: '.snapshot/one/k' }, {}, /snapshot is read-only/],
    [{ policy }, ofBob, PUBLIC, /also needs s3:PutObjectAcl/],
    [{ policy }, ofBob, { 's3:RequestObjectTag/a': 'b' }, /also needs s3:PutObjectTagging/],
  ] as const) {
    const { isAllowed, reason } = explain(settings, request, context);
    assert.equal(isAllowed, false, `${why}`);
    assert.match(reason, why);
    assert.equal(explain(settings, { ...request, key: 'k' }).isAllowed, true, `${why}`);
  }
});

test('the public access block is named if it is what refuses a read', () => {
  const object = { owner: 'ann', isPublic: true };
  const policy = bucketPolicy({});
  assert.match(explain({ publicAccessBlock, policy }, {}).reason, /RestrictPublicBuckets/);
  assert.match(explain({ publicAccessBlock }, { object }).reason, /IgnorePublicAcls/);
  assert.match(explain({ publicAccessBlock }, {}).reason, /needs credentials/);
});

test('the statement that decides is said to apply, in whichever form it fits the request', () => {
  const policy = bucketPolicy(
    { Resource: `${ARN}b/s*` },
    { Effect: 'Deny', Resource: `${ARN}b/secret` },
  );
  const applying = (request: Partial<AccessRequest>) =>
    explain({ policy, snapshotCount: 1 }, request).statements.map((one) => / applies/.test(one));
  assert.deepEqual(applying({ key: '.snapshot/one/secret' }), [true, true]);
  assert.deepEqual(applying({ key: '.snapshot/one/shown' }), [true, false]);
  assert.deepEqual(applying({ key: 'secret', action: 'GetObjectVersion' }), [false, true]);
  assert.deepEqual(applying({ key: 'shown', action: 'GetObjectAttributes' }), [true, false]);
  const closed = { policy: bucketPolicy({ Effect: 'Deny', Action: 's3:*', Resource: '*' }) };
  const { statements } = explain(closed, { ...ANN, action: 'PutBucketPolicy' });
  assert.match(`${statements}`, /does not apply: the owner/);
});
