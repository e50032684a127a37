import { statfs } from 'node:fs';
import { called } from './called.js';

/** The space of a file system, in bytes. */
export interface DiskSpace {
  readonly totalBytes: number;
  /** Includes the blocks that are reserved for root. */
  readonly freeBytes: number;
  /** What this user may still write. */
  readonly availableBytes: number;
  /** Absent where the file system has no fixed number of them. */
  readonly inodes?: { readonly total: number; readonly free: number };
}

/** The result of `statfs`. Only recent versions of Node report `frsize`. */
export interface FileSystemStats {
  readonly type: number;
  readonly bsize: number;
  readonly frsize?: number;
  readonly blocks: number;
  readonly bfree: number;
  readonly bavail: number;
  readonly files?: number;
  readonly ffree?: number;
}

const USUAL_BLOCK_BYTES = 4_096;
const DOUBTFUL_BLOCK_BYTES = 1_024 * 1_024;
/** The types of ext4, XFS, F2FS and tmpfs. Others, such as shared folders, make such counts up. */
const COUNTING_INODES = new Set([0xef53, 0x5846_5342, 0xf2f5_2010, 0x0102_1994]);
/** The types of NFS, ZFS, CephFS and GPFS, which do count in blocks that large. */
const WITH_LARGE_BLOCKS = new Set([0x6969, 0x2fc1_2fc1, 0x00c3_6400, 0x4750_4653]);

/**
 * Blocks are counted in `frsize`. `bsize` is the preferred size of a transfer, and mostly the same.
 * But virtiofs, which shares folders with virtual machines, prefers 1 MiB and counts in 4 KiB.
 * Where that cannot be told, too little space is the safer error.
 */
export function blockBytesOf({ type, bsize, frsize = 0 }: FileSystemStats): number {
  if (frsize > 0) return frsize;
  return bsize < DOUBTFUL_BLOCK_BYTES || WITH_LARGE_BLOCKS.has(type) ? bsize : USUAL_BLOCK_BYTES;
}

export function spaceOf(stats: FileSystemStats): DiskSpace {
  const bytesOf = (blocks: number) =>
    Math.min(blocks * blockBytesOf(stats), Number.MAX_SAFE_INTEGER);
  const { type, files: total = 0, ffree: free = 0 } = stats;
  return {
    ...(total > 0 && COUNTING_INODES.has(type) && { inodes: { total, free } }),
    totalBytes: bytesOf(stats.blocks),
    freeBytes: bytesOf(stats.bfree),
    availableBytes: bytesOf(stats.bavail),
  };
}

/** The space of the file system that holds `path`. */
export async function readDiskSpace(path: string): Promise<DiskSpace> {
  return spaceOf(await called<FileSystemStats>((done) => statfs(path, done)));
}
