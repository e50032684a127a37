/**
 * An offline backup holds the files of a durable state as they were. Their MD5 digests stand in a
 * file beside the directory, as a JSON array of `[name, digest]`, until a server opens the state.
 */

import { NULL_LOGGER } from '../common/logger.js';
import type { VirtualFileSystem } from '../runtime/vfs/types.js';
import { replaceFile } from '../storage/atomic-file.js';
import { StorageCorruptedError } from '../storage/errors.js';
import { basename, dirname, join } from '../storage/paths.js';
import { digestFile } from './md5.js';
import { treeOf } from './snapshot-directory.js';

const fileOf = (directory: string): string => `${directory}.checksums`;

async function checksumsOf(fs: VirtualFileSystem, directory: string): Promise<Buffer> {
  const names = (await fs.exists(directory)) ? (await treeOf(fs, directory)).names : [];
  const pairs: [string, string][] = [];
  for (const name of names.sort()) {
    const digest = await digestFile(fs, join(directory, name));
    pairs.push([name, Buffer.from(digest).toString('hex')]);
  }
  return Buffer.from(JSON.stringify(pairs));
}

/** Keeps the checksums that the state has already. */
export async function addChecksums(fs: VirtualFileSystem, directory: string): Promise<void> {
  const file = fileOf(directory);
  if (!(await fs.exists(directory)) || (await fs.exists(file))) return;
  const content = await checksumsOf(fs, directory);
  await replaceFile(fs, dirname(file), basename(file), content, NULL_LOGGER);
}

/** Returns whether the state has checksums. Rejects with StorageCorruptedError. */
export async function verifyChecksums(fs: VirtualFileSystem, directory: string): Promise<boolean> {
  const file = fileOf(directory);
  if (!(await fs.exists(file))) return false;
  if ((await checksumsOf(fs, directory)).equals(await fs.readFile(file))) return true;
  throw new StorageCorruptedError(
    directory,
    undefined,
    'its files have changed since the backup, and may lack writes. Use another backup. Only if ' +
      `there is none, and no member has the state, rename ${basename(file)} to use them unverified`,
  );
}

/** Verifies the state and removes its checksums. The caller syncs the parent directory. */
export async function removeChecksums(fs: VirtualFileSystem, directory: string): Promise<void> {
  if (await verifyChecksums(fs, directory)) await fs.unlink(fileOf(directory));
}
