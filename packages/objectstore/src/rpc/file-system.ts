import { statfs } from 'node:fs/promises';
import { nodeFileSystem, type VirtualFileSystem } from 'kontiki';

export interface DiskSpace {
  readonly totalBytes: number;
  /** What this user may still write. */
  readonly availableBytes: number;
}

/** The library's file system, with what only the object store needs of one. */
export interface StoreFileSystem extends VirtualFileSystem {
  /** `mode` holds for each directory that is created. */
  mkdir(
    path: string,
    options: { readonly recursive: boolean; readonly mode?: number },
  ): Promise<void>;
  /** The space of the disk that holds `path`. */
  space(path: string): Promise<DiskSpace>;
}

async function space(path: string): Promise<DiskSpace> {
  const { blocks, bavail, bsize } = await statfs(path);
  return {
    totalBytes: Math.min(blocks * bsize, Number.MAX_SAFE_INTEGER),
    availableBytes: Math.min(bavail * bsize, Number.MAX_SAFE_INTEGER),
  };
}

/** The file system of this machine. */
export function machineFileSystem(): StoreFileSystem {
  return Object.assign(nodeFileSystem(), { space });
}
