/**
 * The folder `set-aside` of a disk takes the orphans that lay in the folder of a container when
 * that was cleaned up, moved or deleted. Only `Orphans` calls this.
 */

import { makeDirectory, namesIn } from '../../common/files.js';
import { StoreError } from '../../model/errors.js';
import type { Disk } from '../disk/disk.js';
import type { Environment } from '../environment.js';
import type { Container } from '../storage/container.js';
import { OWN_FILE, SET_ASIDE } from '../storage/rows.js';

export const setAsideDirectoryOf = (disk: Disk): string => `${disk.path}/${SET_ASIDE}`;

/** Whether the store cannot have written a file of this name into a container's folder. */
export const isStray = (name: string): boolean =>
  !OWN_FILE.test(name) && !/^(\d+\.block\.new|manifest(\.new)?)$/.test(name);

/**
 * Whether a file of a container, which no row needs, may have bytes that no committed deletion has
 * named (spec: O-13). That is any file that the store did not write. Of its own files, it is those
 * that the folder had when its rows became incomplete.
 */
export async function mayBeOrphan(container: Container, name: string): Promise<boolean> {
  if (!OWN_FILE.test(name)) return isStray(name);
  const { preservedPacks } = container.row;
  const number = Number.parseInt(name, 10);
  if (preservedPacks === undefined) return false;
  return name.endsWith('.pack')
    ? number <= preservedPacks
    : (await container.load(number)) === undefined;
}

/** Moves a file of a container to `set-aside/CONTAINER/`, if it still exists. */
export async function setAside(
  { fs, files, logger }: Environment,
  { id, disk, directory }: Pick<Container, 'id' | 'disk' | 'directory'>,
  name: string,
): Promise<void> {
  const path = `${directory}/${name}`;
  // The caller would go on to remove or overwrite the file.
  if (disk === undefined) throw new StoreError('Unavailable', `the disk of ${path} has failed`);
  if (!(await fs.exists(path))) return;
  const folder = `${setAsideDirectoryOf(disk)}/${id}`;
  await makeDirectory(fs, setAsideDirectoryOf(disk));
  await makeDirectory(fs, folder);
  let target = `${folder}/${name}`;
  for (let n = 2; await fs.exists(target); n++) target = `${folder}/${name}.${n}`;
  await fs.rename(path, target);
  files.forget(path);
  await fs.syncDirectory(folder);
  logger.log('debug', `${path} has no row, and was moved to ${target}`);
}

/** Returns the files to the folders of their containers, except where the name is taken. */
export async function takeBack({ fs }: Environment, disk: Disk): Promise<void> {
  const root = setAsideDirectoryOf(disk);
  for (const id of (await namesIn(fs, root)).filter((name) => /^\d+$/.test(name))) {
    const directory = `${disk.containersDirectory}/${id}`;
    await makeDirectory(fs, directory);
    for (const { name } of await fs.list(`${root}/${id}`)) {
      if (!OWN_FILE.test(name) || (await fs.exists(`${directory}/${name}`))) continue;
      await fs.rename(`${root}/${id}/${name}`, `${directory}/${name}`);
    }
    await fs.syncDirectory(directory);
  }
}

/** Whether any file is set aside on a disk. */
export async function hasSetAside({ fs }: Environment, disk: Disk): Promise<boolean> {
  const root = setAsideDirectoryOf(disk);
  for (const name of await namesIn(fs, root)) {
    const path = `${root}/${name}`;
    if (!(await fs.stat(path)).isDirectory || (await fs.list(path)).length > 0) return true;
  }
  return false;
}
