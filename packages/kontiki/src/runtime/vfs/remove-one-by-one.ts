import { lstat, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { systemCodeOf } from './errors.js';

/**
 * Removes a tree with one file thread at a time. Node's `rm` begins with all entries of a folder at
 * once, so on a disk that hangs it would keep every thread of the pool.
 */
export async function removeOneByOne(path: string): Promise<void> {
  try {
    const names = (await lstat(path)).isDirectory() ? await readdir(path) : [];
    for (const name of names) await removeOneByOne(join(path, name));
  } catch (error) {
    if (systemCodeOf(error) !== 'ENOENT') throw error;
  }
  await rm(path, { recursive: true, force: true });
}
