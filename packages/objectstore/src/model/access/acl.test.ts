import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Grant } from '../namespace.js';
import { anyoneMayRead, fullControlOf, isPlainAcl, isPublicGrant } from './acl.js';
import { ACTION_NAMES, ACTIONS, type Action, forVersion } from './actions.js';
import { type AccessRequest, decideAccess } from './decide.js';

const PUBLIC: Grant = { group: 'AllUsers', permission: 'READ' };
const BUCKET = { name: 'b', owner: 'ann' };

/** The actions that bob may do. */
function rightsOf(request: Partial<AccessRequest>): Action[] {
  const whole = { principal: { user: 'bob' }, bucket: BUCKET, key: 'k', ...request };
  return ACTION_NAMES.filter((action) => decideAccess({ ...whole, action }).isAllowed);
}

const withGrants = (owner: string, ...grants: Grant[]) => ({ name: 'b', owner, grants });

test('each permission of a bucket allows exactly its actions', () => {
  const given = (permission: Grant['permission']) =>
    rightsOf({ bucket: withGrants('ann', { user: 'bob', permission }) });
  assert.deepEqual(given('READ'), ['ListBucket', 'ListBucketVersions', 'GetBucketLocation']);
  assert.deepEqual(given('READ_ACP'), ['GetBucketAcl']);
  assert.deepEqual(given('WRITE_ACP'), ['PutBucketAcl']);
  assert.deepEqual(given('WRITE'), [
    'ListBucketMultipartUploads',
    'PutObject',
    'DeleteObject',
    'AbortMultipartUpload',
    'ListMultipartUploadParts',
  ]);
  assert.equal(given('FULL_CONTROL').length, 10);
});

test('the owner of an object has its ACL only with stored grants, and nothing else', () => {
  assert.deepEqual(rightsOf({ object: { owner: 'bob' } }), []);
  assert.deepEqual(rightsOf({ object: withGrants('cy') }), []);
  assert.deepEqual(rightsOf({ object: withGrants('bob') }), [
    'GetObjectAcl',
    'GetObjectVersionAcl',
    'PutObjectAcl',
    'PutObjectVersionAcl',
  ]);
});

test('a grant holds for its user or its group, unless the bucket turns it off', () => {
  const readers = (grantee: Partial<Grant>, settings: object = {}) =>
    ['bob', 'cy', undefined].filter(
      (user) =>
        decideAccess({
          principal: user === undefined ? undefined : { user },
          action: 'GetObject',
          bucket: { ...BUCKET, ...settings },
          object: withGrants('ann', { ...grantee, permission: 'READ' }),
        }).isAllowed,
    );
  assert.deepEqual(readers({ user: 'bob' }), ['bob']);
  assert.deepEqual(readers({ group: 'AuthenticatedUsers' }), ['bob', 'cy']);
  assert.deepEqual(readers({ group: 'AllUsers' }), ['bob', 'cy', undefined]);
  assert.deepEqual(readers({ group: 'LogDelivery' }), []);
  const ignoring = { publicAccessBlock: { ignorePublicAcls: true } };
  assert.deepEqual(readers({ group: 'AuthenticatedUsers' }, ignoring), []);
  assert.deepEqual(readers({ user: 'bob' }, ignoring), ['bob']);
  assert.deepEqual(readers({ user: 'bob' }, { objectOwnership: 'BucketOwnerEnforced' }), []);
});

test("an ACL is plain with the owner's full control and at most a public read", () => {
  const own = fullControlOf('ann');
  const acls = [[own], [PUBLIC, own], [PUBLIC], [own, fullControlOf('bob')]];
  assert.deepEqual(
    acls.map((grants) => isPlainAcl('ann', grants)),
    [true, true, false, false],
  );
  const others = [[], [own, PUBLIC], [fullControlOf('bob')], [{ ...own, permission: 'READ' }]];
  for (const grants of [...others, [{ ...PUBLIC, group: 'LogDelivery' }, own]]) {
    assert.equal(isPlainAcl('ann', grants), false);
  }
  assert.deepEqual(acls.map(anyoneMayRead), [false, true, true, false]);
  assert.deepEqual([own, PUBLIC].map(isPublicGrant), [false, true]);
});

test('an action is a write unless it gets, lists or listens', () => {
  for (const action of ACTION_NAMES) {
    assert.equal(ACTIONS[action].isWrite, !/^(Get|List)/.test(action), action);
  }
});

test('a request that names a version needs the action for versions, if there is one', () => {
  assert.equal(forVersion('GetObjectAcl', undefined), 'GetObjectAcl');
  assert.equal(forVersion('GetObjectAcl', 'null'), 'GetObjectVersionAcl');
  assert.equal(forVersion('GetObjectRetention', 'null'), 'GetObjectRetention');
});
