import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { StorageLockedError } from '../../storage/errors.js';
import { join } from '../../storage/paths.js';

/** Name of the lock in a storage root (spec: storage 1.6). */
export const LOCK_FILE = 'in_use.lock';

/**
 * Runs an action while holding a storage root's lock. Rejects with StorageLockedError if a Kontiki
 * or Ratis server has it open.
 */
export async function whileLocked<T>(
  fs: VirtualFileSystem,
  rootDirectory: string,
  owner: string,
  action: () => Promise<T>,
): Promise<T> {
  const lock = await fs.tryLock(join(rootDirectory, LOCK_FILE), owner);
  if (lock === undefined) {
    throw new StorageLockedError(`${rootDirectory} is in use: stop its server first`);
  }
  try {
    return await action();
  } finally {
    await lock.release();
  }
}
