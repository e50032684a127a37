/**
 * A snapshot cannot be changed, so from level 3 the OM notes beside it which ACL and tags its
 * objects are given later (spec: O-74c). A note goes by an id and never by a key, so that it
 * outlasts a rename, an overwrite and a deletion. There are two kinds, and each holds only the
 * latest change:
 *
 * - That of an *object*, which is one write together with the copies that restores make of it.
 * - That of a *lineage*, which is an object and those that overwrite it, one after another. To
 *   overwrite a public object with a private one is a withdrawal too.
 *
 * A note is a saved row of the epoch of its change, and goes with the last snapshot that needs it.
 */
import { levelOf } from '../../db/levels.js';
import type { Reader, Transaction } from '../../db/types.js';
import type { Slot } from './entries.js';
import { epochOf, replaceSaved } from './saved-rows.js';
import { EPOCHS, type NoteKind, noteKey, type Rights, SAVED, savedKey } from './snapshot-tables.js';
import type { Bucket, KeyRow } from './tables.js';

function subjectOf(kind: NoteKind, { id, originalId = id, lineageId = id }: KeyRow): number {
  return kind === 'object' ? originalId : lineageId;
}

export function rightsOf({ owner, attrs = {} }: KeyRow): Rights {
  const { headers: _headers, metadata: _metadata, ...rights } = attrs;
  return { owner, ...rights };
}

function takesNotes(reader: Reader, bucket: Bucket): boolean {
  return Boolean(bucket.snapshotCount) && levelOf(reader) >= 3;
}

async function note(
  tx: Transaction,
  bucket: Bucket,
  kind: NoteKind,
  about: KeyRow,
  row: KeyRow,
): Promise<void> {
  const epoch = epochOf(bucket);
  const id = subjectOf(kind, about);
  // What is newer than the latest snapshot is in none.
  if (epoch === undefined || id > epoch.epoch || !takesNotes(tx, bucket)) return;
  await replaceSaved(tx, epoch, noteKey(kind, id), { later: rightsOf(row) });
}

/** After the ACL or the tags of `row`, which is a version of the slot's key, were set. */
export async function noteRights(tx: Transaction, slot: Slot, row: KeyRow): Promise<void> {
  await note(tx, slot.bucket, 'object', row, row);
  if (slot.row?.id === row.id) await note(tx, slot.bucket, 'lineage', row, row);
}

/** After `row` has taken the place of the slot's object, if that had one. */
export async function noteOverwrite(tx: Transaction, slot: Slot, row: KeyRow): Promise<void> {
  if (slot.row === undefined || slot.row.kind !== undefined) return;
  await note(tx, slot.bucket, 'lineage', slot.row, row);
}

/** To be spread into a new object that is written to this slot. */
export function lineageAt(reader: Reader, { bucket, row }: Slot): Partial<KeyRow> | undefined {
  return row && takesNotes(reader, bucket) ? { lineageId: subjectOf('lineage', row) } : undefined;
}

/** To be spread into the copy that a restore makes of `row`. */
export function identityOf(row: KeyRow): Pick<KeyRow, 'originalId' | 'lineageId'> {
  return { originalId: subjectOf('object', row), lineageId: subjectOf('lineage', row) };
}

/** The latest note about an object of a snapshot, unless it is older than that snapshot. */
export async function notedRights(
  reader: Reader,
  { bucketId, snapshotId }: { readonly bucketId: number; readonly snapshotId: number },
  kind: NoteKind,
  row: KeyRow,
): Promise<Rights | undefined> {
  const key = noteKey(kind, subjectOf(kind, row));
  const [epoch = 0] = (await reader.load(EPOCHS, key)) ?? [];
  return epoch < snapshotId
    ? undefined
    : (await reader.load(SAVED, savedKey(bucketId, epoch, key)))?.later;
}
