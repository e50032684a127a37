/** What takes more than one call of the OM's methods for users, groups and named policies. */
import { loopSize } from '../../common/loop-size.js';
import { BUILT_IN_POLICIES, type Group, type NamedPolicy } from '../../model/access/identities.js';
import { isStoreError } from '../../model/errors.js';
import type { Caller, KeyChanges, OmClient } from '../../rpc/api/om-api.js';
import { allPages, compareNames, PAGE_SIZE } from '../pages.js';
import { findStoredKey } from './replaced-keys.js';

/** A policy has up to 20 KiB. */
const POLICIES_PER_PAGE = loopSize(100, 2);

/** With the built-in ones, by name. */
export async function allPolicies(om: OmClient): Promise<NamedPolicy[]> {
  const stored = await allPages((last: NamedPolicy | undefined) =>
    om.call('listPolicies', { after: last?.name ?? '', limit: POLICIES_PER_PAGE }),
  );
  const all = new Map([...BUILT_IN_POLICIES, ...stored.map((one) => [one.name, one] as const)]);
  return [...all.values()].sort((a, b) => compareNames(a.name, b.name));
}

export function allGroups(om: OmClient): Promise<Group[]> {
  return allPages((last: Group | undefined) =>
    om.call('listGroups', { after: last?.name ?? '', limit: PAGE_SIZE }),
  );
}

/**
 * Creates a user, or with `parentId` a service account, or changes the one that exists. With the
 * same secret its sessions and uploads go on. Any other key with that id is refused.
 */
export async function putManagedKey(
  om: OmClient,
  key: Caller & KeyChanges & { id: string; secret: string; parentId?: string },
): Promise<void> {
  try {
    await om.call('createManagedKey', key);
  } catch (error) {
    if (!isStoreError(error, 'AccessKeyExists')) throw error;
    const { secret, parentId, ...changes } = key;
    const stored = await findStoredKey(om, key.id);
    if (stored?.isAdmin || stored?.parentId !== parentId) throw error;
    await om.call('changeManagedKey', { ...changes, ...(stored?.secret !== secret && { secret }) });
  }
}
