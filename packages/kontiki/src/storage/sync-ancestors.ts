import type { Logger } from '../common/logger.js';
import { systemCodeOf } from '../runtime/vfs/errors.js';
import type { VirtualFileSystem } from '../runtime/vfs/types.js';
import { absolutePath, joinPath } from './paths.js';

/** What the sync of a folder says in which this process can have made nothing. */
const FOREIGN_FOLDER = new Set(['EACCES', 'EPERM', 'EROFS', 'EINVAL', 'ENOTSUP', 'EOPNOTSUPP']);

/**
 * The name of a directory, and those of all folders above it, survive a loss of power: some may
 * have been made just now. Folders above the next one may be closed to this process, or can't be
 * synced; then they were made by another.
 */
export async function syncAncestors(
  fs: VirtualFileSystem,
  directory: string,
  logger: Logger,
): Promise<void> {
  const parent = absolutePath(joinPath(directory, '..'));
  const syncs = [fs.syncDirectory(parent)];
  for (let path = parent; joinPath(path, '..') !== path; ) {
    path = joinPath(path, '..');
    const passOver = (error: unknown): void => {
      if (!FOREIGN_FOLDER.has(systemCodeOf(error) ?? '')) throw error;
      logger.log('debug', `${path} cannot be synced`, { error });
    };
    syncs.push(fs.syncDirectory(path).catch(passOver));
  }
  await Promise.all(syncs);
}
