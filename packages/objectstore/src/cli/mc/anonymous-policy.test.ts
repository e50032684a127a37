import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNewPolicy } from '../../model/access/new-policies.js';
import { ARN } from '../../model/access/policy.js';
import { type Permission, withAnonymous } from './anonymous-policy.js';

test('only what anyone is allowed below the prefix is replaced', () => {
  const Statement = [
    { Effect: 'Deny', Principal: '*', Action: 's3:GetObject', Resource: `${ARN}app/secret` },
    { Effect: 'Allow', Principal: { AWS: 'bob' }, Action: 's3:GetObject', Resource: `${ARN}app/*` },
  ];
  let policy = JSON.stringify({ Statement });
  const set = (permission: Permission, prefix = ''): string[] => {
    policy = withAnonymous(policy, permission, 'app', prefix)!;
    parseNewPolicy(policy, 'app');
    const all: typeof Statement = JSON.parse(policy).Statement;
    assert.deepEqual(all.slice(0, 2), Statement);
    return all.slice(2).map(({ Resource }) => `${Resource}`.slice(ARN.length));
  };
  assert.deepEqual(set('download', 'a/'), ['app/a/*']);
  assert.deepEqual(set('upload', 'b/'), ['app/a/*', 'app/b/*']);
  assert.deepEqual(set('none', 'a/'), ['app/b/*']);
  assert.deepEqual(set('public'), ['app', 'app/*']);
  assert.throws(() => set('none', 'a/'), /rights on more than app\/a/);
  assert.deepEqual(set('private'), []);
  assert.equal(withAnonymous(undefined, 'none', 'app', ''), undefined);
});
