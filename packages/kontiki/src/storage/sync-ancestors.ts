import type { Logger } from '../common/logger.js';
import { systemCodeOf } from '../runtime/vfs/errors.js';
import type { VirtualFileSystem } from '../runtime/vfs/types.js';
import { join, resolve } from './paths.js';

/** Errors from syncing a directory in which this process cannot have created anything. */
const FOREIGN_FOLDER = new Set(['EACCES', 'EPERM', 'EROFS', 'EINVAL', 'ENOTSUP', 'EOPNOTSUPP']);

/**
 * Makes the names of a directory and all its ancestors durable, since some may have just been
 * created. Ancestors above the parent may be inaccessible or impossible to sync; in that case this
 * process did not create them.
 */
export async function syncAncestors(
  fs: VirtualFileSystem,
  directory: string,
  logger: Logger,
): Promise<void> {
  const parent = resolve(join(directory, '..'));
  const syncs = [fs.syncDirectory(parent)];
  for (let path = parent; join(path, '..') !== path; ) {
    path = join(path, '..');
    const ignoreForeign = (error: unknown): void => {
      if (!FOREIGN_FOLDER.has(systemCodeOf(error) ?? '')) throw error;
      logger.log('debug', `${path} cannot be synced`, { error });
    };
    syncs.push(fs.syncDirectory(path).catch(ignoreForeign));
  }
  await Promise.all(syncs);
}
