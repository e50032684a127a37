/**
 * A copy that replaces an absent replica takes its rows. If the copy is lost in turn and the former
 * disk is back, the rows still have the checksums of the blocks in that folder (spec: O-13).
 */
import { matchesChunk } from '../../model/checksums.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import type { Disk } from '../disk/disk.js';
import { setAside } from '../disk/set-aside.js';
import type { Environment } from '../environment.js';
import { piecesOf } from './block-reader.js';
import type { Container } from './container.js';
import { findRecords } from './index-restore.js';
import type { Block } from './rows.js';

/**
 * Makes its folder on `disk` the replica of a container that is given up, if that has any of its
 * blocks. No row is dropped: a repair may find the other blocks, as on a disk that returns.
 */
export async function takeSpareFolder(
  environment: Environment,
  unexpected: Map<string, number>,
  container: Container,
  disk: Disk,
): Promise<void> {
  const { fs, index, logger } = environment;
  const directory = `${disk.containersDirectory}/${container.id}`;
  const isWanted = (): boolean =>
    container.row.state === 'closed' && !container.isReplica && unexpected.has(directory);
  // An operator may have moved it away since the start.
  if (!isWanted() || !(await fs.exists(directory))) return;
  if (!(await fs.stat(directory)).isDirectory) return;
  const blocks = new Map<number, Block>();
  for await (const page of container.blocks()) {
    for (const block of page) blocks.set(block.localId, block);
  }
  const names = new Set((await fs.list(directory)).map(({ name }) => name));
  const records = await findRecords(fs, directory, names, blocks);
  const filled = [...blocks.values()].filter(({ length }) => length > 0);
  const files: string[] = [];
  const others: string[] = [];
  for (const block of filled) {
    const [pack] = records.get(block.localId) ?? [];
    const name = `${block.localId}.block`;
    const path = `${directory}/${name}`;
    if (pack !== undefined) files.push(`${directory}/${pack}.pack`);
    if (!names.has(name)) continue;
    if (pack === undefined && (await hasEndsOf(fs, path, block))) files.push(path);
    else others.push(name);
  }
  if (files.length === 0) return;
  // Under a row's name, a repair would overwrite them and a deletion would remove them.
  const folder = { id: container.id, disk, directory };
  for (const name of others) await setAside(environment, folder, name);
  if (!isWanted()) return;
  const preservedPacks = unexpected.get(directory);
  unexpected.delete(directory);
  container.place(disk);
  // Nothing says that the process which wrote them came to their fsync.
  for (const path of [...files, directory]) container.syncLater(path);
  index.write((tx) => {
    for (const [localId, block] of blocks) {
      container.replace(tx, localId, [block, { ...block, record: records.get(localId) }]);
    }
    const forgotten = { replacedDiskId: undefined, isWrittenOff: undefined, stamp: undefined };
    const change = { diskId: disk.id, preservedPacks, scrubbedAtMs: 0, isUntidy: true };
    container.update({ ...forgotten, ...change }, tx);
  });
  logger.log('info', `${directory} takes the place of a replica that was written off`);
  if (files.length < filled.length) container.markCorrupt(`${directory} lacks blocks`);
}

/** What a write-off or a repair fails with if `takeSpareFolder` does. */
export function unusableFolder({ id }: Container, disk: Disk, cause: unknown): StoreError {
  if (isStoreError(cause)) return cause;
  const folder = `${disk.containersDirectory}/${id}`;
  const what = `${folder} may have blocks of a lost disk, and cannot be used: ${messageOf(cause)}`;
  const next = 'Correct that, or move the folder elsewhere, and repeat the command';
  return new StoreError('PreconditionFailed', `${what}. ${next}`, { cause });
}

/**
 * The file may be of another history, or was still being written. To read all of it would keep a
 * start waiting for hours, so the scrubber verifies the rest.
 */
async function hasEndsOf(fs: Environment['fs'], path: string, block: Block): Promise<boolean> {
  const file = await fs.open(path, 'r');
  try {
    for (const piece of [...piecesOf(block, 0, 1), ...piecesOf(block, block.length - 1)]) {
      const data = Buffer.alloc(piece.length);
      const count = await file.read(data, piece.offset);
      if (count < data.length || !matchesChunk(piece, data)) return false;
    }
    return true;
  } finally {
    await file.close();
  }
}
