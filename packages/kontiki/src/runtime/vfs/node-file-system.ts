import {
  access,
  constants,
  type Dirent,
  mkdir,
  readdir,
  rename,
  type Stats,
  stat,
  unlink,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isPageAligned } from '../page-aligned.js';
import { AlignedCopies } from './aligned-copies.js';
import { called } from './called.js';
import { Descriptor } from './descriptor.js';
import { DirectorySyncs, syncNow } from './directory-syncs.js';
import { readDiskSpace } from './disk-space.js';
import { systemCodeOf } from './errors.js';
import { tryLockFile } from './fcntl-lock.js';
import { removeOneByOne } from './remove-one-by-one.js';
import { retryOnExhaustion, retryWhileInUse } from './retries.js';
import type { DirectoryEntry, FileLock, VirtualFile, VirtualFileSystem } from './types.js';

/**
 * Linux caches a large write in pages of its size, and each later write of a few bytes into such a
 * page, and its fsync, visit all of the page's blocks.
 */
const ZERO_BLOCK_BYTES = 64 << 10;
let zeroBlock: Uint8Array | undefined;
const copies = new AlignedCopies();

/**
 * Reopens the file for writes with O_DSYNC or O_DIRECT. Linux only: elsewhere such writes do not
 * flush the disk's cache, or do not exist. Returns undefined if the file cannot be reopened, for
 * example without /proc, or on a file system without direct I/O.
 */
async function reopen(file: Descriptor, flag: number): Promise<Descriptor | undefined> {
  if (process.platform !== 'linux') return undefined;
  try {
    return await Descriptor.openNow(
      `/proc/self/fd/${file.fd}`,
      constants.O_WRONLY | flag,
      file.mayHang,
    );
  } catch {
    return undefined;
  }
}

class NodeFile implements VirtualFile {
  readonly #file: Descriptor;
  #synced: Promise<Descriptor | undefined> | undefined;
  /** What `#synced` has resolved to. */
  #syncedNow: Descriptor | undefined;
  #direct: Promise<Descriptor | undefined> | undefined;
  #refusesDirect = false;

  constructor(file: Descriptor) {
    this.#file = file;
  }

  writev(buffers: readonly Uint8Array[], position: number): Promise<void> {
    return this.#file.write(buffers, position);
  }

  /** One thread pool task instead of two; each costs two context switches. */
  writeThrough(buffers: readonly Uint8Array[], position: number): Promise<void> {
    return this.#syncedNow?.write(buffers, position) ?? this.#reopenAndWrite(buffers, position);
  }

  async #reopenAndWrite(buffers: readonly Uint8Array[], position: number): Promise<void> {
    this.#synced ??= reopen(this.#file, constants.O_DSYNC);
    this.#syncedNow = await this.#synced;
    if (this.#syncedNow !== undefined) return this.#syncedNow.write(buffers, position);
    await this.#file.write(buffers, position);
    await this.#file.datasync();
  }

  /**
   * Leading buffers that are page-aligned bypass the page cache, and so does a copy of a large
   * write; the rest goes through it.
   */
  async writeUncached(buffers: readonly Uint8Array[], position: number): Promise<void> {
    let count = 0;
    let end = position;
    for (const buffer of buffers) {
      if (!isPageAligned(buffer, end)) break;
      count++;
      end += buffer.length;
    }
    if (count > 0 && (await this.#writeDirect(buffers.slice(0, count), position))) {
      return this.#file.write(buffers.slice(count), end);
    }
    const writeCopy = (copy: readonly Uint8Array[]) => this.#writeDirect(copy, position);
    if (!this.#refusesDirect && (await copies.write(buffers, position, writeCopy))) return;
    return this.#file.write(buffers, position);
  }

  read(buffer: Uint8Array, position: number): Promise<number> {
    return this.#file.read(buffer, position);
  }

  datasync(): Promise<void> {
    return this.#file.datasync();
  }

  sync(): Promise<void> {
    return this.#file.sync();
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#file.truncate(sizeBytes);
  }

  /**
   * Writes real zeros: a sparse file would need new blocks, and thus a journal commit, in every
   * later fsync.
   */
  async allocate(sizeBytes: number): Promise<void> {
    zeroBlock ??= new Uint8Array(ZERO_BLOCK_BYTES);
    for (let at = await this.size(); at < sizeBytes; ) {
      const block = zeroBlock.subarray(0, Math.min(ZERO_BLOCK_BYTES, sizeBytes - at));
      await this.writev([block], at);
      at += block.length;
    }
  }

  size(): Promise<number> {
    return this.#file.size();
  }

  async close(): Promise<void> {
    try {
      await Promise.all([this.#synced, this.#direct].map(async (one) => (await one)?.close()));
    } finally {
      await this.#file.close();
    }
  }

  /** False if direct I/O is not possible, for example on a disk with larger sectors. */
  async #writeDirect(buffers: readonly Uint8Array[], position: number): Promise<boolean> {
    if (this.#refusesDirect) return false;
    this.#direct ??= reopen(this.#file, constants.O_DIRECT);
    const direct = await this.#direct;
    this.#refusesDirect = direct === undefined;
    try {
      await direct?.write(buffers, position);
      return direct !== undefined;
    } catch (error) {
      if (systemCodeOf(error) !== 'EINVAL') throw error;
      this.#refusesDirect = true;
      return false;
    }
  }
}

/** The file system of the machine. */
class NodeFileSystem implements VirtualFileSystem {
  readonly #mayHang: boolean;
  readonly #directories: DirectorySyncs;

  constructor(mayHang: boolean) {
    this.#mayHang = mayHang;
    this.#directories = new DirectorySyncs((path) => syncNow(path, mayHang));
  }

  async open(path: string, flags: string): Promise<VirtualFile> {
    return new NodeFile(await Descriptor.open(path, flags, this.#mayHang));
  }

  async readFile(path: string): Promise<Uint8Array> {
    const file = await Descriptor.open(path, 'r', this.#mayHang);
    try {
      // A directory can have the size 0, and only a read fails for it.
      const bytes = new Uint8Array((await file.size()) || 1);
      return bytes.subarray(0, await file.read(bytes, 0));
    } finally {
      await file.close();
    }
  }

  rename(from: string, to: string): Promise<void> {
    return retryWhileInUse(() => called((done) => rename(from, to, done)));
  }

  unlink(path: string): Promise<void> {
    return called((done) => unlink(path, done));
  }

  async mkdir(path: string, options: { readonly recursive: boolean }): Promise<void> {
    await called<string>((done) => mkdir(path, options, done));
  }

  removeTree(path: string): Promise<void> {
    return this.#mayHang ? removeOneByOne(path) : rm(path, { recursive: true, force: true });
  }

  async list(path: string): Promise<DirectoryEntry[]> {
    const entries = await retryOnExhaustion(() =>
      called<Dirent[]>((done) => readdir(path, { withFileTypes: true }, done)),
    );
    const found: DirectoryEntry[] = [];
    for (const entry of entries) {
      const isDirectory = entry.isSymbolicLink()
        ? await this.#leadsToDirectory(join(path, entry.name))
        : entry.isDirectory();
      found.push({ name: entry.name, isDirectory });
    }
    return found;
  }

  /** False for a dangling link. */
  async #leadsToDirectory(path: string): Promise<boolean> {
    return (await this.exists(path)) && (await this.stat(path)).isDirectory;
  }

  async exists(path: string): Promise<boolean> {
    try {
      await this.stat(path);
      return true;
    } catch (error) {
      const code = systemCodeOf(error);
      if (code === 'ENOENT' || code === 'ENOTDIR') return false;
      throw error;
    }
  }

  async stat(path: string): Promise<{ sizeBytes: number; isDirectory: boolean }> {
    const stats = await called<Stats>((done) => stat(path, done));
    return { sizeBytes: stats.size, isDirectory: stats.isDirectory() };
  }

  async isWritable(path: string): Promise<boolean> {
    try {
      await called<void>((done) => access(path, constants.W_OK, done));
      return true;
    } catch {
      return false;
    }
  }

  async syncDirectory(path: string): Promise<void> {
    // Windows cannot fsync a directory; its file system journals renames itself.
    if (process.platform !== 'win32') await this.#directories.sync(path);
  }

  async freeBytes(path: string, skipsReserved = false): Promise<number> {
    const { freeBytes, availableBytes } = await readDiskSpace(path);
    return skipsReserved ? availableBytes : freeBytes;
  }

  tryLock(path: string, content: string): Promise<FileLock | undefined> {
    return tryLockFile(path, content);
  }
}

/** The machine's file system, through `node:fs`. */
export function nodeFileSystem(): VirtualFileSystem {
  return new NodeFileSystem(false);
}

/**
 * The same for a process that must outlast a disk which hangs. No call blocks its thread, or waits
 * in a queue with the calls of other disks. The caller must limit the calls on each disk.
 */
export function nonBlockingFileSystem(): VirtualFileSystem {
  return new NodeFileSystem(true);
}
