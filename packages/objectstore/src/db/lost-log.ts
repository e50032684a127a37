/**
 * A database without its Raft directory has lost it, and the member would forget its votes and the
 * entries that it has acknowledged. Only a first start and a restore make a database before that
 * directory is durable, and they leave a file that says so.
 */
import type { VirtualFileSystem } from 'kontiki';
import { StoreError } from '../model/errors.js';
import { createDirectory, type StoreFileSystem } from '../rpc/file-system.js';
import { RESTORE_ADVICE } from './records.js';

const AWAITS_LOG = 'awaits-log';

export function isLogAwaited(fs: VirtualFileSystem, directory: string): Promise<boolean> {
  return fs.exists(`${directory}/${AWAITS_LOG}`);
}

/** `directory` is that of the role, and `logs` are the places where its Raft directory may be. */
export async function refuseWithoutLog(
  fs: StoreFileSystem,
  directory: string,
  logs: readonly string[],
): Promise<void> {
  if (await isLogAwaited(fs, directory)) return;
  for (const log of logs) {
    if ((await fs.exists(`${log}/current`)) && (await fs.list(`${log}/current`)).length > 0) return;
  }
  if (!(await fs.exists(`${directory}/db`))) {
    await createDirectory(fs, directory);
    return await noteLogAwaited(fs, directory);
  }
  throw new StoreError(
    'Corrupt',
    `the Raft log ${logs.join(' or ')} is missing. Put it back if you can. ${RESTORE_ADVICE}`,
  );
}

export async function noteLogAwaited(fs: VirtualFileSystem, directory: string): Promise<void> {
  await (await fs.open(`${directory}/${AWAITS_LOG}`, 'w')).close();
  await fs.syncDirectory(directory);
}

/** The library leaves the name of a new log's first file unsynced until the member votes. */
export async function noteLogCreated(
  fs: VirtualFileSystem,
  directory: string,
  logs: readonly string[],
): Promise<void> {
  if (!(await isLogAwaited(fs, directory))) return;
  for (const log of logs) {
    if (await fs.exists(`${log}/current`)) await fs.syncDirectory(`${log}/current`);
  }
  await fs.unlink(`${directory}/${AWAITS_LOG}`);
  // If a power failure brought the file back, a log that is deleted later would not be missed.
  await fs.syncDirectory(directory);
}
