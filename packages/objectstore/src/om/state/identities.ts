/** The rows of named policies, groups and service accounts, from level 3 (spec: O-120). */

import { textKey } from '../../db/keys.js';
import type { Reader, Transaction } from '../../db/types.js';
import type { AccessKey } from '../../model/access/access-key.js';
import { hasUnverifiedEmail, type TokenClaims } from '../../model/access/claims.js';
import {
  BUILT_IN_POLICIES,
  conflict,
  type EffectiveKey,
  type Group,
  isUserKey,
  MAX_ATTACHED_CHARACTERS,
  type NamedPolicy,
} from '../../model/access/identities.js';
import { parseMinioPolicy } from '../../model/access/minio-policy.js';
import { isProviderUser } from '../../model/access/providers.js';
import { StoreError } from '../../model/errors.js';
import { noSuchAccessKey } from './buckets.js';
import { addCount } from './counters.js';
import { MAX_COUNTS, MAX_NAMED, quoted } from './limits.js';
import { ACCESS_KEYS, type AccessKeyRow, GROUPS, NAMED_COUNTS, POLICIES } from './tables.js';

export function findPolicy(reader: Reader, name: string): NamedPolicy | undefined {
  return reader.get(POLICIES, textKey(name)) ?? BUILT_IN_POLICIES.get(name);
}

export function requirePolicy(reader: Reader, name: string): NamedPolicy {
  const policy = findPolicy(reader, name);
  if (policy !== undefined) return policy;
  throw conflict('NoSuchPolicy', `there is no policy ${quoted(name)}: create it first`);
}

export function requireGroup(reader: Reader, name: string): Group {
  const group = reader.get(GROUPS, textKey(name));
  if (group !== undefined) return group;
  throw conflict('NoSuchGroup', `there is no group ${quoted(name)}: create it first`);
}

export function requireKey(reader: Reader, id: string): AccessKeyRow {
  const key = reader.get(ACCESS_KEYS, textKey(id));
  if (key === undefined) throw noSuchAccessKey(id);
  return key;
}

export function requireUserKey(reader: Reader, id: string): AccessKeyRow {
  const key = requireKey(reader, id);
  if (isUserKey(key)) return key;
  const what = key.isAdmin ? "an administrator's key" : `a service account of ${key.parentId}`;
  throw conflict('NotAUser', `${id} is ${what}: name a user`);
}

/** A user whose secret, policies and groups are set here, and not by a provider. */
export function requireLocalUser(reader: Reader, id: string): AccessKeyRow {
  const key = requireUserKey(reader, id);
  if (key.signIn === undefined) return key;
  throw conflict('NotAUser', `${id} signs in through ${key.signIn.provider}: change it there`);
}

export function checkNotReserved(name: string): void {
  if (!isProviderUser(name)) return;
  throw conflict('ReservedKey', 'names that begin with oidc: are for single sign-on: use another');
}

export function removeKey(tx: Transaction, { id, signIn }: AccessKeyRow): void {
  tx.delete(ACCESS_KEYS, id);
  if (signIn === undefined) addCount(tx, 'accessKeys', -1);
  else countNamed(tx, 'signed-in users', -1);
}

export async function allKeys(reader: Reader): Promise<AccessKeyRow[]> {
  const most = MAX_COUNTS.accessKeys + MAX_NAMED['signed-in users'];
  return (await reader.scan(ACCESS_KEYS).take(most)).map(([, key]) => key);
}

export async function storedPolicies(reader: Reader): Promise<NamedPolicy[]> {
  if (!reader.get(NAMED_COUNTS, 'policies')) return [];
  return (await reader.scan(POLICIES).take(MAX_NAMED.policies)).map(([, policy]) => policy);
}

export function countNamed(tx: Transaction, kind: keyof typeof MAX_NAMED, delta: number): void {
  const count = (tx.get(NAMED_COUNTS, kind) ?? 0) + delta;
  if (count > MAX_NAMED[kind]) {
    const message = `the store has its limit of ${MAX_NAMED[kind]} ${kind}: remove some`;
    throw new StoreError('LimitExceeded', message);
  }
  tx.put(NAMED_COUNTS, kind, count);
}

/** Otherwise they would get the rights of a later key with their parent's id. */
export async function removeServiceAccounts(
  tx: Transaction,
  parentId: string,
): Promise<AccessKeyRow[]> {
  const accounts = (await allKeys(tx)).filter((key) => key.parentId === parentId);
  for (const { id } of accounts) tx.delete(ACCESS_KEYS, id);
  addCount(tx, 'accessKeys', -accounts.length);
  return accounts;
}

/** The level below which a gateway would give the key other rights than it has. */
export function levelOfKey(key: AccessKey): number {
  const { needsPolicy, policyNames, groups, isDisabled, parentId, buckets, policy } = key;
  if (key.signIn || (parentId && (buckets ?? policy ?? isProviderUser(parentId)))) return 4;
  return (needsPolicy ?? policyNames ?? groups ?? isDisabled ?? parentId) === undefined ? 1 : 3;
}

function withParent({ policy: ownPolicy, ...key }: AccessKey, parent: AccessKey): EffectiveKey {
  const { isAdmin, isReadOnly, buckets, policy, needsPolicy, claims, signIn } = parent;
  return {
    ...key,
    ...(isAdmin && { isAdmin }),
    ...(isReadOnly && { isReadOnly }),
    ...(buckets && { buckets: buckets.filter((name) => key.buckets?.includes(name) ?? true) }),
    ...(policy !== undefined && { policy }),
    ...(ownPolicy !== undefined && { ownPolicy }),
    ...(needsPolicy && { needsPolicy }),
    ...(claims && { claims }),
    ...(signIn && { pausesMs: signIn.pausesMs }),
  };
}

/** Adds what the key has from its parent, its groups and its named policies. */
export function effectiveKey(reader: Reader, key: AccessKey): EffectiveKey {
  if (levelOfKey(key) === 1) return key;
  const holder = key.parentId === undefined ? key : requireKey(reader, key.parentId);
  const inherited = holder === key ? key : withParent(key, holder);
  const groups = (holder.groups ?? []).map((name) => requireGroup(reader, name));
  const names = new Set([holder, ...groups].flatMap(({ policyNames = [] }) => policyNames));
  const policies = [...names].map((name) => requirePolicy(reader, name));
  const limit = key.limitPolicy === undefined ? [] : [{ name: key.id, text: key.limitPolicy }];
  const suspension =
    suspensionOf([key, holder], groups, policies) ??
    (holder.signIn && whyUnenforceable([...policies, ...limit], holder.claims));
  if (suspension !== undefined) return { ...inherited, suspension };
  if (policies.length === 0) return inherited;
  // No built-in policy denies anything, so this is exactly what an administrator may do.
  const areBuiltIn = policies.every(({ createdMs }) => createdMs === undefined);
  if (areBuiltIn && names.has('consoleAdmin') && holder.policy === undefined) {
    return { ...inherited, isAdmin: true };
  }
  return { ...inherited, attached: policies.map(({ name, text }) => ({ name, text })) };
}

function suspensionOf(
  keys: readonly AccessKey[],
  groups: readonly Group[],
  policies: readonly NamedPolicy[],
): string | undefined {
  const key = keys.find(({ isDisabled }) => isDisabled);
  if (key !== undefined) return `The access key ${key.id} is disabled. Ask an administrator.`;
  const group = groups.find(({ isDisabled }) => isDisabled);
  if (group !== undefined) {
    return `The group ${quoted(group.name)} is disabled. Enable it, or take the user out of it.`;
  }
  const characters = policies.reduce((sum, { text }) => sum + text.length, 0);
  if (characters <= MAX_ATTACHED_CHARACTERS) return undefined;
  return `The user's policies have more than ${MAX_ATTACHED_CHARACTERS} characters. Detach some.`;
}

/** A provider's user would get more from such a policy than it says. */
export function whyUnenforceable(
  policies: readonly Pick<NamedPolicy, 'name' | 'text'>[],
  claims: TokenClaims = {},
): string | undefined {
  for (const { name, text } of policies) {
    const { unenforceable, needsEmail } = parseMinioPolicy(text);
    if (needsEmail && hasUnverifiedEmail(claims)) {
      const what = `The policy ${quoted(name)} limits users by their email address`;
      return `${what}, and this one is not verified. Verify it at the provider.`;
    }
    if (unenforceable === undefined) continue;
    const what = `The store cannot enforce ${unenforceable} for users of single sign-on`;
    return `${what}. Take it out of the policy ${quoted(name)}.`;
  }
  return undefined;
}
