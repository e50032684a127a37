import type { Logger } from '../../common/logger.js';
import type { DirectoryEntry, VirtualFileSystem } from '../../runtime/vfs/types.js';
import { join } from '../paths.js';
import type { RaftStorage } from '../types.js';
import { RETRY_CACHE_SUFFIX } from './incoming-snapshot.js';

/** A complete snapshot that is about to become the state machine's directory. */
const COMPLETE = 'sm.installing';
/** The state machine's directory that it replaces. */
const REPLACED = 'sm.replaced';
/** The latest state that an operator has had replaced. */
export const BEFORE_RESYNC = 'sm.before-resync';
/** Ratis' name for the replaced directory, followed by a timestamp. */
const RATIS_REPLACED = /^sm\.tmp\d/;
const INCOMING = /^snapshot-/;
const COPY = /^copy-/;

export interface SwapOptions {
  readonly storage: Pick<
    RaftStorage,
    'rootDirectory' | 'stateMachineDirectory' | 'temporaryDirectory'
  >;
  readonly fs: VirtualFileSystem;
  readonly logger: Logger;
}

/** The directory in which the files of one transfer are collected (spec: storage 11). */
export function incomingDirectory(storage: SwapOptions['storage'], requestId: string): string {
  return join(storage.temporaryDirectory, `snapshot-${requestId}`);
}

/** The directory of a copy of a durable state, for as long as a member or a backup needs it. */
export function copyDirectory(
  storage: Pick<RaftStorage, 'temporaryDirectory'>,
  id: string,
): string {
  return join(storage.temporaryDirectory, `copy-${id}`);
}

/**
 * Replaces the state machine's directory with a received snapshot, discarding its old content.
 * After a crash at any point, `repairSnapshotSwap` finds either the old or the new directory intact
 * (spec: storage 11). With `keepsOld` the old one is set aside.
 */
export async function swapSnapshot(
  options: SwapOptions,
  received: string,
  keepsOld = false,
): Promise<void> {
  const { storage, fs, logger } = options;
  const { rootDirectory, stateMachineDirectory } = storage;
  const complete = join(rootDirectory, COMPLETE);
  const replaced = join(rootDirectory, keepsOld ? BEFORE_RESYNC : REPLACED);
  await fs.removeTree(complete);
  await fs.removeTree(replaced);
  await fs.rename(received, complete);
  await fs.syncDirectory(rootDirectory);
  if (await fs.exists(stateMachineDirectory)) {
    await fs.rename(stateMachineDirectory, replaced);
    await fs.syncDirectory(rootDirectory);
  }
  await fs.rename(complete, stateMachineDirectory);
  await fs.syncDirectory(rootDirectory);
  if (!keepsOld) await discard(fs, replaced, logger);
}

/**
 * At startup, finishes a swap whose old directory was already moved away, and rolls back one that
 * did not get that far. Leftovers of interrupted transfers are removed, since the next transfer
 * starts over. A directory that Ratis moved away but did not replace is restored.
 */
export async function repairSnapshotSwap(options: SwapOptions): Promise<void> {
  const { storage, fs, logger } = options;
  const { rootDirectory, stateMachineDirectory } = storage;
  const names = (await fs.list(rootDirectory))
    .filter((entry) => entry.isDirectory)
    .map((entry) => entry.name);
  const source = directoryAfterSwap(names);
  if (source !== undefined) {
    logger.log('warn', `the state machine's directory was being replaced: taking ${source}`);
    await fs.rename(join(rootDirectory, source), stateMachineDirectory);
    await fs.syncDirectory(rootDirectory);
  }
  const left = [COMPLETE, REPLACED].filter((name) => names.includes(name));
  // A process killed after a rename leaves names that a power failure could undo, so they must be
  // durable before the other directory is removed.
  if (left.length > 0) await fs.syncDirectory(rootDirectory);
  for (const name of left) await discard(fs, join(rootDirectory, name), logger);
  if (names.some((name) => join(rootDirectory, name) === storage.temporaryDirectory)) {
    await discardTemporary(options, (entry) => isIncoming(entry) || COPY.test(entry.name));
  }
}

/** The directory that startup uses in place of a missing state machine directory, if any. */
export function directoryAfterSwap(names: readonly string[]): string | undefined {
  if (names.includes('sm')) return undefined;
  const moved = names.filter((name) => RATIS_REPLACED.test(name)).sort();
  return [COMPLETE, REPLACED].find((name) => names.includes(name)) ?? moved.at(-1);
}

/** Removes the leftovers of unfinished transfers. */
export function discardIncoming(options: SwapOptions): Promise<void> {
  return discardTemporary(options, isIncoming);
}

function isIncoming({ name, isDirectory }: DirectoryEntry): boolean {
  return INCOMING.test(name) && (isDirectory || name.endsWith(RETRY_CACHE_SUFFIX));
}

async function discardTemporary(
  options: SwapOptions,
  isLeftover: (entry: DirectoryEntry) => boolean,
): Promise<void> {
  const { storage, fs, logger } = options;
  const { temporaryDirectory } = storage;
  if (!(await fs.exists(temporaryDirectory))) return;
  for (const { name } of (await fs.list(temporaryDirectory)).filter(isLeftover)) {
    await discard(fs, join(temporaryDirectory, name), logger);
  }
}

async function discard(fs: VirtualFileSystem, path: string, logger: Logger): Promise<void> {
  try {
    await fs.removeTree(path);
  } catch (error) {
    logger.log('warn', `${path} cannot be removed`, { error });
  }
}
