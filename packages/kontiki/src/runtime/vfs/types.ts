/**
 * The file system interface that storage uses. Production uses Node's; the simulator's loses
 * unsynced data. All errors are like NodeJS.ErrnoException (`code` ENOENT, ENOSPC, EIO ...). Paths
 * are absolute.
 */
export interface VirtualFile {
  /** Writes all buffers at `position`, in order, completely (repeats short writes). */
  writev(buffers: readonly Uint8Array[], position: number): Promise<void>;
  /**
   * Reads up to `buffer.length` bytes at `position`; returns the count, 0 at the end of the file.
   */
  read(buffer: Uint8Array, position: number): Promise<number>;
  datasync(): Promise<void>;
  /**
   * `writev` plus `datasync` of the written data in one step, where the system can do that faster.
   * Earlier `writev` data still needs `datasync`.
   */
  writeThrough?(buffers: readonly Uint8Array[], position: number): Promise<void>;
  /**
   * `writev` for bulk data that is not read again soon. It saves the copy into the page cache where
   * the system and the buffers allow: on Linux, for the large packets of data streams, and for a
   * write of 512 KiB or more in whole pages. The data still needs `datasync`.
   */
  writeUncached?(buffers: readonly Uint8Array[], position: number): Promise<void>;
  sync(): Promise<void>;
  truncate(sizeBytes: number): Promise<void>;
  /**
   * Extends the file with zeros from its end to `sizeBytes` (blocks allocated where the system
   * can).
   */
  allocate(sizeBytes: number): Promise<void>;
  size(): Promise<number>;
  close(): Promise<void>;
}

/** An exclusive lock on a file, held against other processes, including Ratis. */
export interface FileLock {
  release(): Promise<void>;
}

export interface DirectoryEntry {
  readonly name: string;
  readonly isDirectory: boolean;
}

export interface VirtualFileSystem {
  /** `flags` are Node's: 'r', 'r+', 'w', 'wx', 'a+' ... */
  open(path: string, flags: string): Promise<VirtualFile>;
  readFile(path: string): Promise<Uint8Array>;
  rename(from: string, to: string): Promise<void>;
  unlink(path: string): Promise<void>;
  mkdir(path: string, options: { readonly recursive: boolean }): Promise<void>;
  removeTree(path: string): Promise<void>;
  list(path: string): Promise<DirectoryEntry[]>;
  exists(path: string): Promise<boolean>;
  stat(path: string): Promise<{ readonly sizeBytes: number; readonly isDirectory: boolean }>;
  isWritable(path: string): Promise<boolean>;
  /** Makes creations, renames and removals in the directory durable. */
  syncDirectory(path: string): Promise<void>;
  /** Free bytes. Blocks that are reserved for root are among them, except with `skipsReserved`. */
  freeBytes(path: string, skipsReserved?: boolean): Promise<number>;
  /**
   * Takes the lock and writes `content` at the start of the file; returns undefined if the lock is
   * already held.
   */
  tryLock(path: string, content: string): Promise<FileLock | undefined>;
}
