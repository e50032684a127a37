/**
 * Replaces the directory of a durable state with a copy, so that a crash leaves one of them whole.
 */

import type { Logger } from '../common/logger.js';
import type { TermIndex } from '../protocol/term-index.js';
import type { VirtualFileSystem } from '../runtime/vfs/types.js';
import { StorageCorruptedError } from '../storage/errors.js';
import { dirname } from '../storage/paths.js';
import { SnapshotNotSupportedError } from './errors.js';
import { MultiFileSnapshotStorage } from './multi-file-snapshot-storage.js';
import { SimpleSnapshotStorage } from './simple-snapshot-storage.js';
import { removeMd5Files } from './snapshot-directory.js';
import { removeChecksums } from './state-checksums.js';

/** The directory of a durable state, within that of its state machine. */
export const DURABLE_STATE = 'durable-state';

const incomingOf = (directory: string): string => `${directory}.incoming`;
const replacedOf = (directory: string): string => `${directory}.replaced`;

/** Creates the empty directory for a copy that is to replace `directory`, and returns it. */
export async function stageCopy(fs: VirtualFileSystem, directory: string): Promise<string> {
  const incoming = incomingOf(directory);
  await fs.removeTree(incoming);
  await fs.mkdir(incoming, { recursive: false });
  return incoming;
}

/**
 * Replaces the closed state with the staged copy, which must be durable. With `keepAs`, the old one
 * may be missing, and is kept under that name; a crash may then leave neither in place.
 */
export async function installCopy(
  fs: VirtualFileSystem,
  directory: string,
  keepAs?: string,
): Promise<void> {
  if (await fs.exists(directory)) await fs.rename(directory, keepAs ?? replacedOf(directory));
  await fs.rename(incomingOf(directory), directory);
  await fs.syncDirectory(dirname(directory));
  await recoverCopy(fs, directory);
}

/** Undoes an interrupted installation, and removes what a copy left behind. */
export async function recoverCopy(fs: VirtualFileSystem, directory: string): Promise<void> {
  const replaced = replacedOf(directory);
  if (await fs.exists(replaced)) {
    if (!(await fs.exists(directory))) await fs.rename(replaced, directory);
    await fs.syncDirectory(dirname(directory));
    await fs.removeTree(replaced);
  }
  await fs.removeTree(incomingOf(directory));
}

/**
 * Makes sure that `directory` exists. A leader's copy and a restored backup arrive as a multi-file
 * snapshot beside it, whose files become the state without another copy. Returns the position of
 * such a snapshot.
 *
 * 1. The snapshot is verified, and `record` stores its position. A crash leaves it as it is.
 * 2. It is renamed to `.verified`, and loses its MD5 files. After a crash, that is finished.
 * 3. It is renamed to `directory`.
 */
export async function createOrAdopt(
  fs: VirtualFileSystem,
  directory: string,
  logger: Logger,
  record: (position: TermIndex) => Promise<void>,
): Promise<TermIndex | undefined> {
  const parent = dirname(directory);
  const verified = `${directory}.verified`;
  let position: TermIndex | undefined;
  await removeChecksums(fs, directory);
  if (!(await fs.exists(directory))) {
    if (!(await fs.exists(verified)))
      position = await takeSnapshotFiles(fs, verified, logger, record);
    await fs.syncDirectory(parent);
    await removeMd5Files(fs, verified);
    await fs.rename(verified, directory);
  }
  await fs.syncDirectory(parent);
  return position;
}

async function takeSnapshotFiles(
  fs: VirtualFileSystem,
  target: string,
  logger: Logger,
  record: (position: TermIndex) => Promise<void>,
): Promise<TermIndex | undefined> {
  const parent = dirname(target);
  const storage = new MultiFileSnapshotStorage(parent, { fs, logger });
  const snapshot = await storage.loadLatest();
  if (snapshot === undefined) {
    if ((await new SimpleSnapshotStorage(parent, { fs }).loadLatest()) !== undefined) {
      throw new SnapshotNotSupportedError(
        `${parent} has the snapshot of a state in memory, but this state machine keeps its state ` +
          'in a database: start the one that wrote it, and copy the data into a new group',
      );
    }
    await fs.mkdir(target, { recursive: true });
    return undefined;
  }
  const unverified = snapshot.files.find(({ digest }) => digest === undefined);
  if (unverified !== undefined) {
    throw new StorageCorruptedError(
      unverified.path,
      undefined,
      'its MD5 file is missing or corrupt',
    );
  }
  await storage.verify(snapshot);
  await record(snapshot.termIndex);
  await fs.rename(snapshot.directory, target);
  return snapshot.termIndex;
}
