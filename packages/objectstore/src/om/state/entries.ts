/** The current keys and the directories of a bucket, in either layout. */

import { numberKey } from '../../db/keys.js';
import { levelOf } from '../../db/levels.js';
import type { Reader, Transaction } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { isSnapshotPath, SNAPSHOT_ROOT } from '../../model/snapshots.js';
import { hasDefaults, inherit, prefixAclOf } from './acls.js';
import { addUsage, usageOf } from './buckets.js';
import { addGarbage, releaseContent } from './content.js';
import { nextId } from './counters.js';
import { checkKeyName, quoted } from './limits.js';
import { dropPlace, epochOf, setKeyRow } from './saved-rows.js';
import { PLACES, placeKey } from './snapshot-tables.js';
import { type Bucket, childKey, KEYS, type KeyRow, type Usage } from './tables.js';

/** The place of a key in `KEYS`, and what was there when it was located. */
export interface Slot {
  readonly bucket: Bucket;
  readonly key: string;
  readonly rowKey: string;
  /** The ids of the directories that lead to it. */
  readonly parents: readonly number[];
  readonly row: KeyRow | undefined;
}

/** Undefined if a parent is missing. A path that ends with a slash finds only a directory. */
export function findSlot(reader: Reader, bucket: Bucket, key: string): Promise<Slot | undefined> {
  if (!namesDirectory(bucket, key)) return walk(reader, bucket, key, () => undefined);
  return walk(reader, bucket, key.slice(0, -1), () => undefined).then((slot) =>
    slot?.row?.kind === 'directory' ? slot : undefined,
  );
}

export function namesDirectory(bucket: Bucket, key: string): boolean {
  return bucket.layout === 'directories' && key.endsWith('/');
}

/** Like `findSlot` for a name that is to be written: it must be valid, and not below a file. */
export async function checkedSlot(
  reader: Reader,
  bucket: Bucket,
  key: string,
): Promise<Slot | undefined> {
  checkWritable(bucket, key);
  checkKeyName(key, bucket.layout === 'directories', levelOf(reader));
  return await walk(reader, bucket, key, (rowKey) => refuseFile(reader, rowKey, key));
}

/** Like `checkedSlot`, but creates the missing parents. */
export async function makeSlot(
  tx: Transaction,
  bucket: Bucket,
  key: string,
  creator: { readonly owner: string; readonly timeMs: number },
): Promise<Slot> {
  checkWritable(bucket, key);
  checkKeyName(key, bucket.layout === 'directories', levelOf(tx));
  const slot = await walk(tx, bucket, key, async (rowKey, parent, parents) => {
    await refuseFile(tx, rowKey, key);
    const path = key.split('/', parents.length + 1).join('/');
    const missing = { bucket, key: path, rowKey, parents, row: undefined };
    return await putDirectory(tx, missing, parent ?? bucket, creator);
  });
  return slot as Slot;
}

export async function putDirectory(
  tx: Transaction,
  slot: Slot,
  parent: Bucket | KeyRow,
  { owner, timeMs }: { readonly owner: string; readonly timeMs: number },
): Promise<KeyRow> {
  const acl = inherit(owner, parent.acl, true);
  const row: KeyRow = { id: nextId(tx), ms: timeMs, owner, size: 0, kind: 'directory', ...acl };
  await setKeyRow(tx, slot, row);
  await setKeyRow(tx, slot, row, `${slot.rowKey}/`);
  return row;
}

/** The id of the directory or the bucket that holds a slot. */
export function parentIdOf({ parents, bucket }: Slot): number {
  return parents.at(-1) ?? bucket.id;
}

/** The directory or the bucket that holds a slot. */
export async function parentOf(
  reader: Reader,
  { bucket, key, parents }: Slot,
): Promise<Bucket | KeyRow> {
  if (parents.length === 0) return bucket;
  return (await findSlot(reader, bucket, key.slice(0, key.lastIndexOf('/'))))?.row ?? bucket;
}

/** A new key gets the default entries of its prefix, or else of its directory or its bucket. */
export async function aclOfNewKey(reader: Reader, slot: Slot, owner: string) {
  const { bucket, key } = slot;
  if (!bucket.prefixAcls && !bucket.hasDirectoryDefaults && !hasDefaults(bucket.acl))
    return undefined;
  const sources = [
    await prefixAclOf(reader, bucket, key),
    (await parentOf(reader, slot)).acl,
    bucket.acl,
  ];
  return inherit(owner, sources.find(hasDefaults));
}

/** Sets the modification time of the directory that holds a slot. A bucket has none. */
export async function touchParent(
  tx: Transaction,
  { bucket, key, parents }: Slot,
  timeMs: number,
): Promise<void> {
  if (parents.length === 0) return;
  const parent = await findSlot(tx, bucket, key.slice(0, key.lastIndexOf('/')));
  if (parent?.row !== undefined) await setKeyRow(tx, parent, { ...parent.row, modifiedMs: timeMs });
}

/** Refuses a file whose directory was deleted, renamed or replaced since the file was opened. */
export async function checkParent(
  reader: Reader,
  bucket: Bucket,
  key: string,
  parentId: number,
): Promise<void> {
  const slot = await findSlot(reader, bucket, key);
  if (slot !== undefined && parentIdOf(slot) === parentId) return;
  const what = slot === undefined ? 'deleted or renamed' : 'replaced';
  throw new StoreError(
    slot === undefined ? 'NoSuchDirectory' : 'NoSuchKey',
    `the directory of ${quoted(key)} was ${what} while the file was open: write the file again`,
  );
}

/** Puts a key, or a directory with its contents, into an empty slot. */
export async function attach(tx: Transaction, slot: Slot, row: KeyRow): Promise<void> {
  await setKeyRow(tx, slot, row);
  if (row.kind === 'directory') await setKeyRow(tx, slot, row, `${slot.rowKey}/`);
  await addUsage(tx, slot.bucket, await weightOf(tx, row), slot.parents);
}

/** The inverse of `attach`. */
export async function detach(tx: Transaction, slot: Slot, row: KeyRow): Promise<void> {
  await setKeyRow(tx, slot, undefined);
  if (row.kind === 'directory') await setKeyRow(tx, slot, undefined, `${slot.rowKey}/`);
  const { bytes, keys } = await weightOf(tx, row);
  await addUsage(tx, slot.bucket, { bytes: -bytes, keys: -keys }, slot.parents);
}

/** Removes what is in a slot permanently. */
export async function destroy(
  tx: Transaction,
  slot: Slot,
  row: KeyRow,
  timeMs: number,
): Promise<void> {
  await detach(tx, slot, row);
  const epoch = epochOf(slot.bucket);
  if (row.kind === 'directory') {
    if (epoch !== undefined) tx.put(PLACES, placeKey(row.id), slot.rowKey);
    addGarbage(tx, row.id, 'directory', epoch);
  } else {
    await dropPlace(tx, epoch, row.id);
    await releaseContent(tx, row.data, timeMs);
  }
}

export function readOnlySnapshot(key: string): StoreError {
  const what = `${quoted(key)} is under ${SNAPSHOT_ROOT}, where the bucket's snapshots are`;
  const next = 'use another name, or `snapshot delete` to remove a whole snapshot';
  return new StoreError('ReadOnlySnapshot', `${what}, and those are read-only: ${next}`);
}

/** Refuses to change what is in a snapshot. */
export function checkWritable(bucket: Bucket, key: string): void {
  if (isReadOnly(bucket, key)) throw readOnlySnapshot(key);
}

export function isReadOnly(bucket: Bucket, key: string): boolean {
  return isSnapshotPath(bucket, bucket.layout === 'flat' ? key : `${key}/`);
}

export async function hasChildren(reader: Reader, parentId: number): Promise<boolean> {
  if ((await usageOf(reader, parentId)).keys > 0) return true;
  return (await reader.scan(KEYS, { prefix: numberKey(parentId) }).next()) !== undefined;
}

export function notAFile(key: string): StoreError {
  return new StoreError('NotAFile', `${quoted(key)} is a directory: choose another name`);
}

export function keyExists(key: string): StoreError {
  return new StoreError('KeyExists', `${quoted(key)} exists: delete it, or choose another name`);
}

export function noParent(key: string): StoreError {
  const message = `the parent directory of ${quoted(key)} does not exist: create it first`;
  return new StoreError('NoSuchDirectory', message);
}

async function weightOf(reader: Reader, row: KeyRow): Promise<Usage> {
  return row.kind === 'directory' ? await usageOf(reader, row.id) : { bytes: row.size, keys: 1 };
}

async function refuseFile(reader: Reader, rowKey: string, key: string): Promise<undefined> {
  if ((await reader.load(KEYS, rowKey)) === undefined) return undefined;
  const message = `a parent of ${quoted(key)} is a file: delete it, or choose another path`;
  throw new StoreError('NotADirectory', message);
}

async function walk(
  reader: Reader,
  bucket: Bucket,
  key: string,
  onMissingParent: (
    rowKey: string,
    above: KeyRow | undefined,
    parents: readonly number[],
  ) => Promise<KeyRow | undefined> | undefined,
): Promise<Slot | undefined> {
  const names = bucket.layout === 'flat' ? [key] : key.split('/');
  const last = names.pop() ?? '';
  const parents: number[] = [];
  let parent: KeyRow | undefined;
  for (const name of names) {
    const parentKey = childKey(parents.at(-1) ?? bucket.id, name);
    const found = await reader.load(KEYS, parentKey);
    parent =
      found?.kind === 'directory' ? found : await onMissingParent(parentKey, parent, parents);
    if (parent === undefined) return undefined;
    parents.push(parent.id);
  }
  const rowKey = childKey(parents.at(-1) ?? bucket.id, last);
  return { bucket, key, rowKey, parents, row: await reader.load(KEYS, rowKey) };
}
