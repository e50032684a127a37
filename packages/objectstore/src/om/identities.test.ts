import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ARN, keyPolicy } from '../model/access/policies.test-support.js';
import { S3_VOLUME } from '../model/namespace.js';
import { CURRENT } from '../rpc/api/om-api.js';
import { refused } from './fixture.test-support.js';
import { type LocalOm, localOm } from './local-om.test-support.js';

const text = keyPolicy({});
const find = (om: LocalOm, accessKeyId: string) =>
  om.call('lookup', { volume: S3_VOLUME, accessKeyId, ...CURRENT });
const keyOf = async (om: LocalOm, id: string) => (await find(om, id)).accessKey;
const attach = (om: LocalOm, to: 'user' | 'group', name: string, ...policyNames: string[]) =>
  om.call('attachPolicies', { to, name, mode: 'attach', policyNames });
const conflictOf = async (call: Promise<unknown>) =>
  (await refused(call, 'InvalidArgument')).details['conflict'];

/** The user `bob` in the group `team`, his service account `svc`, and the policy `p`. */
async function omWithBob(): Promise<LocalOm> {
  const om = await localOm();
  await om.call('createManagedKey', { id: 'bob', secret: 'one' });
  await om.call('createManagedKey', { id: 'svc', secret: 'two', parentId: 'bob' });
  await om.call('changeGroup', { name: 'team', add: ['bob'] });
  await om.call('putPolicy', { name: 'p', text });
  return om;
}

test('a service account has the present policies of its parent and of its groups', async () => {
  await using om = await omWithBob();
  await attach(om, 'user', 'bob', 'readonly');
  await attach(om, 'group', 'team', 'p', 'readonly');
  const changed = keyPolicy({ Effect: 'Deny' });
  await om.call('putPolicy', { name: 'p', text: changed });
  const { user, needsPolicy, attached = [] } = (await keyOf(om, 'svc')) ?? {};
  assert.deepEqual([user, needsPolicy], ['bob', true]);
  assert.deepEqual(
    attached.map(({ name }) => name),
    ['readonly', 'p'],
  );
  assert.equal(attached[1]?.text, changed);
});

test('every change of rights raises the revision (O-120)', async () => {
  await using om = await omWithBob();
  for (const change of [
    () => attach(om, 'user', 'bob', 'p'),
    () => om.call('putPolicy', { name: 'p', text }),
    () => om.call('changeGroup', { name: 'team', remove: ['bob'] }),
    () => om.call('changeManagedKey', { id: 'svc', limitPolicy: text }),
    () =>
      om.call('createAccessKey', { key: { id: 'bob', secret: 's', user: 'bob' }, replaces: true }),
  ]) {
    const { revision = 0 } = await find(om, 'svc');
    await change();
    assert.equal((await find(om, 'svc')).revision, revision + 1);
  }
});

test('a disabled parent or group, or too much text, suspends a key', async () => {
  await using om = await omWithBob();
  await om.call('changeManagedKey', { id: 'bob', isDisabled: true });
  assert.match((await keyOf(om, 'svc'))?.suspension ?? '', /key bob is disabled/);
  await om.call('changeManagedKey', { id: 'bob', isDisabled: false });
  await om.call('changeGroup', { name: 'team', isDisabled: true });
  await om.call('changeGroup', { name: 'team', add: [] });
  assert.match((await keyOf(om, 'svc'))?.suspension ?? '', /group "team" is disabled/);
  await om.call('changeGroup', { name: 'team', isDisabled: false });
  assert.equal((await keyOf(om, 'svc'))?.suspension, undefined);
  for (let at = 0; at < 13; at++) {
    await om.call('putPolicy', { name: `p${at}`, text: text.padEnd(20 * 1024) });
    await attach(om, 'user', 'bob', `p${at}`);
  }
  assert.match((await keyOf(om, 'svc'))?.suspension ?? '', /more than 262144 characters/);
});

test('consoleAdmin makes an administrator, unless another policy could deny', async () => {
  await using om = await omWithBob();
  await attach(om, 'user', 'bob', 'consoleAdmin');
  assert.equal((await keyOf(om, 'svc'))?.isAdmin, true);
  await attach(om, 'group', 'team', 'p');
  assert.equal((await keyOf(om, 'svc'))?.isAdmin, undefined);
});

test('a service account lasts as long as its parent stays with one user (O-120a)', async () => {
  await using om = await omWithBob();
  const replace = (id: string, user: string) =>
    om.call('createAccessKey', { key: { id, secret: 's', user }, replaces: true });
  await attach(om, 'user', 'bob', 'p');
  await refused(replace('svc', 'ann'), 'AccessKeyExists');
  await replace('svc', 'bob');
  await om.call('changeManagedKey', { id: 'svc', limitPolicy: text });
  await refused(replace('svc', 'bob'), 'AccessKeyExists');
  await replace('bob', 'bob');
  assert.deepEqual((await keyOf(om, 'svc'))?.attached, [{ name: 'p', text }]);
  await replace('bob', 'ann');
  assert.equal(await keyOf(om, 'svc'), undefined);
  await om.call('createManagedKey', { id: 'svc', secret: 'two', parentId: 'bob' });
  await om.call('revokeAccessKey', { id: 'bob' });
  assert.deepEqual((await om.call('listAccessKeys', { limit: 10 })).items, []);
});

test('nothing names a policy, a group or a parent that is missing (O-120a)', async () => {
  await using om = await omWithBob();
  const conflicts = [
    await conflictOf(attach(om, 'user', 'bob', 'none')),
    await conflictOf(attach(om, 'group', 'none', 'p')),
    await conflictOf(attach(om, 'user', 'svc', 'p')),
    await conflictOf(om.call('createManagedKey', { id: 'x', secret: 's', parentId: 'svc' })),
    await conflictOf(om.call('removeGroup', { name: 'team' })),
  ];
  assert.deepEqual(conflicts, [
    'NoSuchPolicy',
    'NoSuchGroup',
    'NotAUser',
    'NotAUser',
    'GroupNotEmpty',
  ]);
  for (const [to, name] of [
    ['user', 'bob'],
    ['group', 'team'],
  ] as const) {
    await attach(om, to, name, 'p');
    assert.equal(await conflictOf(om.call('removePolicy', { name: 'p' })), 'PolicyInUse');
    await om.call('attachPolicies', { to, name, mode: 'set', policyNames: [] });
  }
  await om.call('removePolicy', { name: 'p' });
  assert.equal(await conflictOf(om.call('getPolicy', { name: 'p' })), 'NoSuchPolicy');
});

test('a flawed policy is refused, or kept and reported', async () => {
  await using om = await omWithBob();
  const flawed = { name: 'f', text: keyPolicy({ Effect: 'Deny', Resource: `${ARN}b` }) };
  await refused(om.call('putPolicy', flawed), 'InvalidArgument');
  await om.call('putPolicy', { ...flawed, keepsFlaws: true });
  const { items } = await om.call('findPolicyFlaws', {});
  assert.deepEqual(
    items.map(({ policyName }) => policyName),
    ['f'],
  );
});

test('members and gateways of an earlier release never meet such a key (O-120b)', async () => {
  let level = 2;
  await using om = await localOm({ level: () => level });
  const create = () => om.call('createManagedKey', { id: 'bob', secret: 's' });
  await refused(create(), 'NotSupported');
  level = 3;
  await create();
  const args = { volume: S3_VOLUME, accessKeyId: 'bob', knownLevel: 2 };
  await refused(om.call('lookup', args), 'NotSupported');
});
