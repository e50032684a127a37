import { link } from 'node:fs/promises';
import type { VirtualFileSystem } from 'kontiki';
import { dirname, nonBlockingFileSystem, readDiskSpace } from 'kontiki/internal';
import type { FileThreads } from '../common/file-threads.js';
import { codeOf } from '../common/files.js';
import { type Device, deviceOf } from './devices.js';
import { pinFolder } from './pinned-folder.js';

export interface DiskSpace {
  readonly totalBytes: number;
  /** What this user may still write. */
  readonly availableBytes: number;
  readonly inodes?: { readonly total: number; readonly free: number };
}

/** The library's file system, with what only the object store needs of one. */
export interface StoreFileSystem extends VirtualFileSystem {
  /** Limits the queues of a node's drives, if the operations run on Node's file threads. */
  readonly fileThreads?: FileThreads;
  /** `mode` holds for each directory that is created. */
  mkdir(
    path: string,
    options: { readonly recursive: boolean; readonly mode?: number },
  ): Promise<void>;
  /** The space of the disk that holds `path`. */
  space(path: string): Promise<DiskSpace>;
  deviceOf(path: string): Promise<Device>;
  /** Gives a file a second name, which must be new. */
  link(from: string, to: string): Promise<void>;
  /** Opens the folder that is at `path` now. */
  pin(path: string): Promise<PinnedFolder>;
}

/** A folder that stays the same when a drive is mounted or unmounted at its path, or above it. */
export interface PinnedFolder {
  /** Tells it from all other folders until it is released. */
  readonly id: string;
  /** Takes the usual paths. Those within the folder's path lead into this folder. */
  readonly fs: StoreFileSystem;
  /** Leads native code to the folder, and must not be used after `release`. */
  readonly nativePath: string;
  /** Whether its path still leads to it. */
  isAtPath(): Promise<boolean>;
  release(): Promise<void>;
}

/** The file system of this machine. */
export function machineFileSystem(): StoreFileSystem {
  const pin = (path: string): Promise<PinnedFolder> => pinFolder(fs, path);
  const fs = Object.assign(nonBlockingFileSystem(), { space: readDiskSpace, deviceOf, pin, link });
  return fs;
}

/** Durably, with its parents, by default for this user only: it may hold secrets. */
export async function createDirectory(
  fs: StoreFileSystem,
  path: string,
  mode = 0o700,
): Promise<void> {
  const missing: string[] = [];
  for (let next = path; !(await fs.exists(next)) && next !== dirname(next); next = dirname(next)) {
    missing.push(next);
  }
  await fs.mkdir(path, { recursive: true, mode });
  for (const made of missing) await fs.syncDirectory(dirname(made));
}

const NO_LINKS: readonly unknown[] = [
  'EXDEV',
  'EPERM',
  'EACCES',
  'ENOTSUP',
  'ENOSYS',
  'EMLINK',
  'EINVAL',
];

/** False if the two paths cannot share a file. */
export function tryLink(
  fs: Pick<StoreFileSystem, 'link'>,
  from: string,
  to: string,
): Promise<boolean> {
  return fs.link(from, to).then(
    () => true,
    (error) => {
      if (!NO_LINKS.includes(codeOf(error))) throw error;
      return false;
    },
  );
}
