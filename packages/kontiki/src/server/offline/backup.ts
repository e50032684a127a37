import { setTimeout as sleep } from 'node:timers/promises';
import { InvalidArgumentError } from '../../common/errors.js';
import { addChecksums } from '../../statemachine/state-checksums.js';
import { DURABLE_STATE } from '../../statemachine/state-directory.js';
import {
  StorageCorruptedError,
  StorageExistsError,
  StorageUnavailableError,
} from '../../storage/errors.js';
import { dirname, join, relative, resolve } from '../../storage/paths.js';
import { BEFORE_RESYNC } from '../../storage/snapshot/snapshot-swap.js';
import { copyRunning } from './copy-running.js';
import { copyTree } from './copy-tree.js';
import { type InspectOptions, inspectStorage, type StorageReport } from './inspect-storage.js';
import { LOCK_FILE, whileLocked } from './locked.js';

export interface CopyOptions extends InspectOptions {
  /** The source is a backup, which may be read-only or have several readers. Default: false. */
  readonly isFromBackup?: boolean;
  /** The source's server may be running; it is not locked or disturbed. Default: false. */
  readonly isOnline?: boolean;
  /** Modifies the complete copy before it is renamed into place. If it rejects, no copy is left. */
  readonly finish?: (copy: string, report: StorageReport) => Promise<unknown>;
}

export interface CopiedStorage {
  readonly bytes: number;
  readonly report: StorageReport;
}

/** The name suffix of a copy in progress. */
const PARTIAL = '.partial';
const ONLINE_ATTEMPTS = 10;
const RETRY_MS = 200;

/** True for files of a running server, an interrupted transfer or a replaced state. */
function isTransient(path: string): boolean {
  return path === LOCK_FILE || path === 'tmp' || path === BEFORE_RESYNC;
}

/** An online copy that met a change of the files looks corrupt, so it is tried again. */
async function verifiedCopy(
  from: string,
  to: string,
  options: CopyOptions,
): Promise<CopiedStorage> {
  const { fs, isOnline = false } = options;
  if (isOnline && !(await fs.exists(join(from, 'current')))) {
    throw new StorageUnavailableError(`${from} is no group's directory: it has no current/`);
  }
  for (let attempt = 1; ; attempt++) {
    const isLast = !isOnline || attempt === ONLINE_ATTEMPTS;
    await fs.removeTree(to);
    try {
      const bytes = await (isOnline ? copyRunning : copyTree)(fs, from, to, isTransient);
      if (bytes !== undefined) {
        const report = await inspectStorage(to, options);
        if (report.canStart && report.problems.length === 0) return { bytes, report };
        throw new StorageCorruptedError(from, undefined, report.problems.join('; '));
      }
    } catch (error) {
      if (isLast || !(error instanceof StorageCorruptedError)) throw error;
    }
    if (isLast) {
      throw new StorageUnavailableError(
        `${from} changed during each of ${attempt} copies: try again, or stop its server first`,
      );
    }
    await sleep(RETRY_MS);
  }
}

/**
 * Copies a server's storage root for one group to a new directory, and verifies the copy. A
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
  const [first = ''] = relative(resolve(from), resolve(to)).split('/');
  if (first !== '' && first !== '..') {
    throw new InvalidArgumentError(`${to} is inside of ${from}: copy it elsewhere`);
  }
  const copy = async (): Promise<CopiedStorage> => {
    if (await fs.exists(to)) throw new StorageExistsError(`${to} exists already`);
    // A partial copy must never look complete, even if the process is killed.
    const partial = to + PARTIAL;
    try {
      const copied = await verifiedCopy(from, partial, options);
      await addChecksums(fs, join(partial, `sm/${DURABLE_STATE}`));
      await options.finish?.(partial, copied.report);
      await fs.rename(partial, to);
      await fs.syncDirectory(dirname(to));
      return copied;
    } catch (error) {
      await fs.removeTree(partial);
      throw error;
    }
  };
  if (options.isOnline === true) return await copy();
  // A supposed backup may still be a server's own directory, so honor its lock file.
  const skipsLock = options.isFromBackup === true && !(await fs.exists(join(from, LOCK_FILE)));
  return skipsLock ? await copy() : await whileLocked(fs, from, 'kontiki storage', copy);
}
