import { allocate } from '../../../proto/wire/writer.js';
import type {
  DirectoryEntry,
  FileLock,
  VirtualFile,
  VirtualFileSystem,
} from '../../../runtime/vfs/types.js';
import type { SimProcess } from '../time/sim-process.js';
import type { DiskUse, SimDisk } from './sim-disk.js';
import { SECTOR_BYTES, SimInode } from './sim-inode.js';
import { SimFolder } from './sim-tree.js';

const FREE_BYTES = 2 ** 40;

/**
 * A disk as one process sees it. Every operation takes time and has its effect on completion, so
 * the pending operations of a killed process never happen.
 */
export class SimFileSystem implements VirtualFileSystem {
  readonly #disk: SimDisk;
  readonly #process: SimProcess;

  constructor(disk: SimDisk, process: SimProcess) {
    this.#disk = disk;
    this.#process = process;
  }

  /** Runs an action after the disk's latency. */
  use<T>(use: DiskUse, action: () => T, onFault?: () => void): Promise<T> {
    const delayUs = this.#disk.drawUs(use);
    return new Promise((resolve, reject) => {
      this.#disk.loop.after(delayUs, 'disk', this.#process, () => {
        const code = this.#disk.faultOf(use);
        if (code !== undefined) {
          onFault?.();
          reject(failure(code, use));
          return;
        }
        try {
          resolve(action());
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  /** Marks this event as one step of a larger operation that the caller is still waiting for. */
  partDone(): void {
    this.#disk.loop.disregard();
  }

  /**
   * Draws how many bytes a failing write writes: whole sectors within the existing file, or any
   * amount beyond its end.
   */
  drawPart(position: number, sizeBytes: number, fileBytes: number): number {
    const { random } = this.#disk;
    const part = random.chance(50) ? 0 : random.below(sizeBytes + 1);
    const end = position + part;
    return end >= fileBytes ? part : Math.max(0, part - (end % SECTOR_BYTES));
  }

  open(path: string, flags: string): Promise<VirtualFile> {
    return this.#use(flags.startsWith('r') ? 'open' : 'create', path, () => {
      const { tree } = this.#disk;
      const found = tree.find(path);
      if (found !== undefined && flags.includes('x')) {
        throw failure('EEXIST', { operation: 'open', path });
      }
      if (found === undefined && !flags.startsWith('r')) tree.put(path, new SimInode());
      const inode = tree.file(path);
      if (flags.startsWith('w') && inode.sizeBytes > 0) inode.change(undefined, 0);
      const file = new SimFile(this, path, inode, () => this.#disk.open.delete(file));
      this.#disk.open.set(file, { path, process: this.#process });
      return file;
    });
  }

  readFile(path: string): Promise<Uint8Array> {
    return this.#use('open', path, () => this.#disk.tree.file(path).content.slice());
  }

  rename(from: string, to: string): Promise<void> {
    return this.#use('rename', from, () => this.#disk.tree.rename(from, to));
  }

  unlink(path: string): Promise<void> {
    return this.#use('unlink', path, () => {
      this.#disk.tree.file(path);
      this.#disk.tree.remove(path);
    });
  }

  mkdir(path: string, options: { readonly recursive: boolean }): Promise<void> {
    return this.#use('mkdir', path, () => this.#disk.tree.makeFolder(path, options.recursive));
  }

  /** Deletes file by file, so a process that dies midway leaves the rest. */
  async removeTree(path: string): Promise<void> {
    if (this.#disk.tree.find(path) instanceof SimFolder) {
      for (const { name } of await this.list(path)) {
        this.partDone();
        await this.removeTree(`${path}/${name}`);
      }
      this.partDone();
    }
    await this.#use('remove', path, () => {
      if (this.#disk.tree.find(path) !== undefined) this.#disk.tree.remove(path);
    });
  }

  list(path: string): Promise<DirectoryEntry[]> {
    return this.#use('list', path, () =>
      [...this.#disk.tree.folder(path).entries].map(([name, node]) => ({
        name,
        isDirectory: node instanceof SimFolder,
      })),
    );
  }

  exists(path: string): Promise<boolean> {
    return this.#use('stat', path, () => this.#disk.tree.find(path) !== undefined);
  }

  stat(path: string): Promise<{ sizeBytes: number; isDirectory: boolean }> {
    return this.#use('stat', path, () => {
      const node = this.#disk.tree.find(path);
      if (node instanceof SimFolder) return { sizeBytes: 0, isDirectory: true };
      return { sizeBytes: this.#disk.tree.file(path).sizeBytes, isDirectory: false };
    });
  }

  async isWritable(path: string): Promise<boolean> {
    try {
      return await this.exists(path);
    } catch {
      return false;
    }
  }

  syncDirectory(path: string): Promise<void> {
    return this.#use('syncDirectory', path, () =>
      this.#disk.tree.sync(this.#disk.tree.folder(path)),
    );
  }

  freeBytes(path: string): Promise<number> {
    return this.#use('freeBytes', path, () => {
      const write = { operation: 'write', path, sizeBytes: 1 };
      return this.#disk.faultOf(write) === 'ENOSPC' ? 0 : FREE_BYTES;
    });
  }

  async tryLock(path: string, content: string): Promise<FileLock | undefined> {
    const { locks } = this.#disk;
    const holder = locks.get(path);
    if (holder !== undefined && !holder.isEnded) return undefined;
    locks.set(path, this.#process);
    const release = async () => {
      if (locks.get(path) === this.#process) locks.delete(path);
    };
    try {
      const file = await this.open(path, 'a+');
      this.partDone();
      await file.writev([new TextEncoder().encode(content)], 0).finally(() => file.close());
    } catch (error) {
      await release();
      throw error;
    }
    return { release };
  }

  #use<T>(operation: string, path: string, action: () => T): Promise<T> {
    return this.use({ operation, path, sizeBytes: 0 }, action);
  }
}

/** An open file. */
class SimFile implements VirtualFile {
  readonly #fs: SimFileSystem;
  readonly #path: string;
  readonly #inode: SimInode;
  readonly #closed: () => void;

  constructor(fs: SimFileSystem, path: string, inode: SimInode, closed: () => void) {
    this.#fs = fs;
    this.#path = path;
    this.#inode = inode;
    this.#closed = closed;
  }

  writev(buffers: readonly Uint8Array[], position: number): Promise<void> {
    const sizeBytes = buffers.reduce((sum, buffer) => sum + buffer.length, 0);
    const use = { operation: 'write', path: this.#path, sizeBytes };
    return this.#fs.use(
      use,
      () => this.#inode.change(joined(buffers, sizeBytes), position),
      () => {
        const part = this.#fs.drawPart(position, sizeBytes, this.#inode.sizeBytes);
        const written = joined(buffers, sizeBytes).subarray(0, part);
        if (written.length > 0) this.#inode.change(written, position);
      },
    );
  }

  /** A power failure may occur between the write and the sync. */
  async writeThrough(buffers: readonly Uint8Array[], position: number): Promise<void> {
    await this.writev(buffers, position);
    this.#fs.partDone();
    const count = this.#inode.changeCount;
    await this.#fs.use(
      { operation: 'sync', path: this.#path, sizeBytes: 0 },
      () => this.#inode.syncLast(count),
      () => this.#inode.failSync(count),
    );
  }

  read(buffer: Uint8Array, position: number): Promise<number> {
    return this.#use('read', () => {
      const part = this.#inode.content.subarray(position, position + buffer.length);
      buffer.set(part);
      return part.length;
    });
  }

  datasync(): Promise<void> {
    return this.sync();
  }

  /** Covers only writes that completed before the sync began. */
  sync(): Promise<void> {
    const count = this.#inode.changeCount;
    const use = { operation: 'sync', path: this.#path, sizeBytes: 0 };
    return this.#fs.use(
      use,
      () => this.#inode.sync(count),
      () => this.#inode.failSync(count),
    );
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#use('truncate', () => this.#inode.change(undefined, sizeBytes));
  }

  allocate(sizeBytes: number): Promise<void> {
    const use = { operation: 'allocate', path: this.#path, sizeBytes };
    return this.#fs.use(use, () => {
      if (sizeBytes > this.#inode.sizeBytes) this.#inode.change(undefined, sizeBytes);
    });
  }

  size(): Promise<number> {
    return this.#use('stat', () => this.#inode.sizeBytes);
  }

  /** Closing a file makes nothing durable. */
  async close(): Promise<void> {
    this.#closed();
  }

  #use<T>(operation: string, action: () => T): Promise<T> {
    return this.#fs.use({ operation, path: this.#path, sizeBytes: 0 }, action);
  }
}

function joined(buffers: readonly Uint8Array[], sizeBytes: number): Uint8Array {
  const bytes = allocate(sizeBytes);
  let at = 0;
  for (const buffer of buffers) {
    bytes.set(buffer, at);
    at += buffer.length;
  }
  return bytes;
}

function failure(code: string, { operation, path }: Pick<DiskUse, 'operation' | 'path'>): Error {
  return Object.assign(new Error(`${code}: ${operation} '${path}' (simulated)`), { code, path });
}
