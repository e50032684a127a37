/**
 * Brings the backup of a block index in line with the disks as they are now. It changes no byte on
 * them. Since the backup, compaction may have moved small blocks to other packs, a container may
 * have moved to another disk, and blocks and containers may have been deleted. Blocks that were
 * written since have no row. Unless `lost-rows.ts` or the log of a pipeline has one, the datanode
 * sets their files aside (spec: O-13).
 */
import type { VirtualFileSystem } from 'kontiki';
import { basename } from 'kontiki/internal';
import type { Database } from '../../db/database.js';
import { markCoded } from '../../db/format.js';
import { numberKey, numberOfKey } from '../../db/keys.js';
import { DamagedFiles, isUnreadable } from '../../db/salvage/damaged-files.js';
import type { Table } from '../../db/types.js';
import { isReadOnly } from '../../drive/errors.js';
import { problemOf } from '../../model/errors.js';
import { readDiskIdentity } from '../disk/disk-identity.js';
import type { Environment } from '../environment.js';
import { raiseLevel } from '../level.js';
import { findRecords, type Match, type PackAccess } from '../orphans/search.js';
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
  OWN_FILE,
  originOf,
  PACKS,
  PIPELINES,
  SET_ASIDE,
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
  /** Gives the new index the log of a pipeline, or resolves to false. */
  keepLog?: ((pipelineId: string) => Promise<boolean>) | undefined;
  onProgress(done: number, total: number): void;
}

/** No disk bears it, so every container is verified and no unknown file is removed. */
const UNKNOWN_MARK = 'restored';

export interface Reconciled {
  /** By the last path of each disk that had containers and was not found: the error there. */
  readonly missing: ReadonlyMap<string, string | undefined>;
  /** By the path of each file or folder that could not be read: the rest of a sentence on it. */
  readonly damaged: ReadonlyMap<string, string>;
}

interface Reading {
  readonly index: Database;
  readonly files: DamagedFiles;
}

/** A read error removes no row, and ends nothing (spec: O-137d). */
export async function reconcileIndex(restore: IndexRestore): Promise<Reconciled> {
  const { index, fs } = restore;
  const reading = { index, files: new DamagedFiles(fs) };
  const { disks, errors } = await findDisks(restore);
  const known = new Map(await index.all(DISKS));
  const logged = await keepPipelines(restore);
  index.write((tx) => {
    for (const id of [...known.keys(), ...disks.keys()]) tx.put(MARKS, id, [UNKNOWN_MARK]);
    for (const [id, path] of disks) tx.put(DISKS, id, path);
  });
  if (restore.lost !== undefined) await findLostRows(reading, disks, restore.lost);
  const missing = new Map<string, string | undefined>();
  const folders = new Map<string, ReadonlySet<string>>();
  for (const [diskId, path] of disks) {
    const names = await reading.files.namesIn(`${path}/containers`);
    if (!reading.files.problems.has(`${path}/containers`)) folders.set(diskId, new Set(names));
  }
  const containers = await index.all(CONTAINERS);
  for (const [done, [key, stored]] of containers.entries()) {
    restore.onProgress(done, containers.length);
    const id = numberOfKey(key);
    const hasLog = logged.has(stored.pipelineId ?? '');
    const state = stored.state === 'open' && !hasLog ? 'sealed' : stored.state;
    const row: ContainerRow = { ...stored, state, logEnd: undefined, recoverFrom: undefined };
    const isReplica = state === 'open' || state === 'sealed' || state === 'closed';
    const candidates = isReplica ? [row.diskId, ...disks.keys()] : [];
    const home = candidates.find((diskId) => folders.get(diskId)?.has(`${id}`));
    if (home !== undefined) {
      const disk = disks.get(home);
      const [directory, aside] = [`${disk}/containers/${id}`, `${disk}/${SET_ASIDE}/${id}`];
      await reconcile(reading, id, { ...row, diskId: home }, directory, aside);
    } else if (isReplica && !folders.has(row.diskId)) {
      const path = known.get(row.diskId) ?? row.diskId;
      if (row.isWrittenOff !== true && !disks.has(row.diskId)) missing.set(path, errors.get(path));
      index.write((tx) => tx.put(CONTAINERS, key, row));
    } else {
      for (const rows of [BLOCKS, PACKS] as Table<unknown>[]) await clear(index, rows, key);
      index.write((tx) => tx.delete(CONTAINERS, key));
    }
    await index.capacity();
  }
  return { missing, damaged: reading.files.problems };
}

/**
 * Drops the pipelines, apart from those of one member whose logs are left. Such a log is the only
 * record of the blocks after the index's state, so the next startup applies it (spec: O-137e).
 */
async function keepPipelines({ index, keepLog }: IndexRestore): Promise<Set<string>> {
  const kept = new Set<string>();
  for (const [id, row] of await index.all(PIPELINES)) {
    const isKept = row.members.length === 1 && (await keepLog?.(id)) === true;
    if (isKept) kept.add(id);
    const { closingWith = [] } = row;
    index.write((tx) =>
      isKept ? tx.put(PIPELINES, id, { ...row, closingWith }) : tx.delete(PIPELINES, id),
    );
  }
  for (const [id] of await index.all(APPLIED)) {
    if (!kept.has(id)) index.write((tx) => tx.delete(APPLIED, id));
  }
  return kept;
}

/** The paths of this index's disks, by their ids, and the errors at the paths that nobody named. */
async function findDisks({ index, fs, disks }: IndexRestore) {
  const errors = new Map<string, string>();
  const found = new Map<string, string>();
  const former = (await index.all(DISKS)).map(([, path]) => path);
  for (const path of new Set([...disks, ...former])) {
    const identity = await readDiskIdentity(fs, path).catch((error) => {
      if (disks.includes(path)) throw error;
      errors.set(path, problemOf(error));
      return undefined;
    });
    if (identity === undefined || identity.indexId !== index.get(INDEX_ID, '')) continue;
    if (!found.has(identity.id)) found.set(identity.id, path);
  }
  return { disks: found, errors };
}

async function clear(index: Database, rows: Table<unknown>, prefix = ''): Promise<void> {
  const entries = await index.all(rows, prefix);
  index.write((tx) => {
    for (const [key] of entries) tx.delete(rows, key);
  });
}

/** Gives the index those rows of a manifest whose bytes are in its folder (spec: O-57). */
export async function indexManifest(
  restore: Pick<Environment, 'index' | 'fs' | 'logger'>,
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
  const files = new DamagedFiles(restore.fs);
  const stored = await reconcile({ index: restore.index, files }, id, adopted, directory);
  for (const [path, problem] of files.problems) restore.logger.log('warn', `${path} ${problem}`);
  return stored;
}

/** `paths` are those of a container's files, by their names. */
function accessTo(files: DamagedFiles, paths: ReadonlyMap<string, string>): PackAccess {
  const actual = (path: string) => paths.get(basename(path)) as string;
  const write = async (path: string, records: readonly Match[]): Promise<void> => {
    const file = await files.fs.open(path, 'r+');
    try {
      for (const { record, bytes } of records) await file.writev([bytes], record[1]);
      await file.datasync();
    } finally {
      await file.close();
    }
  };
  return {
    read: (path) => files.readAll(actual(path)),
    writeAgain: (path, records) =>
      write(actual(path), records).catch((error) => {
        // No compaction removes the earlier records from a read-only disk.
        if (isReadOnly(error)) return;
        if (!isUnreadable(error)) throw error;
        files.note(actual(path), `cannot be written (${problemOf(error)})`);
      }),
  };
}

/**
 * Keeps those rows of a container whose bytes are in its folder, and stores `row` with totals. The
 * files in `aside` count too, since the next startup returns them to that folder (spec: O-13f).
 */
async function reconcile(
  { index, files }: Reading,
  id: number,
  row: ContainerRow,
  directory: string,
  aside?: string,
): Promise<ContainerRow> {
  const prefix = numberKey(id);
  const blocks = new Map<number, Block>();
  for (const [key, stored] of await index.all(BLOCKS, prefix)) {
    const localId = numberOfKey(key, prefix.length);
    if (stored !== TOMBSTONE) blocks.set(localId, fromBlockRow(localId, stored));
  }
  const folders = aside === undefined ? [directory] : [aside, directory];
  const paths = new Map<string, string>();
  for (const folder of folders) {
    for (const name of (await files.namesIn(folder)) ?? []) {
      if (OWN_FILE.test(name)) paths.set(name, `${folder}/${name}`);
    }
  }
  const names = new Set(paths.keys());
  const records = await findRecords(accessTo(files, paths), directory, names, blocks);
  // Compaction may have moved a record to the very bytes that cannot be read.
  const isUnread = [...folders, ...paths.values()].some((path) => files.problems.has(path));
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
      const mayBeThere = isUnread || names.has(`${old.record?.[0]}.pack`);
      const corrupt = mayBeThere && !hasFile ? old.record : undefined;
      const block = { ...old, record: records.get(localId) ?? corrupt };
      const after = block.record === undefined && !hasFile && !isUnread ? undefined : block;
      stored = {
        ...stored,
        ...replaceBlock(tx, rows, stored, localId, [undefined, after]),
      };
    }
    tx.put(CONTAINERS, prefix, stored);
    if (row.shard !== undefined) markCoded(tx, INDEX_FORMAT.name);
    return stored;
  });
}
