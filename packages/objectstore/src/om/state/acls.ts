/**
 * Ozone's ACLs. They are stored and passed on to new buckets, directories and keys, and decide
 * nothing. S3's ACLs, which do, are the `grants`.
 */
import type { Reader } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { type AclEntry, aclEntriesOf } from '../../model/namespace.js';
import { MAX_ACL_ENTRIES } from './limits.js';
import { type Bucket, childKey, PREFIX_ACLS } from './tables.js';

type Acl = readonly AclEntry[];

const isSameSubject = (a: AclEntry, b: AclEntry): boolean =>
  a.type === b.type && a.name === b.name && a.isDefault === b.isDefault;

export function withRights(acl: Acl, added: AclEntry): Acl {
  const at = acl.findIndex((entry) => isSameSubject(entry, added));
  if (at < 0) return [...acl, added];
  return acl.with(at, { ...added, rights: added.rights | (acl[at]?.rights ?? 0) });
}

/** An entry goes with its last right. */
export function withoutRights(acl: Acl, removed: AclEntry): Acl {
  return acl.flatMap((entry) => {
    if (!isSameSubject(entry, removed)) return entry;
    const rights = entry.rights & ~removed.rights;
    return rights === 0 ? [] : { ...entry, rights };
  });
}

export function checkAclLength(acl: Acl): void {
  if (acl.length <= MAX_ACL_ENTRIES) return;
  const message = `an ACL can have ${MAX_ACL_ENTRIES} entries: remove some, or name a group`;
  throw new StoreError('LimitExceeded', message);
}

export const hasDefaults = (acl: Acl | undefined): boolean =>
  acl?.some((entry) => entry.isDefault) ?? false;

/**
 * The ACL of something new, with the default entries of its parent. They stay defaults in a
 * directory. The result is to be spread into the row, and is undefined if the parent has none.
 */
export function inherit(owner: string, parent: Acl | undefined, staysDefault = false) {
  if (parent === undefined || !hasDefaults(parent)) return undefined;
  const passed = parent
    .filter((entry) => entry.isDefault)
    .map(
      ({ isDefault: _, ...entry }): AclEntry =>
        staysDefault ? { ...entry, isDefault: true } : entry,
    );
  return { acl: passed.reduce(withRights, aclEntriesOf({ owner })) };
}

/** That of the longest prefix of `key` that has one. */
export async function prefixAclOf(
  reader: Reader,
  bucket: Bucket,
  key: string,
): Promise<Acl | undefined> {
  if (!bucket.prefixAcls) return undefined;
  for (let end = key.lastIndexOf('/'); end > 0; end = key.lastIndexOf('/', end - 1)) {
    const acl = await reader.load(PREFIX_ACLS, childKey(bucket.id, key.slice(0, end + 1)));
    if (acl !== undefined) return acl;
  }
  return undefined;
}
