/** The pages of users, groups and policies, with the rights that `mc admin` would need. */
import type {
  NameQuery,
  Page,
  PolicyRemark,
  UserChange,
  UserRight,
  UserSource,
  UserSummary,
} from 'kontiki-console';
import { allAccessKeys, generateCredentials } from '../client/access/access-keys.js';
import type { AdminAccess } from '../client/access/admin-access.js';
import { applyGroup, applyUser, findGroup } from '../client/access/declared-users.js';
import { explainAccess } from '../client/access/explain.js';
import { allGroups, allPolicies } from '../client/access/identities.js';
import { checkNamedPolicy, IdentityAdmin } from '../client/access/identity-admin.js';
import { findStoredKey } from '../client/access/replaced-keys.js';
import type { ClusterClient } from '../client/cluster-client.js';
import { compareNames } from '../client/pages.js';
import type { AccessKey } from '../model/access/access-key.js';
import type { AdminOperation } from '../model/access/admin-operations.js';
import { isUserKey } from '../model/access/identities.js';
import { minioFlawsOf } from '../model/access/minio-policy.js';
import { isStoreError, StoreError } from '../model/errors.js';
import { DAY_MS } from '../model/lifecycle.js';
import { shown } from './errors.js';
import { summaryOfKey } from './keys.js';

const NAMES_PER_PAGE = 100;
const ON_OTHERS = [
  ['listUsers', 'putUser', 'enableUser', 'disableUser', 'removeUser'],
  ['listGroups', 'addMembers', 'removeMembers', 'enableGroup', 'disableGroup'],
  ['listPolicies', 'getPolicy', 'putPolicy', 'removePolicy', 'setPolicies'],
  ['listAccounts', 'createAccount', 'changeAccount', 'removeAccount'],
] as const;
/** An explanation quotes from the policies of any user. */
const EXPLAINING = ['getUser', 'getPolicy'] as const;

function rightsOf(access: AdminAccess): UserRight[] {
  const mayOwn = (operation: AdminOperation): boolean => access.may(operation, access.ownUser);
  const { id, user, needsPolicy, signIn } = access.key;
  const others: [UserRight, unknown][] = [
    ['listOwnAccounts', mayOwn('listAccounts')],
    ['createOwnAccount', mayOwn('createAccount')],
    ['removeOwnAccount', mayOwn('removeAccount')],
    ['changeOwnSecret', needsPolicy && id === user && !signIn && mayOwn('putUser')],
    ['explain', EXPLAINING.every((one) => access.may(one))],
  ];
  return [
    ...ON_OTHERS.flat().filter((one) => access.may(one)),
    ...others.flatMap(([right, has]) => (has ? right : [])),
  ];
}

/** The store has at most 20,000 of any kind, in memory. `all` is sorted by the first name. */
function pageOf<Item>(
  all: readonly Item[],
  { search, cursor = '' }: NameQuery,
  namesOf: (item: Item) => [string, ...unknown[]],
): Page<Item> {
  const found = all.filter((item) => {
    const names = namesOf(item);
    return (
      compareNames(names[0], cursor) > 0 &&
      names.join('\n').toLowerCase().includes(search.toLowerCase())
    );
  });
  const last = found.length > NAMES_PER_PAGE && found[NAMES_PER_PAGE - 1];
  return { items: found.slice(0, NAMES_PER_PAGE), next: last ? namesOf(last)[0] : null };
}

function summaryOfUser(key: Omit<AccessKey, 'secret'>): UserSummary {
  const {
    id,
    name = id,
    policyNames: policies = [],
    groups = [],
    isDisabled = false,
    signIn,
  } = key;
  const ofProvider = signIn && { signIn: { provider: signIn.provider, name, atMs: signIn.atMs } };
  return {
    name: id,
    policies,
    groups,
    isDisabled,
    hasOwnRights: !key.needsPolicy || !!key.policy,
    ...ofProvider,
  };
}

function remarksOn(text: string): readonly PolicyRemark[] {
  try {
    const flaws = minioFlawsOf(text);
    if (flaws.length === 0) checkNamedPolicy(text);
    return flaws;
  } catch (error) {
    if (!isStoreError(error)) throw error;
    return [{ severity: 'error', text: error.message }];
  }
}

/** Each field is authorized first, so that a refusal tells nothing about what is stored. */
async function setHolder(
  admin: IdentityAdmin,
  change: Extract<UserChange, { action: 'setUser' | 'setGroup' }>,
): Promise<unknown> {
  const { name, isNew, secret, policies, groups, disabled } = change;
  const isUser = change.action === 'setUser';
  const needs = [
    (isNew || secret) && (isUser ? 'putUser' : 'addMembers'),
    policies && 'setPolicies',
    groups && 'addMembers',
    disabled !== undefined && (isUser ? 'enableUser' : 'enableGroup'),
  ] as const;
  if (!needs.some(Boolean)) return undefined;
  for (const operation of needs) if (operation) admin.authorize(operation, name);
  checkNew(change, await (isUser ? findStoredKey : findGroup)(admin.om, name));
  return await (isUser ? applyUser : applyGroup)(admin, change);
}

function checkNew(
  { name, isNew }: { name: string; isNew?: boolean | undefined },
  stored: unknown,
): void {
  if (isNew && stored)
    throw new StoreError('PreconditionFailed', `${name} exists: edit it, or choose another name`);
}

async function apply(admin: IdentityAdmin, change: UserChange): Promise<unknown> {
  const { name } = change;
  switch (change.action) {
    case 'setUser':
    case 'setGroup':
      return await setHolder(admin, change);
    case 'setPolicy':
      admin.authorize('putPolicy');
      checkNew(
        change,
        change.isNew && (await allPolicies(admin.om)).some((one) => one.name === name),
      );
      return await admin.putPolicy(name, change.text);
    case 'setAccount':
      return await admin.changeAccount(name, { isDisabled: change.disabled });
    default:
      return await admin[change.action](name);
  }
}

export function userSourceOf(
  { om, runtime }: Pick<ClusterClient, 'om' | 'runtime'>,
  access: AdminAccess,
): UserSource {
  const admin = new IdentityAdmin(om, access);
  const nowMs = Math.floor(runtime.clock.wallTimeMs());
  const guarded = <Given, Result>(
    needs: readonly AdminOperation[],
    run: (given: Given) => Promise<Result>,
  ) => {
    const attempt = async (given: Given): Promise<Result> => {
      for (const operation of needs) access.authorize(operation);
      return await run(given);
    };
    return (given: Given): Promise<Result> => shown(attempt(given));
  };
  return {
    rights: () => rightsOf(access),
    listUsers: guarded(['listUsers'], async ({ group, ...query }) => {
      const users = (await allAccessKeys(om)).filter(
        (key) => isUserKey(key) && (!group || key.groups?.includes(group)),
      );
      return pageOf(users.map(summaryOfUser), query, ({ name, signIn }) => [name, signIn?.name]);
    }),
    listGroups: guarded(['listGroups'], async (query) => {
      const groups = (await allGroups(om)).map(
        ({ name, policyNames = [], isDisabled = false }) => ({
          name,
          policies: policyNames,
          isDisabled,
        }),
      );
      return pageOf(groups, query, ({ name }) => [name]);
    }),
    listPolicies: guarded(['listPolicies'], async (query) => {
      const policies = (await allPolicies(om)).map(({ name, updatedMs = null }) => ({
        name,
        updatedMs,
      }));
      return pageOf(policies, query, ({ name }) => [name]);
    }),
    listAccounts: guarded([], async ({ user = access.ownUser, ...query }) => {
      const keys = (await admin.listAccounts(user)).map((key) => summaryOfKey(key, nowMs));
      return pageOf(keys, query, ({ id, name }) => [id, name]);
    }),
    getPolicy: guarded(['getPolicy'], async (name) => (await om.call('getPolicy', { name })).text),
    checkPolicy: (text) => Promise.resolve(remarksOn(text)),
    explain: guarded(EXPLAINING, (question) => explainAccess(om, question, nowMs)),
    change: guarded([], async (change) => void (await apply(admin, change))),
    createAccount: guarded([], ({ user = access.ownUser, name, policy, days }) => {
      if (policy !== undefined) checkNamedPolicy(policy);
      return admin.createAccount(user, {
        ...generateCredentials(runtime.random),
        ...(name && { name }),
        ...(policy && { limitPolicy: policy }),
        ...(days && { expiresMs: nowMs + days * DAY_MS }),
      });
    }),
  };
}
