import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Action, decideAccess, type Principal } from './access.js';

const ACTIONS: readonly Action[] = ['list', 'read', 'inspect', 'write'];
const BUCKET = { name: 'photos', owner: 'alice' };

const allowed = (principal?: Principal, bucket = {}, key?: { isPublic: boolean }) =>
  ACTIONS.filter(
    (one) => decideAccess(principal, one, { ...BUCKET, ...bucket }, key) === 'allowed',
  );

test('the owner and an administrator may do everything, and others nothing', () => {
  assert.deepEqual(allowed({ user: 'alice' }), ACTIONS);
  assert.deepEqual(allowed({ user: 'bob', isAdmin: true }), ACTIONS);
  assert.deepEqual(allowed({ user: 'bob', buckets: ['photos'] }), []);
  assert.deepEqual(allowed(), []);
});

test('the limits of an access key also bind an administrator', () => {
  const admin = { user: 'bob', isAdmin: true };
  assert.deepEqual(allowed({ ...admin, isReadOnly: true }), ['list', 'read', 'inspect']);
  assert.deepEqual(allowed({ ...admin, buckets: ['photos'] }), ACTIONS);
  assert.equal(decideAccess({ ...admin, buckets: [] }, 'list', BUCKET), 'bucket-not-allowed');
});

test('a public bucket opens its listing, and a public key its bytes', () => {
  assert.deepEqual(allowed(undefined, { isPublic: true }, { isPublic: false }), ['list']);
  assert.deepEqual(allowed(undefined, { isPublic: true }), ['list', 'read']);
  assert.deepEqual(allowed(undefined, {}, { isPublic: true }), ['read']);
});
