import * as v from 'valibot';
import type { Transaction } from '../../db/types.js';
import { StoreError, toErrorRecord } from '../../model/errors.js';
import type { Deleted, KeyToDelete } from '../../rpc/om-api.js';
import { requireBucket } from '../state/buckets.js';
import { findSlot, hasChildren } from '../state/entries.js';
import { matchesEtag, otherEtag } from '../state/key-writes.js';
import { MAX_KEY_BYTES, MAX_KEYS_PER_DELETE, quoted } from '../state/limits.js';
import type { Bucket } from '../state/tables.js';
import { addVersion, findVersion, removeVersion, versionIdOf } from '../state/versions.js';
import { fields, type SomeCommands } from './method-types.js';
import { bucketRef, etags, flag, listOf, name, optionalName, owner } from './schemas.js';

const keyToDelete = v.object({
  key: name,
  versionId: optionalName,
  ifMatch: etags,
  recursive: flag,
});

export const deletionCommands: SomeCommands<'deleteKeys'> = {
  deleteKeys: {
    parse: fields({
      ...bucketRef,
      keys: listOf(keyToDelete, MAX_KEYS_PER_DELETE),
      owner: v.optional(owner),
    }),
    async apply(tx, args, { timeMs }) {
      const bucket = requireBucket(tx, args);
      const deleter = { owner: args.owner ?? bucket.owner, timeMs };
      const results: Deleted[] = [];
      for (const key of args.keys) results.push(await deleteKey(tx, bucket, key, deleter));
      return { results };
    },
  },
};

/** A refusal is part of the result, and changes nothing. */
export async function deleteKey(
  tx: Transaction,
  bucket: Bucket,
  { key, versionId, ifMatch, recursive }: KeyToDelete,
  { owner, timeMs }: { readonly owner: string; readonly timeMs: number },
): Promise<Deleted> {
  const slot = findSlot(tx, bucket, key);
  if (slot === undefined) return { existed: false };
  const addsMarker = bucket.versioning !== undefined && versionId === undefined;
  const row = addsMarker && !ifMatch ? slot.row : await findVersion(tx, slot, versionId);
  if (row === undefined && (!addsMarker || ifMatch || !canExist(key))) return { existed: false };
  if (row !== undefined && ifMatch && !matchesEtag(row, ifMatch)) return refused(otherEtag(key));
  if (addsMarker || row === undefined) {
    const marker = addVersion(tx, slot, { owner, size: 0, kind: 'marker' }, timeMs);
    const existed = slot.row !== undefined;
    return { existed, versionId: versionIdOf(marker), isDeleteMarker: true };
  }
  if (row.kind === 'directory' && !recursive && (await hasChildren(tx, row.id))) {
    return refused(directoryNotEmpty(key));
  }
  await removeVersion(tx, slot, row, timeMs);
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
