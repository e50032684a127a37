/**
 * The folder `set-aside` of a disk takes the files that a container no longer accounts for, if the
 * block index may be wrong about them. Only an operator deletes from it.
 */

import { codeOf, type Environment, makeDirectory } from '../environment.js';
import type { Container } from '../storage/container.js';
import { MANIFEST } from '../storage/rows.js';
import type { Disk } from './disk.js';

export const setAsideDirectoryOf = (disk: Disk): string => `${disk.path}/set-aside`;

export const OWN_FILE = /^\d+\.(block|pack)$/;

/** Whether a file of a container may hold bytes that no committed deletion has named. */
export function isDoubtful(container: Container, name: string): boolean {
  if (name === MANIFEST || name === `${MANIFEST}.new`) return false;
  if (!OWN_FILE.test(name)) return !/^\d+\.block\.new$/.test(name);
  const { preservedPacks } = container.row;
  const number = Number.parseInt(name, 10);
  if (preservedPacks === undefined) return false;
  return name.endsWith('.pack') ? number <= preservedPacks : container.find(number) === undefined;
}

/** Moves a file of a container to `set-aside/CONTAINER/`, if it still exists. */
export async function setAside(
  { fs, files, logger }: Environment,
  { id, disk, directory }: Pick<Container, 'id' | 'disk' | 'directory'>,
  name: string,
): Promise<void> {
  const path = `${directory}/${name}`;
  if (disk === undefined || !(await fs.exists(path))) return;
  const folder = `${setAsideDirectoryOf(disk)}/${id}`;
  await makeDirectory(fs, setAsideDirectoryOf(disk));
  await makeDirectory(fs, folder);
  let target = `${folder}/${name}`;
  for (let n = 2; await fs.exists(target); n++) target = `${folder}/${name}.${n}`;
  await fs.rename(path, target);
  files.forget(path);
  await fs.syncDirectory(folder);
  logger.log('debug', `${path} is not accounted for, and was moved to ${target}`);
}

/** Returns the files to their containers: the index that knows them may be back. */
export async function takeBack({ fs }: Environment, disk: Disk): Promise<void> {
  const root = setAsideDirectoryOf(disk);
  const folders = await fs.list(root).catch((error) => {
    if (codeOf(error) !== 'ENOENT') throw error;
    return [];
  });
  for (const { name: id } of folders.filter(({ name }) => /^\d+$/.test(name))) {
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
  if (!(await fs.exists(root))) return false;
  for (const { name } of await fs.list(root)) {
    const path = `${root}/${name}`;
    if (!(await fs.stat(path)).isDirectory || (await fs.list(path)).length > 0) return true;
  }
  return false;
}
