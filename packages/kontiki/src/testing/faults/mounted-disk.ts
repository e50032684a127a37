import type {
  DirectoryEntry,
  FileLock,
  VirtualFile,
  VirtualFileSystem,
} from '../../runtime/index.js';
import type { Disk } from './disk.js';
import { type DiskOperation, type DiskUse, systemError } from './disk-rules.js';

/** A server's disk during one run, from start to stop. */
export class MountedDisk implements VirtualFileSystem {
  readonly #disk: Disk;
  readonly #inner: VirtualFileSystem;
  #isGone = false;

  constructor(disk: Disk, inner: VirtualFileSystem) {
    this.#disk = disk;
    this.#inner = inner;
  }

  /**
   * Simulates the death of the process: all pending and future operations fail with EIO. Files can
   * still be closed and locks released.
   */
  abandon(): void {
    this.#isGone = true;
    this.#disk.wake();
  }

  async #do<T>(use: DiskUse, action: () => Promise<T>): Promise<T> {
    const check = (): void => {
      if (this.#isGone) throw systemError('EIO', use);
    };
    const waiting = this.#disk.pass(use, check);
    if (waiting !== undefined) await waiting;
    return action();
  }

  #change<T>(operation: DiskOperation, path: string, action: () => Promise<T>): Promise<T> {
    return this.#do({ operation, path, isChange: true, sizeBytes: 0 }, action);
  }

  #look<T>(operation: DiskOperation, path: string, action: () => Promise<T>): Promise<T> {
    return this.#do({ operation, path, isChange: false, sizeBytes: 0 }, action);
  }

  #sync(operation: DiskOperation, path: string, action: () => Promise<void>): Promise<void> {
    return this.#change(operation, path, async () => {
      if (this.#disk.syncs) await action();
    });
  }

  async open(path: string, flags: string): Promise<VirtualFile> {
    const use: DiskUse = { operation: 'open', path, isChange: flags !== 'r', sizeBytes: 0 };
    const file = await this.#do(use, () => this.#inner.open(path, flags));
    return {
      writev: (buffers, position) => {
        const sizeBytes = buffers.reduce((sum, { length }) => sum + length, 0);
        const write: DiskUse = { operation: 'write', path, isChange: true, sizeBytes };
        return this.#do(write, () => this.#write(file, buffers, position, write));
      },
      allocate: (sizeBytes) => {
        const allocate: DiskUse = { operation: 'allocate', path, isChange: true, sizeBytes };
        return this.#do(allocate, () => this.#allocate(file, allocate));
      },
      read: (buffer, position) => this.#look('read', path, () => file.read(buffer, position)),
      datasync: () => this.#sync('sync', path, () => file.datasync()),
      sync: () => this.#sync('sync', path, () => file.sync()),
      truncate: (sizeBytes) => this.#change('truncate', path, () => file.truncate(sizeBytes)),
      size: () => this.#look('stat', path, () => file.size()),
      close: () => file.close(),
    };
  }

  async #write(
    file: VirtualFile,
    buffers: readonly Uint8Array[],
    position: number,
    use: DiskUse,
  ): Promise<void> {
    const room = this.#disk.takeRoom(use.sizeBytes);
    if (room === use.sizeBytes) return file.writev(buffers, position);
    const fitting = new Uint8Array(Buffer.concat(buffers)).subarray(0, room);
    if (room > 0) await file.writev([fitting], position);
    throw systemError('ENOSPC', use);
  }

  async #allocate(file: VirtualFile, use: DiskUse): Promise<void> {
    const moreBytes = Math.max(0, use.sizeBytes - (await file.size()));
    // An allocation that does not fit reserves no space.
    if (moreBytes > (this.#disk.leftBytes ?? moreBytes)) throw systemError('ENOSPC', use);
    this.#disk.takeRoom(moreBytes);
    return file.allocate(use.sizeBytes);
  }

  readFile(path: string): Promise<Uint8Array> {
    return this.#look('read', path, () => this.#inner.readFile(path));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#change('rename', from, () => this.#inner.rename(from, to));
  }

  unlink(path: string): Promise<void> {
    return this.#change('unlink', path, () => this.#inner.unlink(path));
  }

  mkdir(path: string, options: { readonly recursive: boolean }): Promise<void> {
    return this.#change('mkdir', path, () => this.#inner.mkdir(path, options));
  }

  removeTree(path: string): Promise<void> {
    return this.#change('removeTree', path, () => this.#inner.removeTree(path));
  }

  syncDirectory(path: string): Promise<void> {
    return this.#sync('syncDirectory', path, () => this.#inner.syncDirectory(path));
  }

  list(path: string): Promise<DirectoryEntry[]> {
    return this.#look('list', path, () => this.#inner.list(path));
  }

  exists(path: string): Promise<boolean> {
    return this.#look('stat', path, () => this.#inner.exists(path));
  }

  stat(path: string): Promise<{ readonly sizeBytes: number; readonly isDirectory: boolean }> {
    return this.#look('stat', path, () => this.#inner.stat(path));
  }

  isWritable(path: string): Promise<boolean> {
    return this.#look('stat', path, () => this.#inner.isWritable(path));
  }

  freeBytes(path: string, skipsReserved?: boolean): Promise<number> {
    const left = this.#disk.leftBytes;
    return this.#look('freeBytes', path, () =>
      left === undefined ? this.#inner.freeBytes(path, skipsReserved) : Promise.resolve(left),
    );
  }

  tryLock(path: string, content: string): Promise<FileLock | undefined> {
    return this.#look('lock', path, () => this.#inner.tryLock(path, content));
  }
}
