/**
 * A snapshot cannot be changed, so a right that was withdrawn after it must be found elsewhere: in
 * the notes of `noted-rights.ts`, and in the key of today (spec: O-72a, O-74b).
 */
import { isDeepStrictEqual } from 'node:util';
import type { Reader } from '../../db/types.js';
import { aclOf, isPublicGrant, withGrants } from '../../model/access/acl.js';
import type { PolicyTags } from '../../model/access/rights.js';
import type { Grant, KeyAttributes, Pairs } from '../../model/namespace.js';
import { findSlot, type Slot } from '../state/entries.js';
import { notedRights, rightsOf } from '../state/noted-rights.js';
import { PLACES, placeKey, type Rights } from '../state/snapshot-tables.js';
import { type Bucket, KEYS, type KeyRow } from '../state/tables.js';
import { versionById } from '../state/versions.js';

export interface LaterRights {
  /** What the object itself had last, if that is known. */
  readonly last: Rights | undefined;
  /** What the last object of its lineage had, if that has changed since the snapshot. */
  readonly successor: Rights | undefined;
  /** What the object has that has its key now, if there is one. */
  readonly present: Rights | undefined;
}

/** `row` is an object of a snapshot, and `old` is its place there. */
export async function laterRightsOf(
  reader: Reader,
  bucket: Bucket,
  snapshotId: number,
  old: Slot,
  row: KeyRow,
): Promise<LaterRights> {
  const since = { bucketId: bucket.id, snapshotId };
  const present = (await findSlot(reader, bucket, old.key))?.row;
  return {
    last:
      (await notedRights(reader, since, 'object', row)) ??
      (await storedRights(reader, old, row.id)),
    successor: await notedRights(reader, since, 'lineage', row),
    present: present && present.kind === undefined ? rightsOf(present) : undefined,
  };
}

/** A change below level 3 has no note, and shows only in the object, wherever that is now. */
async function storedRights(reader: Reader, old: Slot, id: number): Promise<Rights | undefined> {
  const rowKey = (await reader.load(PLACES, placeKey(id))) ?? old.rowKey;
  const version = await versionById(
    reader,
    { ...old, rowKey, row: await reader.load(KEYS, rowKey) },
    id,
  );
  return version && rightsOf(version);
}

/** The tags with which a read in a snapshot must be allowed too. A deleted key has none. */
export function laterTagsOf({ last, successor, present }: LaterRights): Pairs[] {
  const known = [last, successor].filter((one) => one !== undefined);
  return [present?.tags ?? [], ...known.map(({ tags = [] }) => tags)];
}

/** The attributes with which an object comes back: without the rights that it has lost since. */
export function restoredAttributes(
  wanted: KeyRow,
  later: LaterRights,
  bucket: Bucket,
  policyTags: PolicyTags | undefined,
): KeyAttributes {
  const { last, successor, present } = later;
  const acls = [last, successor, present].filter((one) => one !== undefined).map(aclOf);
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
function restoredTags(old: Pairs, later: LaterRights, named?: PolicyTags): Pairs {
  const { granting = [], restricting = [] } = named ?? {};
  const tags = new Map(old);
  const set = (name: string, value: string | undefined) =>
    value === undefined ? tags.delete(name) : tags.set(name, value);
  const valueIn = (rights: Rights, name: string) => rights.tags?.find(([one]) => one === name)?.[1];
  for (const name of new Set([...granting, ...restricting])) {
    if (later.last !== undefined) set(name, valueIn(later.last, name));
    for (const other of [later.present, later.successor]) {
      if (other === undefined || tags.get(name) === valueIn(other, name)) continue;
      // Another object took its place, whose tags must not lift what restricts the old one.
      if (!restricting.includes(name)) tags.delete(name);
      else if (!granting.includes(name)) set(name, tags.get(name) ?? valueIn(other, name));
    }
  }
  return [...tags];
}
