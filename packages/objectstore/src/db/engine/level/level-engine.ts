/**
 * The production engine: LevelDB, made to verify what it reads. Its logs and manifests are checked
 * before it opens them (`inspect.ts`), its tables while it serves (spec: O-134), and every read is
 * checked against a witness (`witnessed-rows.ts`).
 *
 * The witness lies in the folder `witness` of the database. Both get the same changes, so their
 * sequence numbers differ by a constant, which the witness has in its file `OFFSET`. A database of
 * an earlier release has no witness, and gets one when it opens; its own files keep their format.
 */

import type { VirtualFileSystem } from 'kontiki';
import { corruption, decodeRecord, encodeRecord, verifyRecord } from '../../records.js';
import { EVERYTHING, pagerOf, withSnapshot } from '../pages.js';
import type { InstanceEngine, InstanceRows, StoredTable } from '../types.js';
import { CHECKPOINT_FOLDER } from '../types.js';
import { checkTable, noteCheck, passedChecks } from './files.js';
import { type Inspection, inspect } from './inspect.js';
import { inWitness, LevelRows, OFFSET, SUSPECT } from './level-rows.js';
import { inUse, NativeRows } from './native-rows.js';
import { salvage } from './salvage.js';
import { witnessBatchOf } from './witnessed-rows.js';

const MIB = 1024 * 1024;
const ROWS = {
  cacheSize: 8 * MIB,
  writeBufferSize: 4 * MIB,
  maxFileSize: 32 * MIB,
  createIfMissing: false,
};
/** Checksums do not compress, and LevelDB reads an uncompressed block in place, without a cache. */
const WITNESS = { ...ROWS, cacheSize: MIB, writeBufferSize: 2 * MIB, compression: false };
const PAGE_ROWS = 8192;
/** Tables of this size together are verified at once, since that takes no time. */
const SMALL_BYTES = MIB;

/** It works only on the machine's file system, or on one that passes its calls on to that. */
export const levelEngine: InstanceEngine = {
  activity: async () => `${passedChecks()} ${await NativeRows.activity()}`,

  salvage,

  async create(directory, fs) {
    const rows = await NativeRows.open(directory, fs, { ...ROWS, createIfMissing: true });
    return await withWitness(rows, () => buildWitness(fs, directory, rows, 0));
  },

  async open(directory, fs, isThorough = false) {
    const { found, witnessed, tables } = await inspectBoth(fs, directory);
    const missed = found.batches.filter(({ last }) => last > (witnessed ?? 0));
    // A witness that is far behind was left by an earlier release that ran on this directory.
    const isUsable =
      found.written === found.sequence && witnessed === (missed[0]?.before ?? found.written);
    const isSuspect = await fs.exists(`${directory}/${SUSPECT}`);
    const isSmall = tables.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) <= SMALL_BYTES;
    if (isThorough || isSuspect || isSmall || !isUsable) {
      for (const { name } of tables) await checkTable(fs, directory, name);
    }
    if (!isUsable || missed.length > 0) await syncLogs(fs, directory, found);
    const rows = await (isUsable
      ? openBoth(fs, directory, missed)
      : openAlone(fs, directory, found));
    if (!isSuspect) return rows;
    await clearSuspicion(fs, directory, rows).catch(async (error) => {
      await rows.close();
      throw error;
    });
    return rows;
  },
};

/** The witness catches up first, because LevelDB deletes the log with those batches as it opens. */
async function openBoth(
  fs: VirtualFileSystem,
  directory: string,
  missed: Inspection['batches'],
): Promise<InstanceRows> {
  const witness = await NativeRows.open(`${directory}/witness`, fs, WITNESS);
  try {
    for (const batch of missed) await witness.write(witnessBatchOf(batch.changes()));
    return new LevelRows(await NativeRows.open(directory, fs, ROWS), witness);
  } catch (error) {
    await witness.close();
    throw error;
  }
}

async function openAlone(
  fs: VirtualFileSystem,
  directory: string,
  { sequence }: Inspection,
): Promise<InstanceRows> {
  // The tables of the new witness take the names of the old ones.
  await removeLinks(fs, directory);
  const rows = await NativeRows.open(directory, fs, ROWS);
  return await withWitness(rows, () => buildWitness(fs, directory, rows, sequence));
}

/** A compaction may have rewritten a corrupt table, and then only the witness shows the damage. */
async function clearSuspicion(
  fs: VirtualFileSystem,
  directory: string,
  rows: InstanceRows,
): Promise<void> {
  await withSnapshot(rows, async (snapshot) => {
    const nextPage = pagerOf(snapshot, EVERYTHING);
    while ((await nextPage(PAGE_ROWS)).length > 0) noteCheck();
  });
  await removeLinks(fs, directory);
  await fs.unlink(`${directory}/${SUSPECT}`);
}

async function removeLinks(fs: VirtualFileSystem, directory: string): Promise<void> {
  if (!(await fs.exists(`${directory}/${CHECKPOINT_FOLDER}`))) return;
  await fs.removeTree(`${directory}/${CHECKPOINT_FOLDER}`);
  await fs.syncDirectory(directory);
}

/** `witnessed` is the sequence number of the last change of the rows that the witness has. */
async function inspectBoth(
  fs: VirtualFileSystem,
  directory: string,
): Promise<{ found: Inspection; witnessed: number | undefined; tables: StoredTable[] }> {
  // The files of a database that is open would change while they are read.
  if (await fs.exists(`${directory}/LOCK`)) {
    const lock = await fs.tryLock(`${directory}/LOCK`, '');
    if (lock === undefined) throw inUse(directory);
    await lock.release();
  }
  const found = await inspect(fs, directory);
  const witness = `${directory}/witness`;
  const seen = (await fs.exists(witness)) ? await inspect(fs, witness) : undefined;
  const witnessed = seen && seen.written + (await readOffset(fs, witness));
  if ((witnessed ?? found.sequence) > found.written) {
    throw corruption(directory, 'a batch of writes is missing from the end of its log');
  }
  // Only the witness can show that the write with the wrong bytes never finished.
  if (found.tornLog !== undefined && witnessed !== found.written) {
    throw corruption(directory, `its file ${found.tornLog} fails a checksum`);
  }
  const tables = [...found.tables, ...inWitness(seen?.tables ?? [])];
  // A witness that has counted a failed write is out of step, and is built again.
  return { found, tables, witnessed: seen?.written === seen?.sequence ? witnessed : undefined };
}

async function readOffset(fs: VirtualFileSystem, witness: string): Promise<number> {
  const path = `${witness}/${OFFSET}`;
  if (!(await fs.exists(path))) throw corruption(witness, `its file ${OFFSET} is missing`);
  return decodeRecord(OFFSET, Buffer.from(await fs.readFile(path)).toString(), witness) as number;
}

/** A process may have died before its fsync, and the witness must not get ahead of the disk. */
async function syncLogs(fs: VirtualFileSystem, directory: string, found: Inspection) {
  for (const path of found.logPaths) {
    const file = await fs.open(path, 'r+');
    await file.datasync().finally(() => file.close());
  }
  await fs.syncDirectory(directory);
}

async function withWitness(
  rows: NativeRows,
  openWitness: () => Promise<NativeRows>,
): Promise<InstanceRows> {
  try {
    return new LevelRows(rows, await openWitness());
  } catch (error) {
    await rows.close();
    throw error;
  }
}

/** The witness gets its name when it is whole. After a crash, the next start begins again. */
async function buildWitness(
  fs: VirtualFileSystem,
  directory: string,
  rows: NativeRows,
  sequence: number,
): Promise<NativeRows> {
  const path = `${directory}/witness`;
  const staged = `${path}.new`;
  await fs.removeTree(staged);
  if (await fs.exists(path)) {
    await fs.rename(path, staged);
    await fs.syncDirectory(directory);
    await fs.removeTree(staged);
  }
  const witness = await NativeRows.open(staged, fs, { ...WITNESS, createIfMissing: true });
  const count = await copyWitnesses(directory, rows, witness).finally(() => witness.close());
  const file = await fs.open(`${staged}/${OFFSET}`, 'wx');
  try {
    await file.writev([Buffer.from(encodeRecord(OFFSET, sequence - count))], 0);
    await file.datasync();
  } finally {
    await file.close();
  }
  await fs.syncDirectory(staged);
  await fs.rename(staged, path);
  await fs.syncDirectory(directory);
  return await NativeRows.open(path, fs, WITNESS);
}

async function copyWitnesses(
  directory: string,
  rows: NativeRows,
  witness: NativeRows,
): Promise<number> {
  return await withSnapshot(rows, async (snapshot) => {
    const nextPage = pagerOf(snapshot, EVERYTHING);
    for (let count = 0; ; ) {
      const page = await nextPage(PAGE_ROWS);
      if (page.length === 0) return count;
      for (const [key, record] of page) verifyRecord(key, record, directory);
      await witness.write(witnessBatchOf(page));
      count += page.length;
    }
  });
}
