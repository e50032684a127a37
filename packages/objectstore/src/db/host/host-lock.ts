/** A host may outlive its node, with a write that its drive has yet to make (spec: O-132a). */
import type { FileLock, Runtime, VirtualFileSystem } from 'kontiki';
import { backoffMs, sleep } from '../../common/time.js';

interface Folder {
  readonly fs: VirtualFileSystem;
  readonly path: string;
}

const lockIn = (path: string): string => `${path}/host.lock`;

/** A host has this lock from before its first change until its end. */
export async function takeHostLock(
  runtime: Runtime,
  { fs, path }: Folder,
  timeoutMs: number,
): Promise<FileLock> {
  for (let attempt = 0, waitedMs = 0; waitedMs < timeoutMs; waitedMs += backoffMs(attempt++)) {
    const lock = await fs.tryLock(lockIn(path), '');
    if (lock !== undefined) return lock;
    await sleep(runtime, backoffMs(attempt));
  }
  throw new Error(`an earlier process of its databases has not ended, and locks ${lockIn(path)}`);
}

export async function untilNoHost(
  runtime: Runtime,
  folder: Folder,
  timeoutMs: number,
): Promise<void> {
  if (!(await folder.fs.exists(lockIn(folder.path)))) return;
  await (await takeHostLock(runtime, folder, timeoutMs)).release();
}
