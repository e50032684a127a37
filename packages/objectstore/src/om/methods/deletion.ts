import * as v from 'valibot';
import type { Transaction } from '../../db/types.js';
import { StoreError, toErrorRecord } from '../../model/errors.js';
import type { Caller, Deleted, KeyToDelete } from '../../rpc/api/om-api.js';
import { requireBucket } from '../state/buckets.js';
import { findSlot, hasChildren, isReadOnly, readOnlySnapshot } from '../state/entries.js';
import { noteChange } from '../state/events.js';
import { matchesEtag, otherEtag } from '../state/key-writes.js';
import { MAX_KEY_BYTES, MAX_KEYS_PER_DELETE, quoted } from '../state/limits.js';
import { type ClockNote, lockedError, protectionOf, safeTimeOf } from '../state/locks.js';
import { prefetchVersions } from '../state/prefetch.js';
import type { Bucket } from '../state/tables.js';
import { addVersion, findVersion, removeVersion, versionIdOf } from '../state/versions.js';
import { fields, type PreparedCommand } from './method-types.js';
import { bucketRef, etags, flag, listOf, name, optionalName, owner } from './schemas.js';

const keyToDelete = v.object({
  key: name,
  versionId: optionalName,
  ifMatch: etags,
  ifMarker: flag,
  recursive: flag,
  bypassesGovernance: flag,
});

export const parseDeletion: PreparedCommand<'deleteKeys', ClockNote>['parse'] = fields({
  ...bucketRef,
  keys: listOf(keyToDelete, MAX_KEYS_PER_DELETE),
  owner: v.optional(owner),
});

export function deletionCommand(
  noteClock: () => ClockNote,
): PreparedCommand<'deleteKeys', ClockNote> {
  return {
    since: ({ keys }) => (keys.some(({ ifMarker }) => ifMarker) ? 4 : 1),
    parse: parseDeletion,
    prepare: noteClock,
    prefetch: (reader, args) => prefetchVersions(reader, args, args.keys),
    async apply(tx, args, { timeMs, prepared }) {
      const bucket = requireBucket(tx, args);
      const deleter: Deleter = {
        by: args,
        owner: args.owner ?? bucket.owner,
        family: 'ObjectRemoved',
        timeMs,
        safeTimeMs: safeTimeOf(tx, timeMs, prepared),
      };
      const results: Deleted[] = [];
      for (const key of args.keys) results.push(await deleteKey(tx, bucket, key, deleter));
      return { results };
    },
  };
}

export interface Deleter {
  readonly by: Caller;
  readonly owner: string;
  /** Of its events. */
  readonly family: 'ObjectRemoved' | 'LifecycleExpiration';
  readonly timeMs: number;
  /** The time by which a retention has ended or not. */
  readonly safeTimeMs: number;
}

/** A refusal is part of the result, and changes nothing. */
export async function deleteKey(
  tx: Transaction,
  bucket: Bucket,
  { key, versionId, ifMatch, ifMarker, recursive, bypassesGovernance }: KeyToDelete,
  { by, owner, family, timeMs, safeTimeMs }: Deleter,
): Promise<Deleted> {
  if (isReadOnly(bucket, key)) return refused(readOnlySnapshot(key));
  const slot = await findSlot(tx, bucket, key);
  if (slot === undefined) return { existed: false };
  const change = { key: slot.key, by: { ...by, owner }, timeMs };
  const addsMarker = bucket.versioning !== undefined && versionId === undefined;
  const row = addsMarker && !ifMatch ? slot.row : await findVersion(tx, slot, versionId);
  if (row === undefined && (!addsMarker || ifMatch || !canExist(key))) return { existed: false };
  if (ifMarker && row?.kind !== 'marker') return { existed: false };
  if (row !== undefined && ifMatch && !matchesEtag(row, ifMatch)) return refused(otherEtag(key));
  if (addsMarker || row === undefined) {
    const marker = await addVersion(tx, slot, { owner, size: 0, kind: 'marker' }, timeMs);
    noteChange(tx, bucket, { ...change, name: `${family}:DeleteMarkerCreated`, row: marker });
    const existed = slot.row !== undefined;
    return { existed, versionId: versionIdOf(marker), isDeleteMarker: true };
  }
  if (row.kind === 'directory' && !recursive && (await hasChildren(tx, row.id))) {
    return refused(directoryNotEmpty(key));
  }
  const protection = protectionOf(row, safeTimeMs, bypassesGovernance);
  if (protection !== undefined) return refused(lockedError(protection));
  await removeVersion(tx, slot, row, timeMs);
  noteChange(tx, bucket, { ...change, name: `${family}:Delete`, row });
  if (versionId === undefined) return { existed: true };
  return { existed: true, versionId, ...(row.kind === 'marker' && { isDeleteMarker: true }) };
}

export function directoryNotEmpty(key: string): StoreError {
  const message = `the directory ${quoted(key)} is not empty: delete it recursively`;
  return new StoreError('DirectoryNotEmpty', message);
}

function canExist(key: string): boolean {
  return key !== '' && Buffer.byteLength(key) <= MAX_KEY_BYTES;
}

function refused(error: StoreError): Deleted {
  return { existed: true, error: toErrorRecord(error) };
}
