/**
 * A copy that replaces an absent replica takes its rows. If the copy is lost in turn and the former
 * disk is back, the rows still have the checksums of the blocks in that folder (spec: O-13).
 */
import type { Disk } from '../disk/disk.js';
import type { Environment } from '../environment.js';
import type { Container } from './container.js';
import { findRecords } from './index-restore.js';
import type { Block } from './rows.js';

/**
 * Makes its folder on `disk` the replica of a container that is given up, if that has any of its
 * blocks. No row is dropped: a repair may find the other blocks, as on a disk that returns.
 */
export async function takeSpareFolder(
  { fs, index, logger }: Environment,
  unexpected: Map<string, number>,
  container: Container,
  disk: Disk,
): Promise<void> {
  const directory = `${disk.containersDirectory}/${container.id}`;
  const isWanted = (): boolean =>
    container.row.state === 'closed' && !container.isReplica && unexpected.has(directory);
  if (!isWanted() || !(await fs.stat(directory)).isDirectory) return;
  const blocks = new Map<number, Block>();
  for await (const page of container.blocks()) {
    for (const block of page) blocks.set(block.localId, block);
  }
  const names = new Set((await fs.list(directory)).map(({ name }) => name));
  const records = await findRecords(fs, directory, names, blocks);
  const filled = [...blocks.values()].filter(({ length }) => length > 0);
  const files: string[] = [];
  for (const { localId, length } of filled) {
    const [pack] = records.get(localId) ?? [];
    const name = pack === undefined ? `${localId}.block` : `${pack}.pack`;
    const path = `${directory}/${name}`;
    // The replica may have been open, with blocks that were still being written.
    const isWhole = async () => names.has(name) && (await fs.stat(path)).sizeBytes >= length;
    if (pack !== undefined || (await isWhole())) files.push(path);
  }
  if (files.length === 0 || !isWanted()) return;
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
