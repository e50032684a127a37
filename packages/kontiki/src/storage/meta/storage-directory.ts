import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import type { DirectoryEntry, VirtualFileSystem } from '../../runtime/vfs/types.js';
import {
  StorageExistsError,
  StorageLockedError,
  StorageUnavailableError,
  StorageVolumeError,
} from '../errors.js';
import { toUnavailableError } from '../name-error.js';
import { basename, join } from '../paths.js';
import type { OpenStorageOptions, RaftStorage } from '../types.js';
import { removeHalfMadeGroup } from './group-removal.js';
import { META_FILE } from './raft-meta.js';
import { StorageRoot } from './storage-root.js';

export interface StorageContext {
  readonly fs: VirtualFileSystem;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

export type OpenOptions = OpenStorageOptions & StorageContext;

/** The number of entries directly in a volume; a missing volume is empty. */
async function countIn(fs: VirtualFileSystem, volume: string): Promise<number> {
  return (await fs.exists(volume)) ? (await fs.list(volume)).length : 0;
}

function openRoot(options: OpenOptions, volume: string): Promise<StorageRoot> {
  const { fs, runtime, logger, freeSpaceMinBytes, groupUuid } = options;
  const rootDirectory = join(volume, groupUuid);
  const root = { rootDirectory, freeSpaceMinBytes, fs, runtime, logger };
  return StorageRoot.open(root, options.startupOption);
}

/**
 * Tries the volumes by number of entries, emptiest first, until one can be formatted (spec: storage
 * 1.3).
 */
async function formatOnEmptiest(options: OpenOptions): Promise<RaftStorage> {
  const { fs, logger, groupUuid, volumes } = options;
  const counted: { volume: string; count: number }[] = [];
  let firstError: unknown;
  for (const volume of volumes) {
    try {
      // Skipped for a single volume: listing it for each of a thousand groups would be slow.
      const count = volumes.length === 1 ? 0 : await countIn(fs, volume);
      counted.push({ volume, count });
    } catch (error) {
      firstError ??= error;
      logger.log('warn', `volume ${volume} cannot be read`, { error });
    }
  }
  counted.sort((a, b) => a.count - b.count);
  for (const { volume } of counted) {
    try {
      return await openRoot({ ...options, startupOption: 'FORMAT' }, volume);
    } catch (error) {
      // Another startup is creating the group, or has created it and may have voted since.
      if (error instanceof StorageLockedError) throw error;
      if (error instanceof StorageExistsError) {
        if (options.startupOption === 'FORMAT') throw error;
        return openRoot(options, volume);
      }
      firstError ??= error;
      logger.log('warn', `group ${groupUuid} cannot be created on volume ${volume}`, { error });
      await removeHalfMade(options, volume);
    }
  }
  throw firstError ?? new StorageUnavailableError('no volume is configured');
}

/**
 * Removes a failed format, which the next startup would mistake for the group's directory (spec:
 * storage 14.14).
 */
async function removeHalfMade(options: OpenOptions, volume: string): Promise<void> {
  const { fs, logger, groupUuid } = options;
  const rootDirectory = join(volume, groupUuid);
  try {
    // If another process or division holds the lock, the directory belongs to it.
    const root = { ...options, rootDirectory };
    if (!(await fs.exists(rootDirectory))) return;
    if (await StorageRoot.isOwnedByOther(root)) return;
    // The directory has been formatted since, and may have been used.
    if (await fs.exists(join(rootDirectory, 'current', META_FILE))) return;
    await removeHalfMadeGroup(options, rootDirectory);
  } catch (error) {
    logger.log('warn', `cannot remove the partly formatted ${rootDirectory}`, { error });
  }
}

/**
 * Opens the storage of a group: chooses the volume, takes the lock, formats or recovers. Rejects
 * with one of StorageExistsError, StorageVolumeError, StorageLockedError, StorageNotFormattedError,
 * StorageUnavailableError, NoSpaceError, StorageCorruptedError.
 */
export async function openStorage(options: OpenOptions): Promise<RaftStorage> {
  const { fs, volumes, groupUuid, startupOption, logger } = options;
  const existing: string[] = [];
  let unreadable: unknown;
  for (const volume of volumes) {
    try {
      if (await fs.exists(join(volume, groupUuid))) existing.push(volume);
    } catch (error) {
      logger.log('warn', `volume ${volume} cannot be read`, { error });
      unreadable ??= error;
    }
  }
  const [only] = existing;
  if (existing.length > 1) {
    throw new StorageVolumeError(
      `group ${groupUuid} is on ${existing.length} volumes: ${existing}`,
    );
  }
  if (only === undefined) {
    if (startupOption === 'RECOVER' && volumes.length > 1) {
      throw new StorageVolumeError(`group ${groupUuid} is on none of the volumes ${volumes}`);
    }
    // The group may be on the unreadable volume. Formatting it there would delete it, and
    // formatting it elsewhere would forget its votes.
    if (unreadable !== undefined) {
      const text = `group ${groupUuid} may be on a volume that cannot be read`;
      throw toUnavailableError(unreadable, text);
    }
    return formatOnEmptiest(options);
  }
  if (startupOption === 'FORMAT') {
    throw new StorageExistsError(
      `${join(only, groupUuid)} already exists: it can be recovered, not formatted`,
    );
  }
  return openRoot(options, only);
}

/** Whether the group had no directory before `openStorage` made this one. */
export function isNewStorage(storage: RaftStorage): boolean {
  return storage instanceof StorageRoot && storage.isNew;
}

/** Lists a volume; a missing volume is empty. */
async function listVolume(volume: string, fs: VirtualFileSystem): Promise<DirectoryEntry[]> {
  try {
    return (await fs.exists(volume)) ? await fs.list(volume) : [];
  } catch (error) {
    throw toUnavailableError(error, `volume ${volume} cannot be read`);
  }
}

const UUID = /^([0-9a-f]{1,8})-([0-9a-f]{1,4})-([0-9a-f]{1,4})-([0-9a-f]{1,4})-([0-9a-f]{1,12})$/i;

/**
 * Canonical text of a UUID in the lenient form that Java reads; undefined for other names and for
 * all zeros.
 */
function canonicalUuid(name: string): string | undefined {
  const match = UUID.exec(name);
  if (match === null) return undefined;
  const widths = [8, 4, 4, 4, 12];
  const text = widths.map((width, i) => (match[i + 1] ?? '').padStart(width, '0')).join('-');
  return /[1-9a-f]/i.test(text) ? text.toLowerCase() : undefined;
}

/**
 * Lists the groups that have a directory on any volume, without duplicates (spec: storage 1.4).
 * Rejects with StorageUnavailableError when a volume cannot be read, since its groups would appear
 * to be missing, and when the directory of a group was given in place of its volume.
 */
export async function discoverGroups(
  volumes: readonly string[],
  fs: VirtualFileSystem,
): Promise<string[]> {
  const found = new Set<string>();
  for (const volume of volumes) {
    for (const { name, isDirectory } of await listVolume(volume, fs)) {
      const uuid = isDirectory ? canonicalUuid(name) : undefined;
      if (uuid !== undefined) found.add(uuid);
    }
  }
  for (const volume of found.size === 0 ? volumes : []) {
    if (canonicalUuid(basename(volume)) === undefined) continue;
    if (!(await fs.exists(join(volume, 'current', META_FILE)))) continue;
    throw new StorageUnavailableError(
      `${volume} is the directory of one group, and a new, empty one would be created inside it: ` +
        'give its parent as the storage directory',
    );
  }
  return [...found];
}
