/**
 * Brings the backup of a block index in line with the disks as they are now. It changes no file on
 * them. Since the backup, compaction may have moved small blocks to other packs, a container may
 * have moved to another disk, and blocks and containers may have been deleted. Blocks that were
 * written since have no row. Unless `lost-rows.ts` finds one, the datanode sets their files aside
 * (spec: O-13).
 */
import type { VirtualFileSystem } from 'kontiki';
import type { Database } from '../../db/database.js';
import { markCoded } from '../../db/format.js';
import { numberKey, numberOfKey } from '../../db/keys.js';
import type { Table } from '../../db/types.js';
import { readDiskIdentity } from '../disk/disk-identity.js';
import { raiseLevel } from '../level.js';
import { findRecords } from '../orphans/search.js';
import { heldRowsOf, replaceBlock } from '../storage/block-rows.js';
import { type Manifest, TRAILER_VERSION } from '../storage/manifest.js';
import {
  APPLIED,
  BLOCKS,
  type Block,
  CONTAINERS,
  type ContainerRow,
  DISKS,
  fromBlockRow,
  INDEX_FORMAT,
  INDEX_ID,
  keyOf,
  MARKS,
  originOf,
  PACKS,
  PIPELINES,
  TOMBSTONE,
} from '../storage/rows.js';
import { TRAILER_LEVEL } from '../storage/trailers.js';
import { findLostRows, type LostRows } from './lost-rows.js';

export interface IndexRestore {
  readonly index: Database;
  readonly fs: VirtualFileSystem;
  /** Where disks may be, besides the paths that the index knows. */
  readonly disks: readonly string[];
  /** Given if no other node can supply the blocks that the index does not know. */
  readonly lost?: LostRows | undefined;
  onProgress(done: number, total: number): void;
}

/** No disk bears it, so every container is verified and no unknown file is removed. */
const UNKNOWN_MARK = 'restored';

/** Returns the last paths of the disks that had containers and were not found. */
export async function reconcileIndex(restore: IndexRestore): Promise<string[]> {
  const { index, fs } = restore;
  const disks = await findDisks(restore);
  const known = new Map(await index.all(DISKS));
  // The logs of the pipelines were lost with the directory.
  for (const rows of [PIPELINES, APPLIED] as Table<unknown>[]) await clear(index, rows);
  index.write((tx) => {
    for (const id of [...known.keys(), ...disks.keys()]) tx.put(MARKS, id, [UNKNOWN_MARK]);
    for (const [id, path] of disks) tx.put(DISKS, id, path);
  });
  if (restore.lost !== undefined) await findLostRows(restore, disks, restore.lost);
  const missing = new Set<string>();
  const containers = await index.all(CONTAINERS);
  for (const [done, [key, stored]] of containers.entries()) {
    restore.onProgress(done, containers.length);
    const id = numberOfKey(key);
    const state = stored.state === 'open' ? 'sealed' : stored.state;
    const row: ContainerRow = { ...stored, state, logEnd: undefined, recoverFrom: undefined };
    const isReplica = state === 'sealed' || state === 'closed';
    let home: string | undefined;
    for (const diskId of isReplica ? [row.diskId, ...disks.keys()] : []) {
      const isHere =
        disks.has(diskId) && (await fs.exists(`${disks.get(diskId)}/containers/${id}`));
      if (isHere) home ??= diskId;
    }
    if (home !== undefined) {
      await reconcile(restore, id, { ...row, diskId: home }, `${disks.get(home)}/containers/${id}`);
    } else if (isReplica && !disks.has(row.diskId)) {
      if (row.isWrittenOff !== true) missing.add(known.get(row.diskId) ?? row.diskId);
      index.write((tx) => tx.put(CONTAINERS, key, row));
    } else {
      for (const rows of [BLOCKS, PACKS] as Table<unknown>[]) await clear(index, rows, key);
      index.write((tx) => tx.delete(CONTAINERS, key));
    }
    await index.capacity();
  }
  return [...missing];
}

/** The paths of this index's disks, by their ids. */
async function findDisks({ index, fs, disks }: IndexRestore): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  const former = (await index.all(DISKS)).map(([, path]) => path);
  for (const path of new Set([...disks, ...former])) {
    const identity = await readDiskIdentity(fs, path);
    if (identity === undefined || identity.indexId !== index.get(INDEX_ID, '')) continue;
    if (!found.has(identity.id)) found.set(identity.id, path);
  }
  return found;
}

async function clear(index: Database, rows: Table<unknown>, prefix = ''): Promise<void> {
  const entries = await index.all(rows, prefix);
  index.write((tx) => {
    for (const [key] of entries) tx.delete(rows, key);
  });
}

/** Gives the index those rows of a manifest whose bytes are in its folder (spec: O-57). */
export async function indexManifest(
  restore: Pick<IndexRestore, 'index' | 'fs'>,
  { formatVersion, id, row, blocks }: Manifest,
  [diskId, directory]: readonly [string, string],
): Promise<ContainerRow> {
  // The index may be a backup from before the upgrade.
  if (formatVersion === TRAILER_VERSION) raiseLevel(restore.index, TRAILER_LEVEL);
  restore.index.write((tx) => {
    for (const [localId, block] of blocks) tx.put(BLOCKS, keyOf(id, localId), block);
  });
  // These describe the node as it was when the manifest was written.
  const outdated = {
    pipelineId: undefined,
    replacedDiskId: undefined,
    mayReturn: undefined,
    stamp: undefined,
  };
  const adopted = { ...row, ...outdated, origin: originOf(row), diskId };
  return await reconcile(restore, id, adopted, directory);
}

/** Keeps those rows of a container whose bytes are in its folder, and stores `row` with totals. */
async function reconcile(
  { index, fs }: Pick<IndexRestore, 'index' | 'fs'>,
  id: number,
  row: ContainerRow,
  directory: string,
): Promise<ContainerRow> {
  const prefix = numberKey(id);
  const blocks = new Map<number, Block>();
  for (const [key, stored] of await index.all(BLOCKS, prefix)) {
    const localId = numberOfKey(key, prefix.length);
    if (stored !== TOMBSTONE) blocks.set(localId, fromBlockRow(localId, stored));
  }
  const names = new Set((await fs.list(directory)).map(({ name }) => name));
  const records = await findRecords(fs, directory, names, blocks);
  await clear(index, PACKS, prefix);
  const rows = heldRowsOf(index, id);
  rows.packs.beginResidence('rows');
  let stored: ContainerRow = {
    ...row,
    usedBytes: 0,
    blockCount: 0,
    idSum: row.idSum && 0,
    wholeBytes: undefined,
  };
  return index.write((tx) => {
    for (const [localId, old] of blocks) {
      const hasFile = old.length === 0 || names.has(`${localId}.block`);
      // A record that is not found in a pack which still exists is corrupt, and is repaired.
      const corrupt = names.has(`${old.record?.[0]}.pack`) && !hasFile ? old.record : undefined;
      const block = { ...old, record: records.get(localId) ?? corrupt };
      const after = block.record === undefined && !hasFile ? undefined : block;
      stored = {
        ...stored,
        ...replaceBlock(tx, { ...rows, row: stored }, localId, [undefined, after]),
      };
    }
    tx.put(CONTAINERS, prefix, stored);
    if (row.shard !== undefined) markCoded(tx, INDEX_FORMAT.name);
    return stored;
  });
}
