/** `AssumeRoleWithWebIdentity` on a real store (spec: O-150 to O-150c). */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, test } from 'node:test';
import { inflateRawSync } from 'node:zlib';
import { STS } from '@aws-sdk/client-sts';
import { UnsecuredJWT } from 'jose';
import { reviewStoredProviders } from '../../cli/node/minio-providers.js';
import { IdentityAdmin } from '../../client/access/identity-admin.js';
import { ARN, keyPolicy, variable } from '../../model/access/policies.test-support.js';
import { startObjectStore } from '../../node/embedded.js';
import { HttpClient, outcome } from '../../s3/test/http-client.test-support.js';
import { eventually } from '../../s3/test/store.test-support.js';
import { MAX_NAMED } from '../state/limits.js';
import { assumeRole, CLIENT, newKey, startProvider } from './provider.test-support.js';

const idp = await startProvider();
const base = { ...CLIENT, configUrl: idp.configUrl };
const home = (key) =>
  JSON.parse(keyPolicy({ Action: 's3:*', Resource: `${ARN}files/${variable(key)}/*` }));
const store = await startObjectStore({
  buckets: ['files'],
  masterKeys: [randomBytes(32).toString('base64')],
  declarations: {
    policies: { home: home('jwt:email'), odd: home('jwt:upn') },
    providers: [{ ...base, name: 'staff', claim: 'groups' }],
  },
});
after(() => Promise.all([idp.close(), store.close()]));
const { admin } = store.client;
const { om } = admin.cluster;
const port = Number(new URL(store.endpoint).port);
const assume = async (claims, role = 'staff', more = {}) =>
  assumeRole(port, await idp.sign(claims), { RoleArn: `arn:aws:iam:::role/${role}`, ...more });
const put = async ({ client }, key = 'k') =>
  outcome(await client.send('PUT', `/files/${key}`, { body: 'x' }));
const declare = (provider) => admin.declare({ providers: [{ ...base, ...provider }] });
const findings = async (name) =>
  (await admin.status()).findings
    .filter(({ fields }) => fields.provider === name)
    .map(({ what }) => what)
    .join();
const [ENDED, DENIED] = ['403 InvalidAccessKeyId', '403 AccessDenied'];

async function accountOf(user) {
  const { id, secret } = await admin.createAccessKey({ user });
  return { client: new HttpClient(port, { accessKeyId: id, secretAccessKey: secret }) };
}

test("Amazon's SDK gets a session with any ARN, and knows the errors", async () => {
  const sts = new STS(store.config);
  const ask = async (claims) =>
    sts.assumeRoleWithWebIdentity({
      RoleArn: 'arn:aws:iam::1:role/any',
      RoleSessionName: 'job',
      WebIdentityToken: `${await idp.sign({ sub: 'sdk', groups: 'readonly', ...claims })}\n`,
    });
  const reply = await ask({ aud: 'account', azp: 'store' });
  assert.deepEqual(
    [reply.SubjectFromWebIdentityToken, reply.Provider, reply.AssumedRoleUser.AssumedRoleId],
    ['sdk', idp.issuer, 'oidc:staff:sdk'],
  );
  assert.equal(Math.ceil((reply.Credentials.Expiration - Date.now()) / 600_000), 6);
  await assert.rejects(ask({ exp: 1 }), { name: 'ExpiredTokenException' });
  await assert.rejects(ask({ aud: 'other' }), { name: 'InvalidIdentityTokenException' });
});

test('a bad token gets its reason, and leaves nothing stored', async () => {
  const before = await admin.listAccessKeys();
  const good = { sub: 'bad', groups: ['readwrite'] };
  const sign = (claims, key) => idp.sign({ ...good, ...claims }, key);
  const now = Date.now() / 1000;
  for (const [token, expected, more] of [
    ['', /ValidationError/],
    ['opaque', /no signed JWT/],
    [new UnsecuredJWT(good).encode(), /no asymmetric/],
    [sign({}, { alg: 'HS256', privateKey: Buffer.from(CLIENT.clientSecret) }), /no asymmetric/],
    [sign({}, { ...newKey(), kid: idp.key.kid }), /No key of the provider/],
    [sign({ iss: `${idp.issuer}/` }), /has the issuer/],
    [sign({ aud: ['a', 'b'] }), /audience "a, b"/],
    [sign({ exp: now - 61 }), /has expired/],
    [sign({ exp: undefined }), /"exp"/],
    [sign({ nbf: now + 600 }), /not valid yet/],
    [sign({ iat: now + 600 }), /not valid yet/],
    [sign({ sub: '' }), /"sub"/],
    [sign({ pad: 'x'.repeat(50_000) }), /64 KiB/],
    [sign({ groups: undefined, roles: 1 }), /claim "groups". It has .*roles/],
    [sign({ groups: ['x', 'y'] }), /has "x, y", and no policy/],
    [sign({}), /from 900 to 43200/, { DurationSeconds: 43_201 }],
    [sign({}), /MalformedPolicyDocument/, { Policy: '{' }],
  ]) {
    assert.match(
      (await assumeRole(port, await token, { RoleArn: 'staff', ...more })).result,
      expected,
    );
  }
  const report = await om.call('explainToken', {
    token: await sign({ nbf: now + 30 }),
    roleArn: 'staff',
  });
  assert.deepEqual([report.isAccepted, report.policyNames], [true, ['readwrite']]);
  assert.deepEqual(await admin.listAccessKeys(), before);
});

test('claims are values and never patterns, and an unverified email is absent', async () => {
  const star = await assume({ sub: 'star', groups: ['/home'], email: '*' });
  assert.deepEqual([await put(star, '%2A/a'), await put(star, 'b/a')], ['200', DENIED]);
  assert.equal(
    await put(
      await assume({ sub: 'new', groups: 'home', email: 'b', email_verified: false }),
      'b/a',
    ),
    DENIED,
  );
  assert.match(
    (await assume({ sub: 'odd', groups: 'odd,readwrite' })).result,
    /cannot enforce jwt:upn/,
  );
});

test('nested claims, hundreds of groups and a long subject give a short session', async () => {
  const many = Array.from({ length: 900 }, () => randomBytes(16).toString('hex'));
  for (const [claim, claims] of [
    ['a.example.roles', { 'a.example': { roles: 'x, readwrite' } }],
    ['https://a.example/roles', { 'https://a.example/roles': ['readwrite'] }],
    ['groups', { groups: [...many, 'readwrite'] }],
  ]) {
    await declare({ name: 'deep', claim });
    const session = await assume({ sub: many.slice(0, 20).join(''), ...claims }, 'deep');
    assert.equal(await put(session), '200');
    assert.ok(session.client.credentials.sessionToken.length < 300);
  }
  assert.match((await assume({ sub: 'a' }, 'any')).result, /more than one provider/);
});

test('other claims end earlier sessions, and an older token does not undo that', async () => {
  const claims = { sub: 'moved', groups: ['readwrite'] };
  const first = await assume(claims);
  const narrow = await assume(claims, 'staff', { Policy: keyPolicy({}) });
  const [account, older] = [await accountOf('oidc:staff:moved'), await idp.sign(claims)];
  assert.deepEqual(
    [await put(first), await put(narrow), await put(account)],
    ['200', DENIED, '200'],
  );
  assert.match((await assume({ ...claims, groups: [] })).result, /names no policy/);
  assert.match((await assumeRole(port, older, { RoleArn: 'staff' })).result, /other claims since/);
  assert.deepEqual([await put(first), await put(account)], [ENDED, DENIED]);
  await assume(claims);
  assert.deepEqual([await put(first), await put(account)], [ENDED, '200']);
});

test('a role needs require, and narrowing, disabling and removing hold at once', async () => {
  const role = { name: 'ci', policies: ['readwrite'] };
  await assert.rejects(declare(role), /Say whom with `require`/);
  await declare({ ...role, require: { sub: 'repo:a/*' } });
  assert.match((await assume({ sub: 'repo:b/x' }, 'ci')).result, /403.*"sub" is "repo:b\/x"/);
  const job = (name) => assume({ sub: `repo:a/${name}` }, 'ci');
  const [x, account] = [await job('x'), await accountOf('oidc:ci:repo:a/x')];
  assert.deepEqual(
    await declare({ ...role, require: { sub: 'repo:a/*' }, clientSecret: 'new' }),
    [],
  );
  assert.equal(await put(x), '200');
  const narrower = { ...role, require: { sub: ['repo:a/y', 'repo:a/z'] } };
  await declare(narrower);
  assert.deepEqual([await put(x), await put(account)], [ENDED, DENIED]);
  const [y, z] = [await job('y'), await job('z')];
  await admin.declare({ users: [{ name: 'oidc:ci:repo:a/y', disabled: true }] });
  assert.deepEqual([await put(y), await put(z)], [ENDED, '200']);
  await om.call('removeProvider', { name: 'ci' });
  await declare(narrower);
  assert.deepEqual([await put(z), await put(account)], [ENDED, ENDED]);
  assert.match((await job('y')).result, /is disabled/);
});

test("nobody sees, sets or takes such a user's key, and all secrets are sealed", async () => {
  await assume({ sub: 'own', groups: 'readwrite' });
  const id = 'oidc:staff:own';
  const { secret } = (await om.call('lookup', { volume: 's3v', accessKeyId: id, knownLevel: 4 }))
    .accessKey;
  assert.equal(
    await put({ client: new HttpClient(port, { accessKeyId: id, secretAccessKey: secret }) }),
    ENDED,
  );
  await assert.rejects(
    om.call('lookup', { volume: 's3v', accessKeyId: id, knownLevel: 3 }),
    /upgrade it/,
  );
  await assert.rejects(admin.getAccessKey(id), /has no secret/);
  for (const user of [{ secret: 'long-enough' }, { policies: [] }]) {
    await assert.rejects(admin.declare({ users: [{ name: id, ...user }] }), /change it there/);
  }
  await assert.rejects(admin.createAccessKey({ user: 'a', id, replace: true }), /exists/);
  for (const key of [{ user: `${id}2` }, { user: 'a', id: `${id}2` }])
    await assert.rejects(admin.createAccessKey(key), /for single sign-on/);
  await eventually('the secrets are sealed', async () => {
    const frames = [];
    for await (const frame of admin.backup()) frames.push(frame);
    const bytes = frames
      .slice(1)
      .map((frame) => inflateRawSync(frame.subarray(8)))
      .join();
    assert.ok(bytes.includes(id));
    return !bytes.includes(secret) && !bytes.includes(CLIENT.clientSecret);
  });
});

test('a provider that is down, rotates its key or changes its issuer', async (t) => {
  const other = await startProvider();
  t.after(other.close);
  const provider = { name: 'far', claim: 'groups', configUrl: other.configUrl };
  let [issuer, key] = ['https://public.example/app/', newKey()];
  const attempt = async () =>
    (
      await assumeRole(port, await other.sign({ iss: issuer, sub: 'a', groups: 'readonly' }, key), {
        RoleArn: 'far',
      })
    ).result;
  for (const [reply, expected] of [
    [(response) => response.destroy(), /hang up/],
    [(response) => response.writeHead(302, { location: idp.configUrl }).end(), /redirects/],
    [(response) => response.end(Buffer.alloc(2 ** 20 + 1)), /1 MiB/],
  ]) {
    other.instead = (_, response) => reply(response);
    await declare({ ...provider, displayName: `${expected}` });
    assert.match(await attempt(), /IDPCommunicationError/);
    assert.match(await findings('far'), expected);
  }
  assert.ok((await om.call('listProviders', {})).items.every(({ hasLogin }) => hasLogin));
  other.instead = (_, response) =>
    response.end(JSON.stringify({ issuer, jwks_uri: other.issuer, keys: [key.publicJwk] }));
  await eventually('it is back', async () => (await attempt()) === '200');
  key = newKey();
  assert.equal(await attempt(), '200');
  issuer = 'https://new.example';
  await declare(provider);
  assert.match(await attempt(), /403.*had the issuer/);
  assert.match(await findings('far'), /now has "https:..new.example"/);
  await om.call('acceptIssuer', { name: 'far', issuer });
  assert.deepEqual([await attempt(), await findings('far')], ['200', '']);
});

test('a user expires with its last session, and its service accounts pause', async () => {
  const { revision } = await om.call('putProvider', {
    provider: { ...base, name: 'old', claim: 'c' },
  });
  const record = (subject, untilMs) =>
    om.call('recordSignIn', {
      provider: 'old',
      revision,
      issuer: idp.issuer,
      subject,
      name: subject,
      claims: {},
      claimed: ['readwrite'],
      issuedMs: 1,
      tokenExpiresMs: 1,
      untilMs,
      pausesMs: 1,
      secret: 's',
    });
  for (const subject of ['gone', 'disabled', 'owner']) await record(subject, 1);
  await record('active', Date.now() + 3_600_000);
  await om.call('changeManagedKey', { id: 'oidc:old:disabled', isDisabled: true });
  const account = await accountOf('oidc:old:owner');
  await om.call('expireSignIns', {});
  const left = (await admin.listAccessKeys()).filter(({ signIn }) => signIn?.provider === 'old');
  assert.deepEqual(
    left.map(({ name }) => name),
    ['active', 'disabled', 'owner'],
  );
  assert.match((await account.client.send('GET', '/')).text, /paused until its user signs in/);
  await assume({ sub: 'owner', c: 'readwrite' }, 'old');
  assert.equal(await put(account), '200');
});

test('a comma in the name of a group names no policy', async () => {
  const namesOf = async (groups) =>
    (
      await om.call('explainToken', {
        token: await idp.sign({ sub: 'comma', groups }),
        roleArn: 'staff',
      })
    ).policyNames;
  assert.deepEqual(
    [await namesOf(['a, readonly']), await namesOf('a, readonly')],
    [[], ['readonly']],
  );
});

test("with MinIO's settings, an item is split only if each part is a policy", async () => {
  const limit = JSON.parse(keyPolicy({ Effect: 'Deny', Action: 's3:*', Resource: `${ARN}x/*` }));
  await admin.declare({ users: [], policies: { 'not-x': limit } });
  await declare({ name: 'commas', claim: 'groups', origin: 'import' });
  const explain = async (...groups) =>
    om.call('explainToken', { token: await idp.sign({ sub: 'c', groups }), roleArn: 'commas' });
  assert.deepEqual((await explain('readonly, not-x')).policyNames, ['not-x', 'readonly']);
  assert.deepEqual((await explain('team:x,consoleAdmin', 'readonly')).policyNames, ['readonly']);
  assert.match((await explain('gone,not-x', 'readonly')).checks.at(-1), /"not-x" would be lost/);
  await om.call('removeProvider', { name: 'commas' });
});

test('a role has a button only with a field that is for the console', async () => {
  const role = { name: 'job', policies: ['readonly'], require: { sub: 'x' } };
  const hasLogin = async (more) => {
    await declare({ ...role, clientSecret: undefined, ...more });
    return (await om.call('listProviders', {})).items.find(({ name }) => name === 'job').hasLogin;
  };
  const found = [
    await hasLogin(),
    await hasLogin({ displayName: 'Staff' }),
    await hasLogin(CLIENT),
  ];
  assert.deepEqual(found, [false, true, true]);
  await om.call('removeProvider', { name: 'job' });
});

test("MinIO's switch ends sessions and sign-ins, and keeps the keys", async (t) => {
  await declare({ name: 'moved', claim: 'groups', origin: 'import' });
  const signIn = () => assume({ sub: 'one', groups: 'readwrite' }, 'moved');
  const [session, account] = [await signIn(), await accountOf('oidc:moved:one')];
  t.after(() => delete process.env.MINIO_IDENTITY_OPENID_ENABLE_moved);
  for (const [value, expected] of [
    ['off', DENIED],
    ['on', '200'],
  ]) {
    process.env.MINIO_IDENTITY_OPENID_ENABLE_moved = value;
    await reviewStoredProviders(om, [], { log() {} });
    await signIn();
    assert.deepEqual([await put(session), await put(account)], [ENDED, expected]);
  }
});

test('at the limit of users only a new one is refused, and status says so', async (t) => {
  await assume({ sub: 'early', groups: 'readwrite' });
  const limit = MAX_NAMED['signed-in users'];
  t.after(() => Object.assign(MAX_NAMED, { 'signed-in users': limit }));
  Object.assign(MAX_NAMED, { 'signed-in users': 1 });
  assert.match((await assume({ sub: 'late', groups: 'readwrite' })).result, /No new user can/);
  assert.equal(await put(await assume({ sub: 'early', groups: 'readwrite' })), '200');
  assert.match(await findings('staff'), /No new user can sign in/);
});

test('an unverified email address escapes no limit', async () => {
  const onEmail = (Effect, operator) => {
    const Condition = { [operator]: { 'jwt:email': '*@example.com' } };
    return JSON.parse(keyPolicy({ Effect, Action: 's3:*', Resource: `${ARN}files/*`, Condition }));
  };
  const claims = { sub: 'mail', groups: 'readwrite,limit', email: 'a@example.com' };
  await admin.declare({ users: [], policies: { limit: onEmail('Allow', 'StringLike') } });
  const session = await assume({ ...claims, email_verified: false });
  assert.equal(await put(session), '200');
  for (const limit of [onEmail('Deny', 'StringLike'), onEmail('Allow', 'StringNotLike')]) {
    await admin.declare({ users: [], policies: { limit } });
    assert.match(await put(session), /^403/);
    assert.match((await assume({ ...claims, email_verified: false })).result, /not verified/);
  }
});

test("a declared role keeps MinIO's ARN, and the variables do not widen it again", async () => {
  const role = { name: 'jobs', clientId: 'jobs', policies: ['readwrite'] };
  await declare({ ...role, origin: 'variables' });
  const { roleArn } = (await om.call('listProviders', {})).items.find(
    ({ name }) => name === 'jobs',
  );
  await declare({ ...role, require: { sub: 'job' } });
  await declare({ ...role, origin: 'variables' });
  const job = (sub) => assume({ sub, aud: 'jobs' }, '', { RoleArn: roleArn });
  assert.match((await job('other')).result, /does not admit/);
  assert.equal(await put(await job('job')), '200');
});

test("with MinIO's settings the console asks for the scopes that the provider offers", async () => {
  await declare({ name: 'wide', claim: 'groups', origin: 'import' });
  const redirectUri = 'http://127.0.0.1/oauth_callback';
  const scopesOf = async (provider) =>
    new URL((await om.call('beginSignIn', { provider, redirectUri })).url).searchParams.get(
      'scope',
    );
  const offered = (await (await fetch(idp.configUrl)).json()).scopes_supported;
  assert.equal(await scopesOf('staff'), 'openid profile email');
  assert.equal(await scopesOf('wide'), offered.filter((one) => one !== 'offline_access').join(' '));
});

test('a policy that a file neither uses nor stores gets a warning', async () => {
  const warnings: string[] = [];
  const onWarning = (text) => warnings.push(text);
  await admin.declare({ policies: { home: home('jwt:sub') } }, { onWarning });
  assert.match(`${warnings}`, /policy home has no effect.*users: \[\]/);
});

const ELSEWHERE = { _claim_names: { groups: 'src1' }, _claim_sources: { src1: {} } };

test("an unknown claim satisfies a Deny in a named policy and in a bucket's", async (t) => {
  const deny = (Condition) => ({
    Effect: 'Deny',
    Action: 's3:*',
    Resource: `${ARN}files/*`,
    Condition,
  });
  const ofContractors = deny({ 'ForAnyValue:StringEquals': { 'jwt:groups': 'contractors' } });
  await admin.declare({ users: [], policies: { guarded: JSON.parse(keyPolicy(ofContractors)) } });
  await declare({ name: 'entra', clientId: 'entra', claim: 'roles' });
  const putAs = async (sub, claims) =>
    put(await assume({ sub, aud: 'entra', roles: 'readwrite,guarded', ...claims }, 'entra'));
  assert.equal(await putAs('few', { groups: ['staff'] }), '200');
  assert.equal(await putAs('many', ELSEWHERE), DENIED);
  assert.equal(await putAs('implicit', { hasgroups: true }), DENIED);

  const root = new HttpClient(port, store.config.credentials);
  const ofAgency = { ...deny({ StringLike: { 'jwt:email': '*@agency.example' } }), Principal: '*' };
  assert.equal(
    outcome(await root.send('PUT', '/files?policy', { body: keyPolicy(ofAgency) })),
    '204',
  );
  t.after(() => root.send('DELETE', '/files?policy'));
  assert.equal(await putAs('sure', { email: 'a@example.com' }), '200');
  assert.equal(await putAs('unsure', { email: 'a@example.com', email_verified: false }), DENIED);
});

test('a token that cannot tell a claim is refused, and the stored rights stay', async () => {
  await declare({ name: 'entra', clientId: 'entra', claim: 'roles' });
  const known = { sub: 'kept', aud: 'entra', roles: 'readwrite' };
  const session = await assume({ ...known, groups: ['staff'], email: 'a@b.test' }, 'entra');
  for (const [claims, reason] of [
    [{ ...known, ...ELSEWHERE }, /leaves out the claim "groups"/],
    [
      { ...known, roles: undefined, _claim_names: { roles: 'src1' } },
      /leaves out the claim "roles"/,
    ],
    [{ ...known, email: 'c@b.test', email_verified: false }, /address is not verified/],
    [{ ...known, roles: undefined }, /Send the access token too/],
  ]) {
    assert.match((await assume(claims, 'entra')).result, reason);
    assert.equal(await put(session), '200');
  }
  assert.match((await assume({ ...known, roles: [] }, 'entra')).result, /names no policy/);
  assert.equal(await put(session), ENDED);
});

test('a provider whose claims are at UserInfo takes no ID token alone', async () => {
  await declare({ name: 'asking', clientId: 'asking', claim: 'groups', userInfo: true });
  const { result } = await assume({ sub: 'a', aud: 'asking', groups: 'readwrite' }, 'asking');
  assert.match(result, /InvalidIdentityToken: .* as WebIdentityAccessToken/);
});

test('a logout token gets no session, and an unverified address is not called absent', async () => {
  const require = { email: '*@example.com' };
  await declare({ name: 'mail', clientId: 'mail', policies: ['readwrite'], require });
  const claims = { sub: 'a', aud: 'mail', email: 'a@example.com' };
  const resultOf = async (more) => (await assume({ ...claims, ...more }, 'mail')).result;
  const events = { 'http://schemas.openid.net/event/backchannel-logout': {} };
  assert.match(await resultOf({ events }), /reports a logout/);
  assert.equal(await resultOf({ events: ['meetup'] }), '200');
  assert.match(await resultOf({ email_verified: false }), /is an address that is not verified/);
});

test("a service account's own Deny does not lapse for a claim that is not recorded", async () => {
  await assume({ sub: 'limited', groups: 'readwrite' });
  const all = { Action: 's3:*', Resource: `${ARN}files/*` };
  const putWith = async (claim) => {
    const Condition = { StringEquals: { [claim]: 'other' } };
    const limitPolicy = keyPolicy(all, { ...all, Effect: 'Deny', Condition });
    const identities = new IdentityAdmin(om, 'operator');
    const [id, secret] = [claim.replace(':', '-'), 'a-long-secret'];
    await identities.createAccount('oidc:staff:limited', { id, secret, limitPolicy });
    return await put({
      client: new HttpClient(port, { accessKeyId: id, secretAccessKey: secret }),
    });
  };
  assert.equal(await putWith('jwt:sub'), '200');
  assert.match(await putWith('jwt:scope'), /^403/);
});
