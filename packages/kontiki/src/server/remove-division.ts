import type { Logger } from '../common/logger.js';
import type { Timers } from '../common/runtime.js';
import type { VirtualFileSystem } from '../runtime/index.js';
import { removeGroupStorage, StorageUnavailableError } from '../storage/index.js';
import type { Division } from './division/division.js';
import type { ServerConfig } from './shared/server-config.js';

import { settledWithin } from './shared/settled.js';

/** What `removeDivision` uses of its server. */
export interface RemovalDependencies {
  readonly fs: VirtualFileSystem;
  readonly logger: Logger;
  readonly removedGroupsDirectory: ServerConfig['removedGroupsDir'];
  readonly timers: Timers;
  readonly closeTimeoutMs: number;
}

/** Closes a division for good, then deletes or renames its directory if requested. */
export async function removeDivision(
  division: Division,
  options: { readonly deleteDirectory: boolean; readonly renameDirectory: boolean },
  { timers, closeTimeoutMs, ...storage }: RemovalDependencies,
): Promise<void> {
  // The division may not be open yet. Wait for its start, unless that hangs.
  const failure = await settledWithin(division.start(), closeTimeoutMs, timers);
  await division.close(true);
  division.tellRemoval();
  const { storageDirectory: rootDirectory } = division;
  const { deleteDirectory, renameDirectory } = options;
  if (rootDirectory === undefined) {
    // The directory was never locked (another process holds it, or the disk failed), so it cannot
    // be removed and the group would reappear.
    if (failure !== undefined && (deleteDirectory || renameDirectory)) throw failure;
    return;
  }
  if (division.isStorageOpen && (deleteDirectory || renameDirectory)) {
    throw new StorageUnavailableError(`${rootDirectory} was not removed: its disk is unresponsive`);
  }
  await removeGroupStorage({
    ...storage,
    rootDirectory,
    timers,
    deleteDirectory,
    renameDirectory,
  });
}
