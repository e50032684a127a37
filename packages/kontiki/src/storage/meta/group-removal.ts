import type { Logger } from '../../common/logger.js';
import type { Timers } from '../../common/runtime.js';
import { systemCodeOf } from '../../runtime/vfs/errors.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { copyFile } from '../copy-file.js';
import { toUnavailableError } from '../name-error.js';
import { basename, dirname, join } from '../paths.js';
import { retryWithBackoff } from '../retry-with-backoff.js';
import { syncAncestors } from '../sync-ancestors.js';

/** How often a removal is attempted when files vanish concurrently (spec: storage 1.5). */
const REMOVE_ATTEMPTS = 5;

/** Suffixes for the directory of a removed group, by what is to happen to it. */
const DELETED = '.deleted';
const MOVED = '.moved';
/** Not a valid group id, so startup does not look for a group in it. */
const ARCHIVE = 'removed-groups';
const ASIDE = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}(?:\.\d+)?(?:\.deleted|\.moved)$/;

/** The dependencies of a removal. */
export interface RemovalContext {
  readonly fs: VirtualFileSystem;
  readonly logger: Logger;
  /** `raft.server.removed.groups.dir`; when undefined, a directory on the group's volume. */
  readonly removedGroupsDirectory?: string | undefined;
}

/** What happens to the directory of a removed group (spec: storage 1.5). */
export interface RemoveGroupOptions extends RemovalContext {
  readonly rootDirectory: string;
  readonly deleteDirectory: boolean;
  readonly renameDirectory: boolean;
  readonly timers: Timers;
}

/**
 * Deletes, archives or keeps the directory of a group whose division is closed (spec: storage 1.5).
 * The first step renames the directory to a name that is not a group id, so that a crash during
 * later steps leaves nothing that startup would treat as a group, intact or corrupt. Errors in
 * later steps are only logged, since `finishRemovals` completes them. The first step is retried; if
 * it keeps failing, this rejects with StorageUnavailableError, because the group would come back.
 */
export async function removeGroupStorage(options: RemoveGroupOptions): Promise<void> {
  const { rootDirectory, deleteDirectory, renameDirectory, timers } = options;
  if (!deleteDirectory && !renameDirectory) return;
  let aside = deleteDirectory ? rootDirectory + DELETED : '';
  try {
    await retryWithBackoff(timers, async () => {
      // A retry reuses the name that the first attempt chose.
      if (aside === '') aside = rootDirectory + (await uniqueSuffix(options)) + MOVED;
      await setAside(options, rootDirectory, aside);
    });
  } catch (error) {
    const text = `${rootDirectory} stays, and would be a group again at the next start`;
    throw toUnavailableError(error, text);
  }
  await finish(options, aside);
}

/** The directory to which removed groups of this volume are archived. */
function archiveOf(context: RemovalContext, rootDirectory: string): string {
  return context.removedGroupsDirectory ?? join(dirname(rootDirectory), ARCHIVE);
}

/**
 * Returns a suffix that makes the archive name unique among earlier groups, other servers' groups,
 * and directories that are still waiting to be moved.
 */
async function uniqueSuffix(options: RemoveGroupOptions): Promise<string> {
  const { fs, rootDirectory } = options;
  const archive = archiveOf(options, rootDirectory);
  const name = basename(rootDirectory);
  for (let number = 1; ; number++) {
    const suffix = number === 1 ? '' : `.${number}`;
    if (await fs.exists(rootDirectory + suffix + MOVED)) continue;
    if (await tryCreate(fs, archive, name + suffix)) return suffix;
  }
}

/**
 * Creates the directory; returns false if it already existed, perhaps because another server on
 * this machine is removing the same group. An unusable archive does not block the removal: the
 * renamed directory waits until it can be moved.
 */
async function tryCreate(fs: VirtualFileSystem, folder: string, name: string): Promise<boolean> {
  try {
    await fs.mkdir(folder, { recursive: true });
  } catch {
    return true;
  }
  try {
    await fs.mkdir(join(folder, name), { recursive: false });
    return true;
  } catch (error) {
    return systemCodeOf(error) !== 'EEXIST';
  }
}

/**
 * Deletes the directory of a group that was never opened; a partial deletion leaves nothing that
 * counts as a group. Rejects if the directory remains.
 */
export async function removeHalfMadeGroup(
  context: RemovalContext,
  rootDirectory: string,
): Promise<void> {
  const aside = rootDirectory + DELETED;
  await setAside(context, rootDirectory, aside);
  await finish(context, aside);
}

/** Idempotent: a retry resumes at the step that failed. */
async function setAside(
  context: RemovalContext,
  rootDirectory: string,
  aside: string,
): Promise<void> {
  const { fs } = context;
  if (await fs.exists(rootDirectory)) {
    if (await fs.exists(aside)) await dispose(context, aside);
    await fs.rename(rootDirectory, aside);
  }
  await fs.syncDirectory(dirname(rootDirectory));
}

async function finish(context: RemovalContext, aside: string): Promise<void> {
  try {
    await dispose(context, aside);
  } catch (error) {
    const text = `removing ${aside} failed; the next start will retry`;
    context.logger.log('error', text, { error });
  }
}

/** Completes removals that a crash interrupted. Errors are only logged. */
export async function finishRemovals(
  volumes: readonly string[],
  context: RemovalContext,
): Promise<void> {
  const { fs, logger } = context;
  for (const volume of volumes) {
    try {
      if (!(await fs.exists(volume))) continue;
      for (const { name } of await fs.list(volume)) {
        if (ASIDE.test(name)) await finish(context, join(volume, name));
      }
    } catch (error) {
      logger.log('error', `volume ${volume} cannot be read`, { error });
    }
  }
}

/**
 * Syncs the directory's new name before removing anything from it: the process may have been killed
 * right after the rename, and a power failure would then restore the group without its metadata.
 */
async function dispose(context: RemovalContext, aside: string): Promise<void> {
  await context.fs.syncDirectory(dirname(aside));
  if (aside.endsWith(MOVED)) {
    const target = join(archiveOf(context, aside), basename(aside, MOVED));
    await context.fs.mkdir(target, { recursive: true });
    await syncAncestors(context.fs, target, context.logger);
    await moveTree(context, aside, target);
  }
  await removeTree(context.fs, aside);
}

async function removeTree(fs: VirtualFileSystem, directory: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      // If the directory is a symlink, removing it directly would remove only the link.
      const entries = (await fs.exists(directory)) ? await fs.list(directory) : [];
      for (const { name } of entries) await fs.removeTree(join(directory, name));
      await fs.removeTree(directory);
      return;
    } catch (error) {
      if (systemCodeOf(error) !== 'ENOENT' || attempt === REMOVE_ATTEMPTS) throw error;
    }
  }
}

/**
 * Moves as much as possible; across file systems, each copy is durable before its original is
 * deleted. Files that cannot be moved stay in place, since they are meant to be kept, and the first
 * error is thrown.
 */
async function moveTree(context: RemovalContext, from: string, to: string): Promise<void> {
  const { fs } = context;
  let failure: unknown;
  for (const { name, isDirectory } of await fs.list(from)) {
    const source = join(from, name);
    const target = join(to, name);
    try {
      if (isDirectory) {
        await fs.mkdir(target, { recursive: true });
        await fs.syncDirectory(to);
        await moveTree(context, source, target);
      } else await moveFile(fs, source, target);
    } catch (error) {
      failure ??= error;
    }
  }
  if (failure !== undefined) throw failure;
  // The new names must be durable before the directory with the old ones is removed.
  await fs.syncDirectory(to);
}

async function moveFile(fs: VirtualFileSystem, source: string, target: string): Promise<void> {
  try {
    await fs.rename(source, target);
  } catch (error) {
    if (systemCodeOf(error) !== 'EXDEV') throw error;
    await copyFile(fs, source, target, 'w');
    await fs.syncDirectory(dirname(target));
    await fs.unlink(source);
  }
}
