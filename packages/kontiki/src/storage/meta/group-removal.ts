import { basename, dirname } from 'node:path';
import type { Logger } from '../../common/logger.js';
import type { Timers } from '../../common/runtime.js';
import { systemCodeOf } from '../../runtime/vfs/errors.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { copyFile } from '../copy-file.js';
import { toUnavailableError } from '../name-error.js';
import { joinPath } from '../paths.js';
import { retryWithBackoff } from '../retry-with-backoff.js';
import { syncAncestors } from '../sync-ancestors.js';

/** Up to this many times a removal goes on when files vanish meanwhile (spec: storage 1.5). */
const REMOVE_ATTEMPTS = 5;

/** What the name of a directory ends in that was a group's, by what is to become of it. */
const DELETED = '.deleted';
const MOVED = '.moved';
/** No group's name, so that no start looks for one in it. */
const ARCHIVE = 'removed-groups';
const ASIDE = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}(?:\.\d+)?(?:\.deleted|\.moved)$/;

/** What removals need. */
export interface RemovalContext {
  readonly fs: VirtualFileSystem;
  readonly logger: Logger;
  /** `raft.server.removed.groups.dir`; undefined: a folder in the volume of the group. */
  readonly removedGroupsDirectory?: string | undefined;
}

/** What becomes of the directory of a group that is removed (spec: storage 1.5). */
export interface RemoveGroupOptions extends RemovalContext {
  readonly rootDirectory: string;
  readonly deleteDirectory: boolean;
  readonly renameDirectory: boolean;
  readonly timers: Timers;
}

/**
 * Deletes, moves away or leaves the directory of a group whose division is closed (spec: storage
 * 1.5). The first step gives the directory a name that is no group's: a crash in the midst of the
 * others must leave nothing that a start takes for a group, or for a damaged one. Errors of those
 * are only logged, since `finishRemovals` does the rest. While the first step fails it is tried
 * again; then this rejects with StorageUnavailableError, because the group would come back.
 */
export async function removeGroupStorage(options: RemoveGroupOptions): Promise<void> {
  const { rootDirectory, deleteDirectory, renameDirectory, timers } = options;
  if (!deleteDirectory && !renameDirectory) return;
  let aside = deleteDirectory ? rootDirectory + DELETED : '';
  try {
    await retryWithBackoff(timers, async () => {
      // A further attempt goes on with the name that the first one gave.
      if (aside === '') aside = rootDirectory + (await freeNumber(options)) + MOVED;
      await setAside(options, rootDirectory, aside);
    });
  } catch (error) {
    const text = `${rootDirectory} stays, and would be a group again at the next start`;
    throw toUnavailableError(error, text);
  }
  await finish(options, aside);
}

/** Where groups of the same volume go that are to be kept. */
function archiveOf(context: RemovalContext, rootDirectory: string): string {
  return context.removedGroupsDirectory ?? joinPath(dirname(rootDirectory), ARCHIVE);
}

/**
 * What makes the name of the archive one that no earlier group has, or another server's; nor one
 * that could not be moved yet.
 */
async function freeNumber(options: RemoveGroupOptions): Promise<string> {
  const { fs, rootDirectory } = options;
  const archive = archiveOf(options, rootDirectory);
  const name = basename(rootDirectory);
  for (let number = 1; ; number++) {
    const suffix = number === 1 ? '' : `.${number}`;
    if (await fs.exists(rootDirectory + suffix + MOVED)) continue;
    if (await isMadeNow(fs, archive, name + suffix)) return suffix;
  }
}

/**
 * False: it was there, perhaps since another server on this machine removes the same group. A
 * folder that cannot be used is no reason to stay: what is set aside waits for it.
 */
async function isMadeNow(fs: VirtualFileSystem, folder: string, name: string): Promise<boolean> {
  try {
    await fs.mkdir(folder, { recursive: true });
  } catch {
    return true;
  }
  try {
    await fs.mkdir(joinPath(folder, name), { recursive: false });
    return true;
  } catch (error) {
    return systemCodeOf(error) !== 'EEXIST';
  }
}

/**
 * Deletes the directory of a group that was never open, all of it or nothing that counts. Rejects
 * when the directory stays.
 */
export async function removeHalfMadeGroup(
  context: RemovalContext,
  rootDirectory: string,
): Promise<void> {
  const aside = rootDirectory + DELETED;
  await setAside(context, rootDirectory, aside);
  await finish(context, aside);
}

/** Repeated, it goes on where it failed. */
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
    const text = `removing ${aside} failed, the next start goes on with it`;
    context.logger.log('error', text, { error });
  }
}

/** Ends removals that a crash broke off. Errors are only logged. */
export async function finishRemovals(
  volumes: readonly string[],
  context: RemovalContext,
): Promise<void> {
  const { fs, logger } = context;
  for (const volume of volumes) {
    try {
      if (!(await fs.exists(volume))) continue;
      for (const { name } of await fs.list(volume)) {
        if (ASIDE.test(name)) await finish(context, joinPath(volume, name));
      }
    } catch (error) {
      logger.log('error', `volume ${volume} cannot be read`, { error });
    }
  }
}

/**
 * The directory's name is durable before anything goes from it: a process may have been killed
 * right behind the rename, and a loss of power would give the group back, without its metadata.
 */
async function dispose(context: RemovalContext, aside: string): Promise<void> {
  await context.fs.syncDirectory(dirname(aside));
  if (aside.endsWith(MOVED)) {
    const target = joinPath(archiveOf(context, aside), basename(aside, MOVED));
    await context.fs.mkdir(target, { recursive: true });
    await syncAncestors(context.fs, target, context.logger);
    await moveTree(context, aside, target);
  }
  await removeTree(context.fs, aside);
}

async function removeTree(fs: VirtualFileSystem, directory: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      // Of a link to the directory, only the link would go.
      const entries = (await fs.exists(directory)) ? await fs.list(directory) : [];
      for (const { name } of entries) await fs.removeTree(joinPath(directory, name));
      await fs.removeTree(directory);
      return;
    } catch (error) {
      if (systemCodeOf(error) !== 'ENOENT' || attempt === REMOVE_ATTEMPTS) throw error;
    }
  }
}

/**
 * Moves what can be moved; on another file system a copy is durable before its original goes.
 * Rejects with the first error when something could not: it stays where it is, since somebody wants
 * it kept.
 */
async function moveTree(context: RemovalContext, from: string, to: string): Promise<void> {
  const { fs } = context;
  let failure: unknown;
  for (const { name, isDirectory } of await fs.list(from)) {
    const source = joinPath(from, name);
    const target = joinPath(to, name);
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
  // The new names are durable before the directory with the old ones goes.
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
