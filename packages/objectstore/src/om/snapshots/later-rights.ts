/**
 * A snapshot cannot be changed, so a right that was withdrawn after it must be found elsewhere: in
 * the key of today, and in what the old object was last given (spec: O-72a, O-74b). The latter is
 * noted in the object's saved rows from level 3, so that it outlasts an overwrite or a deletion.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Reader, Transaction } from '../../db/types.js';
import { aclOf, isPublicGrant, withGrants } from '../../model/access/acl.js';
import type { PolicyTags } from '../../model/access/rights.js';
import type { Grant, KeyAttributes, Pairs } from '../../model/namespace.js';
import { findSlot, type Slot } from '../state/entries.js';
import { EPOCHS, SAVED, savedKey } from '../state/snapshot-tables.js';
import type { Bucket, KeyRow } from '../state/tables.js';
import { versionById } from '../state/versions.js';

function savedKeysOf(reader: Reader, { bucket, rowKey }: Slot): string[] {
  return (reader.get(EPOCHS, rowKey) ?? []).map((epoch) => savedKey(bucket.id, epoch, rowKey));
}

/** After the ACL or the tags of `row` have changed. */
export function noteRights(tx: Transaction, slot: Slot, { id, attrs = {} }: KeyRow): void {
  if (!slot.bucket.snapshotCount) return;
  const { headers: _headers, metadata: _metadata, ...later } = attrs;
  for (const key of savedKeysOf(tx, slot)) {
    const saved = tx.get(SAVED, key);
    if (saved?.row?.id === id) tx.put(SAVED, key, { ...saved, later });
  }
}

export interface LaterRights {
  /** What the object itself had last, if that is known. */
  readonly last: KeyAttributes | undefined;
  /** The object that has its key now, if any. */
  readonly present: KeyRow | undefined;
}

/** `old` is the place of an object in a snapshot, with its row. */
export function laterRightsOf(reader: Reader, bucket: Bucket, old: Slot, id: number): LaterRights {
  const slot = findSlot(reader, bucket, old.key);
  const present = slot?.row?.kind === undefined ? slot?.row : undefined;
  const version = slot && versionById(reader, slot, id);
  if (version !== undefined) return { last: version.attrs ?? {}, present };
  for (const key of savedKeysOf(reader, old)) {
    const saved = reader.get(SAVED, key);
    if (saved?.row?.id === id) return { last: saved.later, present };
  }
  return { last: undefined, present };
}

/** The tags with which a read in a snapshot must be allowed too. A deleted key has none. */
export function laterTagsOf({ last, present }: LaterRights): Pairs[] {
  return [present?.attrs?.tags ?? [], ...(last ? [last.tags ?? []] : [])];
}

/** The attributes with which an object comes back: without the rights that it has lost since. */
export function restoredAttributes(
  wanted: KeyRow,
  later: LaterRights,
  bucket: Bucket,
  policyTags: PolicyTags | undefined,
): KeyAttributes {
  const { last, present } = later;
  const acls = [
    ...(last ? [aclOf({ owner: wanted.owner, ...last })] : []),
    ...(present ? [aclOf({ owner: present.owner, ...present.attrs })] : []),
  ];
  const isKept = (grant: Grant): boolean => {
    if (grant.user === wanted.owner) return true;
    if (isPublicGrant(grant) && bucket.publicAccessBlock?.blockPublicAcls) return false;
    const covers = ({ user, group, permission }: Grant): boolean =>
      user === grant.user &&
      group === grant.group &&
      (permission === grant.permission || permission === 'FULL_CONTROL');
    return acls.every((acl) => acl.some(covers));
  };
  const attributes = withGrants(wanted.attrs ?? {}, isKept);
  const tags = restoredTags(attributes.tags ?? [], later, policyTags);
  return isDeepStrictEqual(tags, attributes.tags ?? []) ? attributes : { ...attributes, tags };
}

/** A tag that no policy looks at is data, and comes back as it was. */
function restoredTags(old: Pairs, { last, present }: LaterRights, named?: PolicyTags): Pairs {
  const { granting = [], restricting = [] } = named ?? {};
  const tags = new Map(old);
  const set = (name: string, value: string | undefined) =>
    value === undefined ? tags.delete(name) : tags.set(name, value);
  const valueIn = (attributes: KeyAttributes | undefined, name: string) =>
    attributes?.tags?.find(([one]) => one === name)?.[1];
  for (const name of new Set([...granting, ...restricting])) {
    if (last !== undefined) set(name, valueIn(last, name));
    const now = valueIn(present?.attrs, name);
    if (present === undefined || tags.get(name) === now) continue;
    // Another object has the key, and its tags must not lift what restricts the old one.
    if (!restricting.includes(name)) tags.delete(name);
    else if (!granting.includes(name)) set(name, tags.get(name) ?? now);
  }
  return [...tags];
}
