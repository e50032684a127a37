/** Users, their keys and their sign-in, through the console's API. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { ADMIN_OPERATIONS } from '../model/access/admin-operations.js';
import { keyPolicy } from '../model/access/policies.test-support.js';
import { startObjectStore } from '../node/embedded.js';
import { assumeRole, CLIENT, startProvider, visit } from '../om/sign-in/provider.test-support.js';
import { logIn, logInAsUser, send, withSession } from './session.test-support.js';

const store = await startObjectStore({ console: { port: 0 }, buckets: ['files', 'other'] });
const { admin } = store.client;
const { consoleUrl } = store.node;
const idp = await startProvider({
  callbacks: [`${consoleUrl}/oauth_callback`],
  people: { reader: ['readonly'] },
});
after(() => Promise.all([idp.close(), store.close()]));
const provider = { ...CLIENT, name: 'staff', configUrl: idp.configUrl, claim: 'groups' };
await admin.declare({ providers: [provider] });
await store.client.put('files', 'k', 'data');
const root = await logIn(store, { user: 'admin', isAdmin: true });
const allow = (Action) => ({ Action, Resource: '*' });
const may = async (accessKeyId, action, bucket = 'files') =>
  (await admin.explain({ accessKeyId, action, bucket, key: 'k' })).isAllowed;

const change = (action, name, more = {}) => ['POST store/users', { action, name, ...more }];
const CALLS = [
  ['listUsers', 'GET store/users'],
  ['listGroups', 'GET store/groups'],
  ['listPolicies', 'GET store/policies'],
  ['getPolicy', 'GET store/policy', { name: 'readonly' }],
  ['putPolicy', ...change('setPolicy', 'p', { text: keyPolicy({}) })],
  ['removePolicy', ...change('removePolicy', 'p')],
  ['putUser', ...change('setUser', 'one', { secret: 'long-enough' })],
  ['setPolicies', ...change('setUser', 'one', { policies: ['readonly'] })],
  ['disableUser', ...change('setUser', 'one', { disabled: true })],
  ['enableUser', ...change('setUser', 'one', { disabled: false })],
  ['addMembers', ...change('setGroup', 'g', { isNew: true })],
  ['addMembers', ...change('setUser', 'one', { groups: ['g'] })],
  ['removeMembers', ...change('setUser', 'one', { groups: [] })],
  ['setPolicies', ...change('setGroup', 'g', { policies: ['readonly'] })],
  ['disableGroup', ...change('setGroup', 'g', { disabled: true })],
  ['enableGroup', ...change('setGroup', 'g', { disabled: false })],
  ['removeMembers', ...change('removeGroup', 'g')],
  ['createAccount', 'POST store/accounts', { user: 'one' }],
  ['listAccounts', 'GET store/accounts', { user: 'one' }],
  ['changeAccount', ...change('setAccount', 'of-two', { disabled: true })],
  ['removeAccount', ...change('removeAccount', 'of-two')],
  ['removeUser', ...change('removeUser', 'one')],
];

test('each call needs the actions of its row in the table, and obeys a Deny (S3-90)', async () => {
  await admin.declare({
    users: [{ name: 'two', secret: 'long-enough' }],
    keys: [{ id: 'of-two', secret: 's', user: 'two' }],
  });
  for (const [operation, route, fields] of CALLS) {
    const {
      actions: [action],
      deniedBy = action,
    } = ADMIN_OPERATIONS[operation];
    for (const [status, ...statements] of [
      [403, allow('s3:*')],
      [403, allow('admin:*'), { ...allow(`admin:${deniedBy}`), Effect: 'Deny' }],
      [200, allow(`admin:${action}`)],
    ]) {
      const agent = await logInAsUser(store, 'agent', keyPolicy(...statements));
      const reply = await agent.call(route, fields);
      const isOffered = (await agent.call('GET session')).json.rights.includes(operation);
      assert.deepEqual(
        [reply.status, isOffered],
        [status, status === 200],
        `${operation} ${JSON.stringify(reply.json)}`,
      );
      if (statements.length === 1)
        assert.equal(
          await agent.statusOf('POST store/explanations', { action: 'ListAllMyBuckets' }),
          403,
        );
    }
  }
});

test('any new key for a user has at most its rights, and ends with it (O-120c)', async () => {
  const earlier = await admin.createAccessKey({ user: 'viewer', policy: 'readwrite' });
  const viewer = await logInAsUser(store, 'viewer', keyPolicy(allow('s3:GetObject')));
  const keys = [{ id: 'declared', secret: 's', user: 'viewer', policy: 'readwrite' }];
  assert.deepEqual(
    [await admin.declare({ keys }), await admin.declare({ keys })],
    [['the key declared'], []],
  );
  const made = [
    (await root.call('POST store/keys', { user: 'viewer', buckets: ['files'] })).json,
    (await viewer.call('POST store/accounts', { name: 'laptop' })).json,
    await admin.createAccessKey({ user: 'viewer', buckets: ['files'] }),
    await admin.createAccessKey({ user: 'viewer', id: 'declared', replace: true }),
  ];
  for (const { id } of made)
    assert.deepEqual([await may(id, 'GetObject'), await may(id, 'PutObject')], [true, false]);
  assert.equal(await may(made[0].id, 'GetObject', 'other'), false);
  assert.equal(
    await may(
      (await admin.createAccessKey({ user: 'viewer', policy: 'writeonly' })).id,
      'GetObject',
    ),
    false,
  );
  assert.equal(await root.statusOf('POST store/keys', { user: 'viewer', isAdmin: true }), 400);
  assert.equal(await viewer.statusOf(...change('removeAccount', root.key.id)), 403);
  await root.call(...change('setUser', 'viewer', { disabled: true }));
  for (const { id } of made) assert.equal(await may(id, 'GetObject'), false);
  assert.equal(await may(earlier.id, 'PutObject'), true);
  const named = (await admin.status()).findings.filter(({ code }) => code === 'KeyExceedsUser');
  assert.deepEqual(
    named.map(({ fields }) => fields),
    [{ accessKeyId: earlier.id }],
  );
  await root.call(...change('removeUser', 'viewer'));
  assert.deepEqual(await admin.declare({ keys }), []);
  for (const { id } of made) await assert.rejects(may(id, 'GetObject'), /no access key/);
});

test('a new name replaces nothing, and a file for 0.3.0 names no policy', async () => {
  await admin.declare({ policies: { copy: JSON.parse(keyPolicy({})) } });
  assert.equal(await root.statusOf('GET store/policy', { name: 'copy' }), 400);
  const user = change('setUser', 'twice', { isNew: true, secret: 'long-enough' });
  assert.deepEqual([await root.statusOf(...user), await root.statusOf(...user)], [200, 409]);
  assert.equal(
    await root.statusOf(...change('setPolicy', 'readonly', { isNew: true, text: keyPolicy({}) })),
    409,
  );
});

async function replyFor(login) {
  const { url, sealed } = (await send(store, '', 'POST sign-in', { provider: 'staff' })).json;
  return { sealed, query: await visit(url, login) };
}
const finish = async (reply) => (await send(store, '', 'POST sign-in/reply', reply)).json;

test('a sign-in needs its own state and a fresh code, and says what is wrong', async () => {
  const [one, two] = [await replyFor('reader'), await replyFor('stranger')];
  const refusal = async (reply) => (await finish(reply)).error.message;
  assert.match(await refusal({ ...one, sealed: two.sealed }), /"state"/);
  assert.match(await refusal({ ...one, sealed: 'staff AAAA' }), /last ten minutes/);
  assert.match(await refusal(two), /no policy in the claim "groups"/);
  assert.match(await refusal(two), /invalid_grant/);
  await admin.declare({ providers: [{ ...provider, clientSecret: 'wrong' }] });
  assert.match(await refusal(one), /client id and secret/);
  await admin.declare({ providers: [provider] });
  assert.equal(
    (await send(store, '', 'POST sign-in', { provider: 'staff', page: 'https://other.example/' }))
      .status,
    400,
  );
});

test('signing out ends sessions and tickets of the console, and no key or link', async () => {
  const signIn = async () => withSession(store, (await finish(await replyFor('reader'))).session);
  const [here, there] = [await signIn(), await signIn()];
  const object = { bucket: 'files', key: 'k' };
  const { url } = (await here.call('POST store/shares', { ...object, seconds: 604_800 })).json;
  const ticket = new URL((await here.call('POST store/downloads', object)).json.url, consoleUrl);
  const { id } = (await here.call('POST store/accounts')).json;
  const token = await idp.sign({ sub: 'job', groups: 'readonly' });
  const { sessionToken, secretAccessKey } = (await assumeRole(Number(new URL(url).port), token))
    .client.credentials;
  for (const bearer of [
    ticket.searchParams.get('ticket'),
    `${sessionToken}.${secretAccessKey}`,
    `${here.session}x`,
  ]) {
    assert.equal((await send(store, bearer, 'GET session')).status, 401);
  }
  const fetched = () => Promise.all([url, ticket].map(async (one) => (await fetch(one)).status));
  assert.deepEqual(await fetched(), [200, 200]);
  await there.call('DELETE session');
  assert.deepEqual(
    [await here.statusOf('GET session'), await fetched(), await may(id, 'GetObject')],
    [401, [200, 403], true],
  );
  const {
    signIn: { untilMs },
  } = (await admin.listAccessKeys()).find(({ name }) => name === 'reader');
  assert.ok(untilMs > Date.now() + 6 * 86_400_000);
});
