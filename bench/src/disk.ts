import { statfsSync } from 'node:fs';

/** The `statfs` types of tmpfs and ramfs. */
const IN_MEMORY = new Set([0x01021994, 0x858458f6]);

export function isInMemory(directory: string): boolean {
  return IN_MEMORY.has(statfsSync(directory).type);
}

/** Throws if a directory is in memory, where an fsync costs nothing. */
export function requireDisk(directory: string, option: string): void {
  if (!isInMemory(directory)) return;
  throw new Error(`${directory} is in memory: name a directory on a disk with ${option}`);
}

/** Throws unless a directory is in memory. */
export function requireTmpfs(directory: string, option: string): void {
  if (isInMemory(directory)) return;
  throw new Error(`${directory} is not in memory: name a directory on a tmpfs with ${option}`);
}
