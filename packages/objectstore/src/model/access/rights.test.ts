import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Action } from './actions.js';
import { type AccessRequest, decideAccess, type Principal, whyNot } from './decide.js';
import { ARN, bucketPolicy, keyPolicy, variable } from './policies.test-support.js';
import { parsePolicy } from './policy.js';
import { decideRead, isBucketShown, isUnlimited } from './rights.js';

const BUCKET = { name: 'b', owner: 'ann' };
const BOB = { user: 'bob' };
const READ: AccessRequest = { principal: BOB, action: 'GetObject', bucket: BUCKET, key: 'k' };
const DENY = { Effect: 'Deny' };

const may = (change: Partial<AccessRequest>) => decideAccess({ ...READ, ...change }).isAllowed;
const withPolicy = (...changes: object[]) => ({ ...BUCKET, policy: bucketPolicy(...changes) });
const bobWith = (...changes: object[]) => ({ ...BOB, policy: keyPolicy(...changes) });
const on = (resource: string) => ({ Resource: ARN + resource });
const listingOf = (prefix: string) => ({
  ...on('b'),
  Action: 's3:ListBucket',
  Condition: { StringEquals: { 'S3:Prefix': prefix, 'aws:Referer': 'r' } },
});

test('a denial leaves only the policy itself to the owner and to administrators', () => {
  const bucket = withPolicy({ ...DENY, Action: '*', Resource: '*' }, { Action: '*', ...on('b') });
  const principals = [{ user: 'ann' }, { ...BOB, isAdmin: true }, BOB, undefined];
  const callers = (action: Action) =>
    principals.map((principal) => may({ principal, action, bucket }));
  assert.deepEqual(callers('GetBucketPolicy'), [true, true, false, false]);
  assert.deepEqual(callers('DeleteBucketPolicy'), [true, true, false, false]);
  assert.deepEqual(callers('GetBucketPolicyStatus'), [false, false, false, false]);
});

test('a request without a bucket needs credentials, and a policy that names its action', () => {
  const lists = (principal?: Principal) =>
    may({ principal, action: 'ListAllMyBuckets', bucket: undefined });
  const all = { Action: 's3:*' };
  assert.equal(lists(), false);
  assert.equal(lists({ ...BOB, buckets: ['b'] }), true);
  assert.equal(lists(bobWith({})), false);
  assert.equal(lists(bobWith(all)), true);
  assert.equal(lists(bobWith({ ...all, Resource: undefined, NotResource: `${ARN}b` })), true);
  assert.equal(lists(bobWith(all, { ...all, ...DENY })), true);
  assert.equal(lists(bobWith(all, { ...all, ...DENY, Resource: '*' })), false);
});

test('RestrictPublicBuckets turns off a public policy, and no other', () => {
  const publicAccessBlock = {
    blockPublicAcls: false,
    ignorePublicAcls: false,
    blockPublicPolicy: false,
    restrictPublicBuckets: true,
  };
  const reads = (Principal: unknown) =>
    may({ bucket: { ...withPolicy({ Principal }), publicAccessBlock } });
  assert.deepEqual([reads('*'), reads({ AWS: 'bob' })], [false, true]);
});

test('a link is judged by the name of the real bucket, and a denial also by its own', () => {
  const real = { volume: 'v', bucket: 'real' };
  const bucket = { name: 'link', owner: 'ann', link: { source: real, real, s3Name: 's3' } };
  const names = ['link', 's3', 'real'];
  const allowing = (principalOf: (name: string) => Principal) =>
    names.filter((name) => may({ bucket, principal: principalOf(name) }));
  const anything = { Resource: '*' };
  const except = (name: string) => ({ Resource: undefined, NotResource: `${ARN}${name}/*` });
  assert.deepEqual(
    allowing((name) => bobWith(on(`${name}/*`))),
    ['s3'],
  );
  assert.deepEqual(
    allowing((name) => ({ user: 'ann', buckets: [name] })),
    ['s3'],
  );
  assert.deepEqual(
    allowing((name) => bobWith(anything, { ...DENY, ...on(`${name}/*`) })),
    ['real'],
  );
  assert.deepEqual(
    allowing((name) => bobWith(anything, { ...DENY, ...except(name) })),
    ['s3'],
  );
  assert.equal(may({ bucket: { ...bucket, policy: bucketPolicy(on('real/*')) } }), true);
});

test('the caller, the bucket and the tags of the object give their condition keys', () => {
  const object = { owner: 'cy', tags: [['team', 'red'] as const, ['Team', 'blue'] as const] };
  const holds = (Condition: object, principal: Principal | undefined) =>
    may({ principal, object, bucket: withPolicy({ Condition }), values: () => ['sent'] });
  for (const [key, ofBob, ofAnyone] of [
    ['aws:username', 'bob', undefined],
    ['aws:userid', 'bob', 'anonymous'],
    ['aws:PrincipalAccount', 'bob', 'anonymous'],
    ['aws:PrincipalArn', 'arn:aws:iam:::user/bob', undefined],
    ['aws:PrincipalType', 'User', 'Anonymous'],
    ['aws:PrincipalIsAWSService', 'false', undefined],
    ['s3:ResourceAccount', 'ann', 'ann'],
    ['s3:ExistingObjectTag/Team', 'blue', 'blue'],
    ['aws:Referer', 'sent', 'sent'],
    // A read has no such key, whatever its route supplies.
    ['s3:RequestObjectTag/Team', undefined, undefined],
  ] as const) {
    const is = (value?: string) =>
      value === undefined ? { Null: { [key]: true } } : { StringEquals: { [key]: value } };
    assert.deepEqual([holds(is(ofBob), BOB), holds(is(ofAnyone), undefined)], [true, true], key);
  }
});

test('a statement that does not apply says why', () => {
  const why = (change: object) => whyNot(parsePolicy(bucketPolicy(change), 'b')[0]!, READ);
  const allBut = (AWS: string) => ({ ...DENY, Principal: undefined, NotPrincipal: { AWS } });
  assert.equal(why(allBut('ann')), undefined);
  assert.equal(why(allBut('bob')), 'it is about other principals');
  assert.equal(why({ Action: 's3:PutObject' }), 'it is about other actions');
  assert.equal(why(on('b/other')), 'it is about other resources');
  assert.equal(
    why({ Condition: { Bool: { 'aws:SecureTransport': true } } }),
    'its condition Bool aws:SecureTransport "true" does not hold',
  );
});

test('in a snapshot a write is judged by its own path, and an old ACL grants nothing', () => {
  const key = '.snapshot/one/k';
  const inSnapshots = (change: object) => ({ ...withPolicy(change), snapshotCount: 1 });
  const bucket = inSnapshots({ Action: 's3:PutObject', ...on('b/k') });
  assert.equal(may({ bucket, action: 'PutObject', key }), false);
  const object = { owner: 'ann', isPublic: true };
  assert.deepEqual([may({ bucket, object }), may({ bucket, object, key })], [true, false]);
  const values = (name: string) => [name === 'aws:Referer' ? 'r' : key];
  assert.equal(may({ bucket: inSnapshots(listingOf('k')), action: 'ListBucket', values }), true);
});

test('a missing key is told to whoever may list it, and to a signed reader', () => {
  const told = (change: object, more: Partial<AccessRequest> = {}) =>
    [BOB, undefined].map(
      (principal) =>
        decideRead({ ...READ, principal, bucket: withPolicy(change), values: () => ['r'], ...more })
          .isAllowed,
    );
  assert.deepEqual(told(listingOf('k')), [true, true]);
  assert.deepEqual(told(listingOf('other')), [false, false]);
  assert.deepEqual(told({}), [true, false]);
  assert.deepEqual(told({}, { object: { owner: 'ann' } }), [true, true]);
  assert.deepEqual(told(listingOf('k'), { object: { owner: 'ann' } }), [false, false]);
  assert.deepEqual(told(listingOf('k'), { action: 'GetBucketAcl' }), [false, false]);
});

test('a refused read of a missing key gives the reason of the read', () => {
  const request = { ...READ, principal: undefined, bucket: withPolicy(DENY) };
  const reason = "The statement 1 of the bucket's policy denies s3:GetObject.";
  assert.deepEqual(decideRead(request), { isAllowed: false, reason });
});

test('each limit of an access key counts as one', () => {
  const limits = [{}, { isReadOnly: true }, { buckets: [] }, { policy: '' }, { sessionPolicy: '' }];
  assert.deepEqual(
    limits.map((limit) => isUnlimited({ ...BOB, ...limit })),
    [true, false, false, false, false],
  );
});

test("a listing shows the user's own buckets, or else those that the key's policy allows", () => {
  const shown = (principal: Principal) =>
    ['b', 'bob'].filter((name) => isBucketShown(principal, { name, owner: 'ann' }));
  assert.deepEqual(shown(BOB), []);
  assert.deepEqual(shown({ user: 'ann' }), ['b', 'bob']);
  assert.deepEqual(shown({ ...BOB, isAdmin: true, buckets: ['b'] }), ['b']);
  assert.deepEqual(shown(bobWith({})), ['b']);
  assert.deepEqual(shown(bobWith(on('bob'))), ['bob']);
  assert.deepEqual(shown(bobWith(on(`${variable('aws:username')}/*`))), ['bob']);
  assert.deepEqual(shown(bobWith(on(`${variable('aws:Referer')}/*`))), []);
  assert.deepEqual(shown(bobWith({ Resource: undefined, NotResource: `${ARN}b` })), ['bob']);
  assert.deepEqual(shown(bobWith(DENY)), []);
  assert.deepEqual(shown(bobWith({ Action: 's3:ListAllMyBuckets', Resource: '*' })), []);
});
