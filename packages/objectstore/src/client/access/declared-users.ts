/** Brings a user or a group to a given state, and adds before it takes any `Deny` away. */

import type { Group } from '../../model/access/identities.js';
import { isProviderUser } from '../../model/access/providers.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import type { OmClient } from '../../rpc/api/om-api.js';
import { checkedSecret, type IdentityAdmin } from './identity-admin.js';
import { findStoredKey } from './replaced-keys.js';

/** What is left out stays as it is. */
export interface DeclaredGroup {
  /** It is created if it is missing. */
  readonly name: string;
  /** The names of all its policies. */
  readonly policies?: readonly string[] | undefined;
  /** While it is disabled, it or its members may do nothing. */
  readonly disabled?: boolean | undefined;
}

/** A user may do only what its policies and groups allow. Its name is its access key. */
export interface DeclaredUser extends DeclaredGroup {
  /** A new user needs one, of 8 to 256 characters. */
  readonly secret?: string | undefined;
  /** The names of all its groups. */
  readonly groups?: readonly string[] | undefined;
}

const without = (names: readonly string[] = [], others: readonly string[] = []): string[] =>
  names.filter((one) => !others.includes(one));

/** The wanted policies, unless they are the present ones. Throws if they cannot be set. */
async function newPolicies(
  admin: IdentityAdmin,
  wanted?: readonly string[],
  present?: readonly string[],
): Promise<readonly string[] | undefined> {
  if (!wanted || without(wanted, present).length + without(present, wanted).length === 0)
    return undefined;
  admin.authorize('setPolicies');
  for (const name of wanted) await admin.om.call('getPolicy', { name });
  return wanted;
}

/** Resolves to whether anything has changed. A missing policy or group changes nothing. */
export async function applyUser(admin: IdentityAdmin, user: DeclaredUser): Promise<boolean> {
  const { name: id, secret, disabled } = user;
  const known = (await findStoredKey(admin.om, id)) && (await admin.requireUser(id));
  if (!known && secret === undefined) {
    const what = isProviderUser(id)
      ? 'this user has no session and no key here: see `user list`'
      : 'there is no such user yet: give its secret';
    throw new StoreError('InvalidArgument', what);
  }
  const policyNames = await newPolicies(admin, user.policies, known?.policyNames);
  const joined = without(user.groups, known?.groups);
  const left = user.groups ? without(known?.groups, user.groups) : [];
  if (joined.length > 0) admin.authorize('addMembers');
  if (left.length > 0) admin.authorize('removeMembers');
  for (const name of joined) await admin.om.call('getGroup', { name });
  const isNewSecret = secret !== undefined && checkedSecret(secret) !== known?.secret;
  const isNewState = disabled !== undefined && disabled !== (known?.isDisabled ?? false);
  if (secret !== undefined) await admin.putUser({ id, secret });
  if (isNewState && disabled) await admin.setUserState(id, true);
  for (const name of joined) await admin.addMembers(name, [id]);
  if (policyNames) await admin.attach({ to: 'user', name: id, mode: 'set', policyNames });
  for (const name of left) await admin.removeMembers(name, [id]);
  if (isNewState && !disabled) await admin.setUserState(id, false);
  return isNewSecret || isNewState || !!policyNames || joined.length + left.length > 0;
}

export function findGroup(om: OmClient, name: string): Promise<Group | undefined> {
  return om.call('getGroup', { name }).catch((error) => {
    if (isStoreError(error) && error.details['conflict'] === 'NoSuchGroup') return undefined;
    throw error;
  });
}

export async function applyGroup(admin: IdentityAdmin, group: DeclaredGroup): Promise<boolean> {
  const { name, disabled } = group;
  const known = await findGroup(admin.om, name);
  const policyNames = await newPolicies(admin, group.policies, known?.policyNames);
  const isNewState = disabled !== undefined && disabled !== (known?.isDisabled ?? false);
  if (!known) await admin.addMembers(name, []);
  if (isNewState && disabled) await admin.setGroupState(name, true);
  if (policyNames) await admin.attach({ to: 'group', name, mode: 'set', policyNames });
  if (isNewState && !disabled) await admin.setGroupState(name, false);
  return !known || isNewState || !!policyNames;
}
