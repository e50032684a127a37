/** Finds the unaccounted folders that have bytes of certain blocks, with or without a row. */
import { messageOf } from '../../model/errors.js';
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
