/** What the commands that write or delete a key have in common. */
import { isDeepStrictEqual } from 'node:util';
import { levelOf } from '../../db/levels.js';
import type { Reader, Transaction } from '../../db/types.js';
import { hasPublicGrant } from '../../model/access/acl.js';
import { StoreError } from '../../model/errors.js';
import type { EventName } from '../../model/events.js';
import type { KeyAttributes, Pairs } from '../../model/namespace.js';
import type { Caller, Conditions, Written } from '../../rpc/api/om-api.js';
import { aclOfNewKey, checkWritable, findSlot, makeSlot, notAFile, type Slot } from './entries.js';
import { noteChange } from './events.js';
import { etagOf, writtenOf } from './key-rows.js';
import { quoted } from './limits.js';
import { lockOfNewVersion } from './locks.js';
import { lineageAt, noteOverwrite } from './noted-rights.js';
import type { Bucket, KeyRow } from './tables.js';
import { addVersion, findVersion, type NewVersion, versionIdOf } from './versions.js';

export interface KeyWrite {
  readonly key: string;
  readonly conditions?: Conditions | undefined;
  readonly event: EventName;
  readonly by: Caller;
}

/** Makes `version`, whose content has a reference for it, the current version of a key. */
export async function writeKey(
  tx: Transaction,
  bucket: Bucket,
  { key, conditions, event, by }: KeyWrite,
  version: NewVersion,
  timeMs: number,
): Promise<Written> {
  const { owner } = version;
  const slot = await makeSlot(tx, bucket, key, { owner, timeMs });
  if (slot.row?.kind === 'directory') throw notAFile(key);
  checkConditions(slot, conditions);
  checkNotPublic(tx, bucket, version.attrs);
  const lock = lockOfNewVersion(bucket, version.lock, timeMs);
  // As in Ozone, an ACL outlives the bytes that it was set for.
  const acl = slot.row?.acl ? { acl: slot.row.acl } : await aclOfNewKey(tx, slot, owner);
  const lineage = lineageAt(tx, slot);
  const whole =
    lock || acl || lineage ? { ...version, ...(lock && { lock }), ...acl, ...lineage } : version;
  const row = await addVersion(tx, slot, whole, timeMs);
  await noteOverwrite(tx, slot, row);
  const writer = { accessKeyId: by.accessKeyId, sourceIp: by.sourceIp, owner };
  noteChange(tx, bucket, { name: event, key, row, by: writer, timeMs });
  return writtenOf(row);
}

/**
 * From level 3 the log enforces the block, also on an upload that began before it (S3-76a).
 */
export function blocksPublicAcls(reader: Reader, bucket: Bucket): boolean {
  return bucket.publicAccessBlock?.blockPublicAcls === true && levelOf(reader) >= 3;
}

export function checkNotPublic(reader: Reader, bucket: Bucket, attributes?: KeyAttributes): void {
  if (!blocksPublicAcls(reader, bucket) || !hasPublicGrant(attributes)) return;
  const what = `the public access block of ${bucket.name} forbids a public ACL`;
  throw new StoreError('AccessDenied', `${what}: write the object without one`);
}

export function checkConditions(
  { key, row }: Pick<Slot, 'key' | 'row'>,
  conditions: Conditions | undefined,
): void {
  if (conditions === undefined) return;
  const { ifMatch, ifNoneMatch, ifObjectId } = conditions;
  if (ifObjectId !== undefined && row?.id !== ifObjectId) {
    const message = `${quoted(key)} was overwritten or deleted meanwhile: read it before you retry`;
    throw new StoreError('PreconditionFailed', message);
  }
  if (ifMatch !== undefined) {
    if (row === undefined) throw noSuchKey(key);
    if (!matchesEtag(row, ifMatch)) throw otherEtag(key);
  }
  if (ifNoneMatch !== undefined && row !== undefined && matchesEtag(row, ifNoneMatch)) {
    const message = `${quoted(key)} exists, which the condition forbids: read it before you retry`;
    throw new StoreError('PreconditionFailed', message);
  }
}

/**
 * From level 3, the source of a copy must still have the tags that the gateway has read. A copy
 * onto itself would otherwise bring back a tag that was removed meanwhile (S3-35a).
 */
export function checkSourceTags(reader: Reader, key: string, source: KeyRow, seen?: Pairs): void {
  if (seen === undefined || levelOf(reader) < 3) return;
  if (isDeepStrictEqual(seen, source.attrs?.tags ?? [])) return;
  const message = `the tags of the source ${quoted(key)} have changed meanwhile: copy it again`;
  throw new StoreError('PreconditionFailed', message, { details: { sourceChanged: true } });
}

export function matchesEtag(row: KeyRow, etags: readonly string[]): boolean {
  return etags.includes('*') || (row.kind !== 'marker' && etags.includes(etagOf(row)));
}

export function otherEtag(key: string): StoreError {
  const message = `${quoted(key)} has another entity tag than expected: read it before you retry`;
  return new StoreError('PreconditionFailed', message);
}

export function noSuchKey(key: string): StoreError {
  return new StoreError('NoSuchKey', `there is no key ${quoted(key)}: check its name`);
}

/** Calls `use` with a version or a directory; fails if there is none, or a delete marker. */
export async function withVersion<Result>(
  reader: Reader,
  bucket: Bucket,
  { key, versionId }: { readonly key: string; readonly versionId?: string },
  use: (slot: Slot, row: KeyRow) => Result | Promise<Result>,
): Promise<Result> {
  // A read has left the prefix of a snapshot behind by now.
  checkWritable(bucket, key);
  const slot = await findSlot(reader, bucket, key);
  if (slot === undefined) throw versionError(key, versionId);
  const row = await findVersion(reader, slot, versionId);
  if (row === undefined || row.kind === 'marker') throw versionError(key, versionId, row);
  return await use(slot, row);
}

function versionError(key: string, versionId?: string, marker?: KeyRow): StoreError {
  const reason = versionId === undefined ? 'NoSuchKey' : 'NoSuchVersion';
  if (marker !== undefined) {
    const details = { isDeleteMarker: true, versionId: versionIdOf(marker), modifiedMs: marker.ms };
    const message = `${quoted(key)} has a delete marker there: ask for an older version`;
    return new StoreError(reason, message, { details });
  }
  if (versionId === undefined) return noSuchKey(key);
  const message = `${quoted(key)} has no version ${quoted(versionId)}: list its versions`;
  return new StoreError(reason, message);
}
