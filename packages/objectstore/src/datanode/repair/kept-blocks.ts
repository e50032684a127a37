/** Tells which unaccounted folders have bytes that are still needed, with or without a row. */
import { messageOf, StoreError } from '../../model/errors.js';
import { setAsideDirectoryOf } from '../disk/set-aside.js';
import type { Environment } from '../environment.js';
import { namesIn } from '../storage/disk-scan.js';
import type { Store } from '../storage/store.js';
import { findPlaces } from './set-aside-blocks.js';

/**
 * Local ids are unique in a cluster, so this also finds the pieces of a layout that is forgotten.
 */
export async function foldersWith(
  environment: Environment,
  store: Store,
  localIds: readonly number[],
): Promise<string[]> {
  const { fs, logger } = environment;
  const paths = [...store.unexpected.keys()];
  for (const root of store.disks.working.map(setAsideDirectoryOf)) {
    for (const name of await namesIn(fs, root)) paths.push(`${root}/${name}`);
  }
  const folders: string[] = [];
  for (const path of paths) {
    if (!(await fs.exists(path)) || !(await fs.stat(path)).isDirectory) continue;
    // What cannot be read now may be readable later, so it must not count as empty.
    let isUnreadable = false;
    const places = await findPlaces(fs, [path], (file, error) => {
      logger.log('warn', `a repair cannot read ${file}: ${messageOf(error)}`);
      isUnreadable = true;
    });
    if (isUnreadable || localIds.some((localId) => places.has(localId))) folders.push(path);
  }
  return folders;
}

/**
 * A block that was taken from a kept file can be read before it is durable, and even after its
 * fsync has failed. Throws if the path may have the only durable copy of such a block.
 */
export async function checkUnneeded(
  { index }: Environment,
  store: Store,
  path: string,
): Promise<void> {
  await index.flush();
  const hasAll = store.disks.working.map(setAsideDirectoryOf).includes(path);
  for (const { id, isReplica, row } of store.containers.values()) {
    if (!isReplica || row.isUnsynced !== true) continue;
    if (!hasAll && !path.endsWith(`/containers/${id}`)) continue;
    const what = `${path} is kept, because an fsync of container ${id} has failed`;
    const next = 'Repeat the repair when `status` shows no corrupt replica';
    throw new StoreError('PreconditionFailed', `${what}. ${next}`);
  }
}
