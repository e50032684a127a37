/** Makes orphans the place of blocks that have lost their own. Only `Orphans` calls this. */
import { readBuffer } from '../../common/files.js';
import { isDriveError, isTimeout } from '../../drive/errors.js';
import type { Chunk } from '../../model/checksums.js';
import { messageOf } from '../../model/errors.js';
import type { Disk } from '../disk/disk.js';
import type { Environment } from '../environment.js';
import { hasChunks, slicesOf } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import type { Block, PackPosition } from '../storage/rows.js';
import { trailerSliceOf } from '../storage/trailers.js';
import { findRecords, type Match, matchRecords } from './search.js';

/** What a folder has of the blocks of a container. */
export interface FolderMatch {
  /** All rows of the container, by local id. */
  readonly blocks: ReadonlyMap<number, Block>;
  readonly records: ReadonlyMap<number, PackPosition>;
  /** The path of the file or the pack of each block that was found. */
  readonly paths: readonly string[];
  /** The files that have the name of a block, and are not where its bytes are. */
  readonly namesakes: readonly string[];
  readonly isComplete: boolean;
}

/** The caller syncs the `paths` of the result before it relies on them. */
export async function matchFolder(
  environment: Environment,
  container: Container,
  [disk, directory]: readonly [Pick<Disk, 'isWritable'>, string],
): Promise<FolderMatch> {
  const { fs, files } = environment;
  const blocks = new Map<number, Block>();
  for await (const block of container.blocks()) blocks.set(block.localId, block);
  const names = new Set((await fs.list(directory)).map(({ name }) => name));
  const read = (path: string): Promise<Buffer> => readBuffer(fs, path);
  const writeAgain = async (path: string, repeats: readonly Match[]): Promise<void> => {
    if (!disk.isWritable) return;
    for (const { record, bytes } of repeats) await files.writeAgain(path, record[1], bytes);
  };
  const records = await findRecords({ read, writeAgain }, directory, names, blocks);
  const filled = [...blocks.values()].filter(({ length }) => length > 0);
  const paths: string[] = [];
  const namesakes: string[] = [];
  for (const block of filled) {
    const [pack] = records.get(block.localId) ?? [];
    const name = `${block.localId}.block`;
    const path = `${directory}/${name}`;
    if (pack !== undefined) paths.push(`${directory}/${pack}.pack`);
    if (!names.has(name)) continue;
    if (pack === undefined && (await isFileOf(environment, directory, block))) paths.push(path);
    else namesakes.push(name);
  }
  files.forgetDirectory(directory);
  return { blocks, records, paths, namesakes, isComplete: paths.length === filled.length };
}

/**
 * A file may be of another history, or was still being written. To read all of it would keep a
 * start waiting for hours, so its trailer or its ends decide, and the scrubber verifies the rest.
 */
async function isFileOf(environment: Environment, directory: string, block: Block) {
  const has = (slices: readonly Chunk[]): Promise<boolean> =>
    hasChunks(environment, { directory }, { ...block, record: undefined }, slices);
  const trailer = trailerSliceOf(block);
  if (trailer !== undefined && (await has([trailer]))) return true;
  return await has([...slicesOf(block, 0, 1), ...slicesOf(block, block.length - 1)]);
}

/**
 * Gives each block that cannot be read at its place the record that it has in this pack. False if
 * the pack cannot be read. A bad sector concerns that pack, and is no reason to give up its disk.
 */
export async function adoptRecords(
  environment: Environment,
  container: Container,
  pack: number,
): Promise<boolean> {
  const { fs, files, logger } = environment;
  const { directory } = container;
  const path = container.packs.pathOf(pack);
  // An open descriptor would hide that a block's present pack is gone.
  files.forgetDirectory(directory);
  const content = await readBuffer(fs, path).catch((error) => {
    if (!isDriveError(error) || isTimeout(error)) throw error;
    logger.log('warn', `${path} stays until its container is repaired: ${messageOf(error)}`);
    return undefined;
  });
  if (content === undefined) return false;
  const read = async (): Promise<Buffer> => content;
  for await (const { block, record, bytes } of matchRecords(read, [directory, pack], container)) {
    // Without checksums, the record could be that of a log entry which was truncated.
    if (block.record === undefined && block.chunks[0]?.checksums.length === 0) continue;
    if (await hasChunks(environment, container, block)) continue;
    // A rebuild that was killed may have left the record before its fsync.
    await environment.files.writeAgain(path, record[1], bytes);
    for (const one of [path, undefined]) container.syncLater(one);
    await container.setBlock({ ...block, record });
  }
  return true;
}
