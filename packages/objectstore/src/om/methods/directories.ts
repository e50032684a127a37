/** Directories, and renaming in either layout. */

import * as v from 'valibot';
import { numberKey, textKey, textOfKey } from '../../db/keys.js';
import type { Reader, Transaction } from '../../db/types.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import type { KeyInfo } from '../../model/namespace.js';
import type { Caller } from '../../rpc/api/om-api.js';
import { listDirectoryThrough } from '../snapshots/paths.js';
import { requireBucket } from '../state/buckets.js';
import {
  attach,
  checkedSlot,
  checkWritable,
  destroy,
  detach,
  findSlot,
  hasChildren,
  keyExists,
  makeSlot,
  noParent,
  notAFile,
  parentOf,
  putDirectory,
  type Slot,
  touchParent,
} from '../state/entries.js';
import { noteChange } from '../state/events.js';
import { keyInfoOf } from '../state/key-rows.js';
import { noSuchKey } from '../state/key-writes.js';
import { MAX_BLOCKS_PER_KEY, quoted } from '../state/limits.js';
import { noteOverwrite } from '../state/noted-rights.js';
import { noteMove } from '../state/saved-rows.js';
import { leaseError, openIdOf } from '../state/synced-rows.js';
import { type Bucket, ID_LENGTH, KEYS, type KeyRow } from '../state/tables.js';
import { directoryNotEmpty } from './deletion.js';
import { fields, type SomeCommands, type SomeQueries } from './method-types.js';
import { flag, keyRef, name, optionalName, owner, pageLimit } from './schemas.js';

export const directoryCommands: SomeCommands<'createDirectory' | 'renameKey'> = {
  createDirectory: {
    parse: fields({ ...keyRef, owner }),
    async apply(tx, args, { timeMs }) {
      const bucket = requireDirectories(requireBucket(tx, args));
      if (args.key === '') return {};
      try {
        await makeDirectory(tx, bucket, args.key.replace(/\/$/, ''), { owner: args.owner, timeMs });
      } catch (error) {
        if (!isStoreError(error, 'NotADirectory')) throw error;
        throw new StoreError('KeyExists', error.message);
      }
      return {};
    },
  },
  renameKey: {
    parse: fields({ ...keyRef, to: name, overwrite: flag, intoDirectory: flag }),
    async apply(tx, args, { timeMs, level }) {
      const bucket = requireBucket(tx, args);
      if (bucket.versioning !== undefined) {
        const message = 'a key with versions cannot be renamed: copy it, and delete the original';
        throw new StoreError('NotSupported', message);
      }
      checkWritable(bucket, args.key);
      const from = await findSlot(tx, bucket, args.key);
      if (from?.row === undefined) throw noSuchKey(args.key);
      if ((await openIdOf(tx, from.row)) !== undefined) {
        throw leaseError('open', `${quoted(args.key)} is open: close it, or recover its lease`);
      }
      const target = args.intoDirectory ? await placeIn(tx, from, args.to) : args.to;
      const to = await checkedSlot(tx, bucket, target);
      if (to === undefined) throw noParent(target);
      if (to.rowKey === from.rowKey) return {};
      if (to.parents.includes(from.row.id)) {
        const message = `${quoted(args.key)} cannot move into itself: choose another target`;
        throw new StoreError('InvalidArgument', message);
      }
      if (to.row !== undefined) {
        if (!args.overwrite) throw keyExists(to.key);
        await checkReplaceable(tx, to.key, to.row, from.row);
        await destroy(tx, to, to.row, timeMs);
        await noteOverwrite(tx, to, from.row);
      }
      // A checkpoint that is taken out of the trash and put back must age anew.
      const { stampedMs: _, ...row } = from.row;
      await moveEntry(tx, { from, to, row, by: args, timeMs, level });
      return {};
    },
  },
};

export const directoryQueries: SomeQueries<'listDirectory'> = {
  listDirectory: {
    parse: fields({ ...keyRef, from: optionalName, limit: pageLimit, withBlocks: v.boolean() }),
    run(reader, { key, from = '', limit, withBlocks, ...ref }) {
      const bucket = requireDirectories(requireBucket(reader, ref));
      return listDirectoryThrough(reader, bucket, { key, from, limit, withBlocks }, listDirectory);
    },
  },
};

async function listDirectory(
  reader: Reader,
  bucket: Bucket,
  {
    key,
    from,
    limit,
    withBlocks,
  }: { key: string; from: string; limit: number; withBlocks: boolean },
) {
  const slot = key === '' ? undefined : await findSlot(reader, bucket, key);
  if (key !== '' && slot?.row === undefined) throw noSuchKey(key);
  const start = textKey(from);
  // A reader that got the blocks of an encrypted key would take them for its bytes.
  const describe = (name: string, row: KeyRow): Promise<KeyInfo> =>
    keyInfoOf(reader, name, row, withBlocks && row.cipher === undefined);
  if (slot?.row !== undefined && slot.row.kind !== 'directory') {
    const all = textKey(key) >= start ? [await describe(key, slot.row)] : [];
    return { items: all.slice(0, limit), isTruncated: all.length > limit };
  }
  const path = slot === undefined ? '' : textKey(`${slot.key}/`);
  if (start > path && !start.startsWith(path)) return { items: [], isTruncated: false };
  const prefix = numberKey(slot?.row?.id ?? bucket.id);
  const first = start > path ? start.slice(path.length) : '';
  const cursor = reader.scan(KEYS, { prefix, from: prefix + first });
  const items: KeyInfo[] = [];
  let weight = 0;
  for (let entry = await cursor.next(); entry !== undefined; entry = await cursor.next()) {
    const [rowKey, row] = entry;
    if (rowKey.endsWith('/')) continue;
    if (items.length === limit) return { items, isTruncated: true };
    const item = await describe(textOfKey(path + rowKey.slice(ID_LENGTH)), row);
    // The page ends early rather than outgrow a reply.
    weight += item.blocks.length + 2 * (item.parts?.length ?? 0);
    if (weight > MAX_BLOCKS_PER_KEY && items.length > 0) return { items, isTruncated: true };
    items.push(item);
  }
  return { items, isTruncated: false };
}

interface Move {
  readonly from: Slot;
  /** It must be empty. */
  readonly to: Slot;
  readonly row: KeyRow;
  readonly by: Caller;
  readonly timeMs: number;
  readonly level: number;
}

export async function moveEntry(
  tx: Transaction,
  { from, to, level, ...change }: Move,
): Promise<void> {
  await detach(tx, from, change.row);
  await attach(tx, to, change.row);
  await noteMove(tx, change.row.id, from, to);
  noteChange(tx, to.bucket, { ...change, name: 'ObjectCreated:Copy', key: to.key });
  noteChange(tx, from.bucket, { ...change, name: 'ObjectRemoved:Delete', key: from.key });
  if (level >= 2) for (const slot of [from, to]) await touchParent(tx, slot, change.timeMs);
}

/** Creates a directory with its parents, unless it exists. */
export async function makeDirectory(
  tx: Transaction,
  bucket: Bucket,
  key: string,
  creator: { readonly owner: string; readonly timeMs: number },
): Promise<{ slot: Slot; row: KeyRow }> {
  const slot = await makeSlot(tx, bucket, key, creator);
  if (slot.row !== undefined && slot.row.kind !== 'directory') throw keyExists(key);
  return {
    slot,
    row: slot.row ?? (await putDirectory(tx, slot, await parentOf(tx, slot), creator)),
  };
}

/** The path of `from` inside `to` if that is another directory; otherwise `to`. */
async function placeIn(reader: Reader, { bucket, key, rowKey }: Slot, to: string): Promise<string> {
  if (bucket.layout === 'flat') return to;
  const name = key.slice(key.lastIndexOf('/') + 1);
  if (to === '') return name;
  const slot = await findSlot(reader, bucket, to);
  return slot?.row?.kind === 'directory' && slot.rowKey !== rowKey ? `${slot.key}/${name}` : to;
}

/** A file can replace a file, and a directory an empty directory. */
async function checkReplaceable(reader: Reader, key: string, target: KeyRow, source: KeyRow) {
  if (source.kind !== 'directory') {
    if (target.kind === 'directory') throw notAFile(key);
  } else if (target.kind !== 'directory') {
    throw new StoreError('NotADirectory', `${quoted(key)} is a file: delete it first`);
  } else if (await hasChildren(reader, target.id)) {
    throw directoryNotEmpty(key);
  }
}

function requireDirectories(bucket: Bucket): Bucket {
  if (bucket.layout === 'directories') return bucket;
  const message = `the bucket ${bucket.name} is flat: use one with the layout "directories"`;
  throw new StoreError('NotSupported', message);
}
