/**
 * The versions of a key. Its newest version is in `KEYS` unless it is a delete marker; all others
 * are in `HISTORY`. A bucket that never had versioning has no history.
 */

import { numberKey } from '../../db/keys.js';
import type { Reader, Transaction } from '../../db/types.js';
import { isImportedVersionId, isVersionId, NULL_VERSION } from '../../model/namespace.js';
import { assertRule } from '../../model/rules.js';
import { addUsage } from './buckets.js';
import { releaseContent } from './content.js';
import { nextId } from './counters.js';
import { attach, destroy, type Slot } from './entries.js';
import { MAX_IMPORTED_VERSIONS } from './limits.js';
import { protectionOf } from './locks.js';
import { dropPlace, epochOf, setKeyRow } from './saved-rows.js';
import {
  groupKey,
  HISTORY,
  historyKey,
  IMPORTED_IDS,
  type KeyRow,
  NULL_VERSIONS,
} from './tables.js';

export type NewVersion = Omit<KeyRow, 'id' | 'ms' | 'hasVersionId'>;

export function versionIdOf(row: KeyRow): string {
  return row.hasVersionId ? (row.importedId ?? numberKey(row.id)) : NULL_VERSION;
}

/** The `id` that a version has or had. Undefined if that is unknown. */
export async function idOfVersion(
  reader: Reader,
  slot: Slot,
  versionId: string,
): Promise<number | undefined> {
  if (isImportedVersionId(versionId)) {
    // A snapshot may hold a version whose key has lost its rows in `IMPORTED_IDS` since.
    if (slot.row?.importedId === versionId) return slot.row.id;
    return await reader.load(IMPORTED_IDS, groupKey(slot.bucket.id, slot.key) + versionId);
  }
  if (versionId !== NULL_VERSION) {
    return isVersionId(versionId) ? Number.parseInt(versionId, 16) : undefined;
  }
  if (slot.row !== undefined && !slot.row.hasVersionId) return slot.row.id;
  return slot.bucket.versioning === undefined
    ? undefined
    : await reader.load(NULL_VERSIONS, slot.rowKey);
}

export async function versionById(
  reader: Reader,
  slot: Slot,
  id: number,
): Promise<KeyRow | undefined> {
  if (slot.row?.id === id) return slot.row;
  return await reader.load(HISTORY, historyKey(slot.bucket.id, slot.key, id));
}

/** A version or a delete marker; by default the newest. Only a marker needs a cursor. */
export async function findVersion(
  reader: Reader,
  slot: Slot,
  versionId?: string,
): Promise<KeyRow | undefined> {
  if (versionId === undefined) {
    if (slot.row !== undefined || slot.bucket.versioning === undefined) return slot.row;
    return historyOf(reader, slot, 1).then(([newest]) => newest);
  }
  const id = await idOfVersion(reader, slot, versionId);
  const row = id === undefined ? undefined : await versionById(reader, slot, id);
  return row !== undefined && versionIdOf(row) === versionId ? row : undefined;
}

/** The newest `limit` rows of a key's history. */
export async function historyOf(reader: Reader, slot: Slot, limit: number): Promise<KeyRow[]> {
  const prefix = groupKey(slot.bucket.id, slot.key);
  const entries = await reader.scan(HISTORY, { prefix, to: `${prefix}\xff` }).take(limit);
  return entries.map(([, row]) => row);
}

/** Makes a version or a delete marker the newest. It replaces or keeps others as S3 does. */
export async function addVersion(tx: Transaction, slot: Slot, version: NewVersion, timeMs: number) {
  const { bucket, row: current } = slot;
  const hasVersionId = bucket.versioning === 'enabled' ? true : undefined;
  const row: KeyRow = { id: nextId(tx), ms: timeMs, ...version, hasVersionId };
  const replacedId = hasVersionId ? undefined : await idOfVersion(tx, slot, NULL_VERSION);
  const replaced = replacedId === undefined ? undefined : await versionById(tx, slot, replacedId);
  if (replaced !== undefined) await destroyVersion(tx, slot, replaced, timeMs);
  if (current !== undefined && current.id !== replacedId) {
    await setKeyRow(tx, slot, undefined);
    putInHistory(tx, slot, current);
  }
  if (row.kind === 'marker') putInHistory(tx, slot, row);
  else await attach(tx, slot, row);
  if (row.importedId) tx.put(IMPORTED_IDS, groupKey(bucket.id, slot.key) + row.importedId, row.id);
  return row;
}

/**
 * Adds an imported version below `newer`, which are the key's newest rows in their order. The ids
 * order a history, so those rows get new ones.
 */
export async function insertVersion(
  tx: Transaction,
  slot: Slot,
  version: NewVersion & Pick<KeyRow, 'ms'>,
  newer: readonly KeyRow[],
): Promise<void> {
  const { bucket, key } = slot;
  const numbered = (row: Omit<KeyRow, 'id'>): KeyRow => {
    const id = nextId(tx);
    if (row.importedId) tx.put(IMPORTED_IDS, groupKey(bucket.id, key) + row.importedId, id);
    return { ...row, id };
  };
  const hasVersionId = version.importedId === undefined ? undefined : true;
  putInHistory(tx, slot, numbered({ ...version, hasVersionId }));
  if (version.kind !== 'marker') await addUsage(tx, bucket, { bytes: version.size, keys: 1 });
  for (const row of newer.toReversed()) {
    if (row.id === slot.row?.id) {
      await setKeyRow(tx, slot, numbered(row));
    } else {
      tx.delete(HISTORY, historyKey(bucket.id, key, row.id));
      putInHistory(tx, slot, numbered(row));
    }
  }
}

/** Removes a version or a delete marker permanently. The next one may become current. */
export async function removeVersion(tx: Transaction, slot: Slot, row: KeyRow, timeMs: number) {
  await destroyVersion(tx, slot, row, timeMs);
  const { bucket, key, rowKey, row: current } = slot;
  if (bucket.versioning === undefined || (current !== undefined && current.id !== row.id)) return;
  if (!row.hasVersionId) tx.put(NULL_VERSIONS, rowKey, row.id);
  const [newest] = await historyOf(tx, slot, 1);
  if (newest === undefined) {
    tx.delete(NULL_VERSIONS, rowKey);
    if (bucket.hasImportedIds) await dropImportedIds(tx, slot);
  } else if (newest.kind !== 'marker') {
    tx.delete(HISTORY, historyKey(bucket.id, key, newest.id));
    await setKeyRow(tx, slot, newest);
  }
}

async function dropImportedIds(tx: Transaction, { bucket, key }: Slot): Promise<void> {
  const prefix = groupKey(bucket.id, key);
  const ids = tx.scan(IMPORTED_IDS, { prefix, to: `${prefix}\xff` });
  for (const [rowKey] of await ids.take(MAX_IMPORTED_VERSIONS)) tx.delete(IMPORTED_IDS, rowKey);
}

/** Stores a changed row in the place of the version with its id. */
export async function updateVersion(tx: Transaction, slot: Slot, row: KeyRow): Promise<void> {
  if (slot.row?.id === row.id) await setKeyRow(tx, slot, row);
  else putInHistory(tx, slot, row);
}

function putInHistory(tx: Transaction, { bucket, key, rowKey }: Slot, row: KeyRow): void {
  tx.put(HISTORY, historyKey(bucket.id, key, row.id), row);
  if (!row.hasVersionId) tx.put(NULL_VERSIONS, rowKey, row.id);
}

async function destroyVersion(
  tx: Transaction,
  slot: Slot,
  row: KeyRow,
  timeMs: number,
): Promise<void> {
  const isLocked = row.lock !== undefined && protectionOf(row, timeMs, true) !== undefined;
  assertRule(!isLocked, 'O-32', 'a locked version would be removed');
  if (slot.row?.id === row.id) {
    await destroy(tx, slot, row, timeMs);
    return;
  }
  tx.delete(HISTORY, historyKey(slot.bucket.id, slot.key, row.id));
  if (row.kind === 'marker') return;
  await addUsage(tx, slot.bucket, { bytes: -row.size, keys: -1 });
  await dropPlace(tx, epochOf(slot.bucket), row.id);
  await releaseContent(tx, row.data, timeMs);
}
