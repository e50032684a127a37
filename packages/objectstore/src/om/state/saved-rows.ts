/**
 * Copy-on-write for bucket snapshots (spec: O-70). When a row of `KEYS` first changes after a
 * snapshot, the old row is saved under an epoch, which is the id of the bucket's latest snapshot.
 * A snapshot sees the saved row with the lowest epoch that is not below its id, or else the present
 * row. So a saved row serves the snapshots after the row's previous epoch, up to its own.
 *
 * A difference must name the rows that it finds, and a row knows only the id of its directory.
 * `PLACES` therefore tells where directories and renamed keys are, and is saved in the same way. It
 * is filled when it is first needed: whatever has no place has not moved since the first snapshot.
 */
import { numberOfKey } from '../../db/keys.js';
import type { Transaction } from '../../db/types.js';
import { releaseContent, retainContent } from './content.js';
import type { Slot } from './entries.js';
import {
  EPOCHS,
  idInNoteKey,
  PLACES,
  placeKey,
  SAVED,
  type SavedRow,
  savedKey,
  snapshotIdsOf,
} from './snapshot-tables.js';
import {
  type Bucket,
  childKey,
  type Epoch,
  ID_LENGTH,
  KEYS,
  type KeyRow,
  pairKey,
} from './tables.js';

/** Undefined for a bucket that never had a snapshot. */
export function epochOf({ id, lastSnapshotId }: Bucket): Epoch | undefined {
  return lastSnapshotId === undefined ? undefined : { bucketId: id, epoch: lastSnapshotId };
}

/**
 * Changes the row of a slot in `KEYS`, or with `undefined` deletes it. It must be called before the
 * old row's content is released. `rowKey` can name the second row of a directory.
 */
export async function setKeyRow(
  tx: Transaction,
  slot: Slot,
  row: KeyRow | undefined,
  rowKey = slot.rowKey,
): Promise<void> {
  const epoch = epochOf(slot.bucket);
  if (epoch !== undefined) {
    await placeParents(tx, slot);
    await saveKeyRow(tx, epoch, rowKey, () => tx.load(KEYS, rowKey), row === undefined);
  }
  if (row === undefined) tx.delete(KEYS, rowKey);
  else tx.put(KEYS, rowKey, row);
}

export async function saveKeyRow(
  tx: Transaction,
  { bucketId, epoch }: Epoch,
  rowKey: string,
  oldRow: () => Promise<KeyRow | undefined> | KeyRow | undefined,
  isDeletion: boolean,
): Promise<void> {
  if (epoch === 0) return;
  const epochs = (await tx.load(EPOCHS, rowKey)) ?? [];
  const last = epochs.at(-1) ?? 0;
  if (last < epoch) {
    const row = await oldRow();
    await retainContent(tx, row?.data);
    save(tx, { bucketId, epoch }, rowKey, epochs, row === undefined ? {} : { row });
  } else if (
    isDeletion &&
    (await tx.load(SAVED, savedKey(bucketId, last, rowKey)))?.row === undefined
  ) {
    // A key that comes and goes between two snapshots leaves nothing behind.
    forget(tx, { bucketId, epoch: last }, rowKey, epochs);
  }
}

/** For a key that has one saved row at most, which holds no content. */
export async function replaceSaved(
  tx: Transaction,
  at: Epoch,
  key: string,
  row: SavedRow,
): Promise<void> {
  const [old] = (await tx.load(EPOCHS, key)) ?? [];
  if (old !== undefined) tx.delete(SAVED, savedKey(at.bucketId, old, key));
  save(tx, at, key, [], row);
}

export async function noteMove(tx: Transaction, id: number, from: Slot, to: Slot): Promise<void> {
  const epoch = epochOf(from.bucket);
  if (epoch === undefined) return;
  await savePlace(tx, epoch, id, from.rowKey);
  tx.put(PLACES, placeKey(id), to.rowKey);
}

/** For a key or a directory that is removed permanently. */
export async function dropPlace(
  tx: Transaction,
  epoch: Epoch | undefined,
  id: number,
): Promise<void> {
  const place = epoch && (await tx.load(PLACES, placeKey(id)));
  if (epoch === undefined || place === undefined) return;
  await savePlace(tx, epoch, id, place);
  tx.delete(PLACES, placeKey(id));
}

/**
 * The epoch for the contents of a directory that was deleted in `deleted`. They are removed later,
 * and the snapshots that were taken in between must not hold them.
 */
export async function epochOfGarbage(tx: Transaction, deleted: Epoch): Promise<Epoch> {
  const { bucketId } = deleted;
  return {
    bucketId,
    epoch: (await snapshotIdsOf(tx, bucketId)).findLast((id) => id <= deleted.epoch) ?? 0,
  };
}

/**
 * Examines up to `limit` of the saved rows that the deleted snapshot `id` may have been the last to
 * see, and drops those that no snapshot sees (spec: O-71). `end` is the epoch of the next snapshot,
 * which sees all later rows that this one saw. `next` is absent when all were examined.
 */
export async function dropSavedRows(
  tx: Transaction,
  { id, bucketId, end, from }: { id: number; bucketId: number; end: number; from: string },
  { limit, timeMs }: { limit: number; timeMs: number },
): Promise<{ rows: number; next: string | undefined }> {
  const range = { from: from || pairKey(bucketId, id), to: pairKey(bucketId, end) };
  const entries = await tx.scan(SAVED, range).take(limit + 1);
  const next = entries.length > limit ? entries.pop()?.[0] : undefined;
  const ids = await snapshotIdsOf(tx, bucketId);
  for (const [key, { row }] of entries) {
    const epoch = numberOfKey(key, ID_LENGTH);
    const rowKey = key.slice(2 * ID_LENGTH);
    const epochs = (await tx.load(EPOCHS, rowKey)) ?? [];
    // A note serves no snapshot that is older than its subject.
    const previous = idInNoteKey(rowKey) ?? epochs.findLast((one) => one < epoch) ?? 0;
    if (ids.some((one) => one > previous && one <= epoch)) continue;
    forget(tx, { bucketId, epoch }, rowKey, epochs);
    await releaseContent(tx, row?.data, timeMs);
  }
  return { rows: entries.length, next };
}

async function savePlace(tx: Transaction, epoch: Epoch, id: number, place: string): Promise<void> {
  // What is newer than the latest snapshot is in none.
  if (id > epoch.epoch) return;
  const epochs = (await tx.load(EPOCHS, placeKey(id))) ?? [];
  if ((epochs.at(-1) ?? 0) < epoch.epoch) save(tx, epoch, placeKey(id), epochs, { place });
}

/** The parents of a directory with a place have one too. */
async function placeParents(tx: Transaction, { bucket, key, parents }: Slot): Promise<void> {
  for (let at = parents.length - 1; at >= 0; at--) {
    const id = placeKey(parents[at] ?? 0);
    if ((await tx.load(PLACES, id)) !== undefined) return;
    tx.put(PLACES, id, childKey(parents[at - 1] ?? bucket.id, key.split('/')[at] ?? ''));
  }
}

function save(tx: Transaction, at: Epoch, key: string, epochs: readonly number[], row: SavedRow) {
  tx.put(SAVED, savedKey(at.bucketId, at.epoch, key), row);
  tx.put(EPOCHS, key, [...epochs, at.epoch]);
}

function forget(tx: Transaction, at: Epoch, key: string, epochs: readonly number[]): void {
  tx.delete(SAVED, savedKey(at.bucketId, at.epoch, key));
  const kept = epochs.filter((one) => one !== at.epoch);
  if (kept.length === 0) tx.delete(EPOCHS, key);
  else tx.put(EPOCHS, key, kept);
}
