/** An unknown claim never grants what some value of that claim would not (spec: O-150d). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isLeftOut } from './claims.js';
import { decideAccess } from './decide.js';
import { ARN, keyPolicy, variable } from './policies.test-support.js';
import { isBucketShown } from './rights.js';

const UNKNOWN = { groups: { _claim_names: ['groups'] }, email: { email_verified: ['false'] } };
const VALUES = [[], ['a'], ['b'], ['a', 'b']];
const ALL = { Effect: 'Allow', Action: 's3:*', Resource: `${ARN}files/*` };

/** Every way in which a statement can read a claim. */
function* readingsOf(key: string) {
  for (const set of ['', 'ForAnyValue:', 'ForAllValues:']) {
    for (const operator of ['StringEquals', 'StringNotEquals', 'StringLike', 'StringNotLike']) {
      for (const name of [operator, `${operator}IfExists`]) {
        for (const Condition of [
          { [key]: 'a' },
          { [key.toUpperCase()]: 'a' },
          { 'aws:username': variable(key) },
        ]) {
          yield { Resource: ALL.Resource, Condition: { [set + name]: Condition } };
        }
      }
    }
  }
  for (const is of ['true', 'false'])
    yield { Resource: ALL.Resource, Condition: { Null: { [key]: is } } };
  for (const element of ['Resource', 'NotResource']) {
    for (const name of [key, `${key}, 'a'`]) yield { [element]: `${ARN}files/${variable(name)}/*` };
  }
}

const textOf = (...Statement) => JSON.stringify({ Version: '2012-10-17', Statement });

/** The fields of a request in which each kind of policy has these statements. */
const KINDS = {
  "a key's": (all) => ({ principal: { policy: textOf(...all) } }),
  'an attached': (all) => ({
    principal: { needsPolicy: true, attached: [{ name: 'p', text: textOf(...all) }] },
  }),
  "a session's": (all) => ({ principal: { isAdmin: true, sessionPolicy: textOf(...all) } }),
  "a service account's": (all) => ({ principal: { isAdmin: true, limitPolicy: textOf(...all) } }),
  "a bucket's": (all) => ({
    bucket: { policy: textOf(...all.map((one) => ({ ...one, Principal: { AWS: 'a' } }))) },
  }),
};

for (const [kind, fieldsOf] of Object.entries(KINDS)) {
  test(`in ${kind} policy, an unknown claim gets only what every value would get`, () => {
    let refusedByValue = 0;
    for (const [claim, unknown] of Object.entries(UNKNOWN)) {
      for (const reading of readingsOf(`jwt:${claim}`)) {
        const statement = { Action: 's3:*', ...reading };
        for (const all of [
          [{ ...statement, Effect: 'Allow' }],
          [ALL, { ...statement, Effect: 'Deny' }],
        ]) {
          const { principal, bucket } = fieldsOf(all);
          const isAllowed = (claims, key = 'a/k') =>
            decideAccess({
              ...{ action: 'GetObject', key, principal: { user: 'a', claims, ...principal } },
              bucket: { name: 'files', owner: 'other', ...bucket },
            }).isAllowed;
          if (VALUES.every((values) => isAllowed({ [claim]: values }))) continue;
          refusedByValue++;
          assert.equal(isAllowed(unknown), false, JSON.stringify(all));
        }
      }
    }
    assert.ok(refusedByValue > 200, `${refusedByValue} policies`);
  });
}

test('a Deny that reads an unknown claim still holds only for its own resources', () => {
  const Resource = `${ARN}files/${variable('jwt:email')}/secret`;
  const policy = keyPolicy(ALL, { Effect: 'Deny', Action: 's3:*', Resource });
  const principal = { user: 'a', policy, claims: UNKNOWN.email };
  const bucket = { name: 'files', owner: 'other' };
  const isAllowed = (key) =>
    decideAccess({ principal, bucket, key, action: 'GetObject' }).isAllowed;
  assert.deepEqual(['x/secret', 'x/open'].map(isAllowed), [false, true]);
});

test('a listing shows no bucket that some value of an unknown claim would hide', () => {
  const list = { Effect: 'Allow', Action: 's3:*' };
  const bucket = { volume: 's3v', name: 'files', owner: 'other' };
  for (const statement of [
    { ...list, NotResource: `${ARN}${variable('jwt:groups')}` },
    { ...list, Resource: `${ARN}${variable("jwt:groups, 'files'")}` },
  ]) {
    for (const kind of ["a key's", 'an attached']) {
      const { principal } = KINDS[kind]([statement]);
      const isShown = (claims) => isBucketShown({ user: 'a', claims, ...principal }, bucket);
      assert.deepEqual([{}, UNKNOWN.groups].map(isShown), [true, false], kind);
    }
  }
});

test('a nested claim is left out together with the claim that holds it', () => {
  const claims = { _claim_names: { realm: 'src1' } };
  const names = ['realm', 'realm.roles', 'realms.roles'];
  assert.deepEqual(
    names.map((name) => isLeftOut(claims, name)),
    [true, true, false],
  );
});
