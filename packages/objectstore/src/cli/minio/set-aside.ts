/**
 * Gives the store's folder another name on each drive. The drives that have the file of a finished
 * import go last, so after a crash the next start still finds an outdated import, and goes on.
 */
import { rename } from 'node:fs/promises';
import { badArgument } from 'kontiki/cli';
import { join } from 'kontiki/internal';
import { statsOf } from '../../minio/drives/files.js';
import { STORE_FOLDER } from '../../model/minio-volume.js';
import { machinePlatform } from '../../node/platform.js';
import type { FolderLook } from '../../node/startup/folder-looks.js';
import { syncFolder } from './finished-file.js';

/** Of a node's directory, and of the metadata on one of its disks. */
const LOCK_FILES = ['in_use.lock', 'metadata/in_use.lock'];

export async function isPartlyAside(looks: readonly FolderLook[], name: string): Promise<boolean> {
  const bare = looks.filter((one) => one.hasStoreFolder === false && one.minioDrive);
  return (await Promise.all(bare.map(({ path }) => statsOf(join(path, name))))).some(Boolean);
}

export async function setStoreAside(looks: readonly FolderLook[], name: string): Promise<void> {
  const silent = looks.find(({ realPath }) => realPath === undefined);
  if (silent !== undefined) {
    throw badArgument(`${silent.path} does not reply, so the store stays. Repair or replace it`);
  }
  const used = looks.filter(({ hasStoreFolder }) => hasStoreFolder);
  for (const { path } of used) await checkUnused(join(path, STORE_FOLDER));
  for (const { path } of used.sort((a, b) => (a.importedMs ?? 0) - (b.importedMs ?? 0))) {
    await rename(join(path, STORE_FOLDER), join(path, name));
    await syncFolder(path);
  }
}

async function checkUnused(folder: string): Promise<void> {
  for (const path of LOCK_FILES.map((name) => join(folder, name))) {
    if ((await statsOf(path)) === undefined) continue;
    const lock = await machinePlatform().fileSystem.tryLock(path, `${process.pid}`);
    if (lock === undefined) throw badArgument(`another node is using ${folder}. Stop it first`);
    await lock.release();
  }
}
