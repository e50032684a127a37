import { dirname, relative, resolve, sep } from 'node:path';
import { InvalidArgumentError } from '../../common/errors.js';
import { StorageCorruptedError, StorageExistsError } from '../../storage/errors.js';
import { joinPath } from '../../storage/paths.js';
import { copyTree } from './copy-tree.js';
import { type InspectOptions, inspectStorage, type StorageReport } from './inspect-storage.js';
import { LOCK_FILE, whileLocked } from './locked.js';

export interface CopyOptions extends InspectOptions {
  /** The source is a backup, which may be read-only or have several readers. Default: false. */
  readonly isFromBackup?: boolean;
  /** Modifies the complete copy before it is renamed into place. If it rejects, no copy is left. */
  readonly finish?: (copy: string, report: StorageReport) => Promise<unknown>;
}

export interface CopiedStorage {
  readonly bytes: number;
}

/** The name suffix of a copy in progress. */
const PARTIAL = '.partial';

/** True for files of a running server or an interrupted transfer. */
function isTransient(path: string): boolean {
  return path === LOCK_FILE || path === 'tmp';
}

/**
 * Copies a stopped server's storage root for one group to a new directory, and verifies the copy. A
 * backup is itself a storage root, so this also restores. Rejects with StorageLockedError or
 * StorageExistsError, or with StorageCorruptedError if a server could not start from the copy,
 * which is then removed.
 */
export async function copyStorage(
  from: string,
  to: string,
  options: CopyOptions,
): Promise<CopiedStorage> {
  const { fs } = options;
  const [first = ''] = relative(resolve(from), resolve(to)).split(sep);
  if (first !== '' && first !== '..') {
    throw new InvalidArgumentError(`${to} is inside of ${from}: copy it elsewhere`);
  }
  const copy = async (): Promise<CopiedStorage> => {
    if (await fs.exists(to)) throw new StorageExistsError(`${to} exists already`);
    // A partial copy must never look complete, even if the process is killed.
    const partial = to + PARTIAL;
    try {
      await fs.removeTree(partial);
      const bytes = await copyTree(fs, from, partial, isTransient);
      const report = await inspectStorage(partial, options);
      if (!report.canStart || report.problems.length > 0) {
        throw new StorageCorruptedError(from, undefined, report.problems.join('; '));
      }
      await options.finish?.(partial, report);
      await fs.rename(partial, to);
      await fs.syncDirectory(dirname(to));
      return { bytes };
    } catch (error) {
      await fs.removeTree(partial);
      throw error;
    }
  };
  // A supposed backup may still be a server's own directory, so honor its lock file.
  const skipsLock = options.isFromBackup === true && !(await fs.exists(joinPath(from, LOCK_FILE)));
  return skipsLock ? await copy() : await whileLocked(fs, from, 'kontiki storage', copy);
}
