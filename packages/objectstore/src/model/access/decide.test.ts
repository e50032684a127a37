import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { type AccessRequest, decideAccess } from './decide.js';
import { isPublicPolicy, parsePolicy } from './policy.js';

const documentOf = (...Statement: object[]) => JSON.stringify({ Version: '2012-10-17', Statement });
const READ = {
  Effect: 'Allow',
  Principal: '*',
  Action: 's3:GetObject',
  Resource: 'arn:aws:s3:::b/*',
};

function reads(change: object, values: Record<string, string[]> = {}, key = 'k'): boolean {
  const bucket = { name: 'b', owner: 'ann', policy: documentOf({ ...READ, ...change }) };
  const request = { principal: { user: 'bob' }, action: 'GetObject', bucket, key } as const;
  return decideAccess({ ...request, values: (name) => values[name] }).isAllowed;
}

const maybe = <T>(one: fc.Arbitrary<T>) => fc.option(one, { nil: undefined });
const action = fc.constantFrom('GetObject', 'PutObject');
const rule = fc.record({
  isDeny: fc.boolean(),
  who: fc.constantFrom('*', 'ann', 'bob'),
  action,
  prefix: fc.constantFrom('', 'a/', 'c/'),
  isNotAction: fc.boolean(),
  isNotResource: fc.boolean(),
});
type Rule = typeof rule extends fc.Arbitrary<infer R> ? R : never;
const rules = maybe(fc.array(rule, { minLength: 1, maxLength: 3 }));
const text = (list: Rule[] | undefined, hasPrincipal = false) =>
  list &&
  documentOf(
    ...list.map((one) => ({
      Effect: one.isDeny ? 'Deny' : 'Allow',
      ...(hasPrincipal && { Principal: { AWS: one.who } }),
      [one.isNotAction ? 'NotAction' : 'Action']: `s3:${one.action}`,
      [one.isNotResource ? 'NotResource' : 'Resource']: `arn:aws:s3:::b/${one.prefix}*`,
    })),
  );

test('decisions are those of a simple model', async () => {
  const world = fc.record({
    action,
    key: fc.constantFrom('a/1', 'b/1'),
    user: maybe(fc.constantFrom('ann', 'bob')),
    isAdmin: fc.boolean(),
    isReadOnly: fc.boolean(),
    isElsewhere: fc.boolean(),
    ofBucket: rules,
    ofKey: rules,
    ofSession: rules,
    isPublic: fc.boolean(),
    ignoresAcls: fc.boolean(),
    allowsAnonymousWrites: fc.boolean(),
  });
  await fc.assert(
    fc.property(world, (w) => {
      const has = (list: Rule[] | undefined, isDeny: boolean, user: string | undefined | true) =>
        list?.some(
          (one) =>
            one.isDeny === isDeny &&
            (user === true || one.who === '*' || one.who === user) &&
            (one.action === w.action) !== one.isNotAction &&
            w.key.startsWith(one.prefix) !== one.isNotResource,
        ) ?? false;
      const isRead = w.action === 'GetObject';
      const isGranted = (user?: string) =>
        has(w.ofBucket, false, user) || (isRead && w.isPublic && !w.ignoresAcls);
      const forAnyone =
        !has(w.ofBucket, true, undefined) && isGranted() && (isRead || w.allowsAnonymousWrites);
      const isDenied =
        has(w.ofBucket, true, w.user) || has(w.ofKey, true, true) || has(w.ofSession, true, true);
      const isInLimits =
        !w.isElsewhere &&
        (isRead || !w.isReadOnly) &&
        (!w.ofSession || has(w.ofSession, false, true));
      const hasRight = w.ofKey
        ? has(w.ofKey, false, true)
        : w.isAdmin || w.user === 'ann' || isGranted(w.user);
      const expected = w.user
        ? !isDenied && ((isInLimits && hasRight) || (isRead && forAnyone))
        : forAnyone;

      const limits = {
        buckets: w.isElsewhere ? ['other'] : undefined,
        policy: text(w.ofKey),
        sessionPolicy: text(w.ofSession),
      };
      const bucket = { name: 'b', owner: 'ann', policy: text(w.ofBucket, true) };
      const request = {
        ...w,
        principal: w.user && { ...w, ...limits },
        bucket: { ...bucket, publicAccessBlock: { ignorePublicAcls: w.ignoresAcls } },
        object: { owner: 'bob', isPublic: w.isPublic },
      };
      assert.equal(decideAccess(request as AccessRequest).isAllowed, expected);
    }),
    { numRuns: 3000 },
  );
});

test('each operator compares as Amazon documents, also if the key is missing', () => {
  // The operator, the policy's value, one that fits, one that does not, and the result without any.
  for (const [operator, wanted, yes, no, absent] of [
    ['StringEquals', ['a*', 'b'], 'a*', 'ab', false],
    ['StringNotEquals', ['a', 'b'], 'c', 'b', true],
    ['StringEqualsIgnoreCase', 'Ab', 'aB', 'a', false],
    ['StringLike', 'a?c*', 'a😀cde', 'ac', false],
    ['StringNotLike', 'a*', 'ba', 'a', true],
    ['StringLikeIfExists', 'a*', 'a', 'b', true],
    ['NumericLessThanEquals', 10, '9', '100', false],
    ['NumericNotEquals', 10, '9', '10.0', true],
    ['DateGreaterThan', '2030-01-01T00:00:00Z', '1900000000', '2029-12-31T23:00:00-00:30', false],
    ['Bool', true, 'TRUE', 'false', false],
    ['IpAddress', ['10.0.0.0/8', '2001:db8::/32'], '2001:db8::1', '11.0.0.1', false],
    ['NotIpAddress', '10.0.0.1', '10.0.0.2', '10.0.0.1', true],
    ['ForAllValues:StringEquals', ['a', 'b'], 'a,b', 'a,c', true],
    ['ForAnyValue:StringEquals', ['a', 'b'], 'c,b', 'c,d', false],
  ] as const) {
    const change = { Condition: { [operator]: { 'aws:Referer': wanted } } };
    const results = [yes, no].map((one) => reads(change, { 'aws:Referer': one.split(',') }));
    assert.deepEqual([...results, reads(change)], [true, false, absent], operator);
  }
  const isNull = { Condition: { Null: { 'aws:Referer': 'true' } } };
  assert.deepEqual([reads(isNull), reads(isNull, { 'aws:Referer': ['r'] })], [true, false]);
});

const variable = (name: string) => `\${${name}}`;

test('a variable is text and no wildcard, and a pattern never takes exponential time', () => {
  const under = (name: string) => ({ Resource: `arn:aws:s3:::b/${variable(name)}/*` });
  assert.ok(
    reads(under('aws:username'), {}, 'bob/k') && !reads(under('aws:username'), {}, 'ann/k'),
  );
  assert.ok(!reads(under('aws:Referer'), { 'aws:Referer': ['*'] }, 'ann/k'));
  assert.ok(!reads(under('aws:Referer'), {}, '/k') && reads(under("aws:Referer, 'x'"), {}, 'x/k'));
  assert.ok(reads(under('*'), {}, '*/k') && !reads(under('*'), {}, 'a/k'));
  assert.ok(!reads({ Resource: `arn:aws:s3:::b/${'*a'.repeat(200)}b` }, {}, 'a'.repeat(1000)));
});

test('what could not be enforced is refused by name', () => {
  for (const [change, message] of [
    [{ Action: 's3:GetObjekt' }, /s3:GetObjekt/],
    [{ Action: [] }, /list of texts/],
    [{ Resource: 'arn:aws:s3:::other/*' }, /not in the bucket b/],
    [{ Resource: 'arn:aws:s3:::b' }, /its objects are arn:aws:s3:::b\/\*/],
    [{ Effect: 'allow' }, /Allow or Deny/],
    [{ Principal: undefined }, /Principal or NotPrincipal/],
    [{ Principal: undefined, NotPrincipal: '*' }, /only with Deny/],
    [{ Principal: { Service: 's3.amazonaws.com' } }, /"Service"/],
    [{ Principal: { AWS: 'arn:aws:iam::1:role/r' } }, /no principal/],
    [{ Conditions: {} }, /"Conditions"/],
    [{ Condition: { StringEquals: { 'aws:SourceVpc': 'v' } } }, /aws:SourceVpc/],
    [{ Condition: { StringIs: { 's3:prefix': 'v' } } }, /StringIs/],
    [{ Condition: { IpAddress: { 'aws:SourceIp': '10.0.0.0/33' } } }, /no value for IpAddress/],
  ] as const) {
    assert.throws(() => parsePolicy(documentOf({ ...READ, ...change }), 'b'), message);
  }
  const twice = documentOf(READ).replace('"Effect"', '"Effect": "Deny", "Eff\\u0065ct"');
  assert.throws(() => parsePolicy(twice, 'b'), /"Effect" twice/);
  assert.throws(() => parsePolicy(documentOf(READ)), /cannot have "Principal"/);
});

test('a policy is public unless it names its users or a narrow network', () => {
  const isPublic = (change: object) =>
    isPublicPolicy(parsePolicy(documentOf({ ...READ, ...change }), 'b'));
  const from = (network: string) => ({ Condition: { IpAddress: { 'aws:SourceIp': network } } });
  assert.deepEqual(
    [
      {},
      from('0.0.0.0/1'),
      from('10.0.0.0/8'),
      { Principal: { AWS: 'bob' } },
      { Effect: 'Deny' },
    ].map(isPublic),
    [true, true, false, false, false],
  );
});

test('a read in a snapshot is judged by its original key or prefix', () => {
  const resource = (path: string) => ({ Resource: `arn:aws:s3:::b/${path}` });
  const policy = documentOf(
    { ...READ, ...resource('open/*') },
    { ...READ, Effect: 'Deny', ...resource('open/secret') },
    { ...READ, Effect: 'Deny', ...resource('.snapshot/hidden/*') },
    {
      ...READ,
      Action: 's3:ListBucket',
      Resource: 'arn:aws:s3:::b',
      Condition: { StringLike: { 's3:prefix': 'open/*' } },
    },
  );
  const bucket = { name: 'b', owner: 'ann', policy, snapshotCount: 2 };
  const may = (more: Partial<AccessRequest>) =>
    decideAccess({ principal: undefined, action: 'GetObject', bucket, ...more }).isAllowed;
  const keys = ['one/open/k', 'one/open/secret', 'one/other', 'hidden/open/k'];
  assert.deepEqual(
    keys.map((key) => may({ key: `.snapshot/${key}` })),
    [true, false, false, false],
  );
  const mayList = (prefix: string) =>
    may({ action: 'ListBucket', values: (name) => (name === 's3:prefix' ? [prefix] : undefined) });
  assert.deepEqual(['.snapshot/one/open/', '.snapshot/one/', '.snapshot/'].map(mayList), [
    true,
    false,
    false,
  ]);
  // Without snapshots, such a name is an ordinary key.
  assert.equal(
    may({ bucket: { ...bucket, snapshotCount: 0 }, key: '.snapshot/one/open/k' }),
    false,
  );
});
