import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNewPolicy } from './new-policies.js';
import { parsePolicy } from './policy.js';

function policyOf(Effect: string, action: string, resource: string, more = {}): string {
  const Statement = { Effect, Action: `s3:${action}`, Resource: `arn:aws:s3:::${resource}` };
  return JSON.stringify({ Version: '2012-10-17', Statement: { ...Statement, ...more } });
}

test('a new policy whose Deny would deny nothing is refused, and a stored one is read', () => {
  for (const [action, resource, why] of [
    ['GetObject', 'photos', /denies nothing/],
    ['ListBucket', 'photos/*', /denies nothing/],
    ['GetObject', 'Photos/private/*', /"P" in the name of its bucket/],
    ['GetObject', ' photos/*', /" " in the name of its bucket/],
    ['GetObject', '/photos/*', /"\/" in the name of its bucket/],
    ['GetObject', 'photos/private/* ', /ends with white space/],
    ['GetObject', 'photos/private/*\u200b', /ends with white space/],
  ] as const) {
    const text = policyOf('Deny', action, resource);
    assert.throws(() => parseNewPolicy(text), why);
    assert.equal(parsePolicy(text).length, 1);
  }
  const ofBucket = policyOf('Deny', 'GetObject', 'photos/* ', { Principal: '*' });
  assert.throws(() => parseNewPolicy(ofBucket, 'photos'), /ends with white space/);
});

test('wildcards, variables, any key, and an Allow that fits nothing are accepted', () => {
  for (const [effect, action, resource] of [
    ['Deny', 'GetObject', 'photos*'],
    ['Deny', 'GetObject', 'photos/My Files/*'],
    ['Deny', '*', 'photos'],
    ['Deny', 'GetObject', `home-\${aws:username}/A*`],
    ['Allow', 'GetBucketLocation', 'photos/*'],
  ] as const) {
    assert.equal(parseNewPolicy(policyOf(effect, action, resource)).length, 1);
  }
});
