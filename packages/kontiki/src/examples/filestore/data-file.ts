import { toError } from '../../common/errors.js';
import { systemCodeOf } from '../../runtime/vfs/errors.js';
import type { VirtualFile, VirtualFileSystem } from '../../runtime/vfs/types.js';
import { StorageCorruptedError } from '../../storage/errors.js';
import { SideFiles } from './side-files.js';

interface QueuedWrite {
  readonly position: number;
  readonly data: Uint8Array;
}

/** Closes the least recently used files, so that at most `limit` are open. */
export class OpenFiles {
  readonly #limit: number;
  readonly #files = new Set<DataFile>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  used(file: DataFile): void {
    this.#files.delete(file);
    this.#files.add(file);
    if (this.#files.size <= this.#limit) return;
    for (const oldest of this.#files) {
      this.#files.delete(oldest);
      oldest.release().catch(() => undefined);
      return;
    }
  }

  closed(file: DataFile): void {
    this.#files.delete(file);
  }
}

/**
 * The on-disk data of one version of a file. Operations run one at a time; adjacent writes that are
 * queued together share one system call. After a failed write, every `sync` fails.
 */
export class DataFile {
  readonly path: string;
  readonly #side: SideFiles;
  readonly #fs: VirtualFileSystem;
  readonly #open: OpenFiles;
  #handle: VirtualFile | undefined;
  /** Whether the next open creates or empties the file. */
  #fresh: boolean;
  #tail: Promise<void>;
  #queued: QueuedWrite[] = [];
  #batch: Promise<void> | undefined;
  #dirty = false;
  #failure: Error | undefined;

  /**
   * With `fresh`, the first use creates or empties the file. Nothing runs until `after` settles.
   */
  constructor(
    fs: VirtualFileSystem,
    open: OpenFiles,
    path: string,
    fresh: boolean,
    after: Promise<void> = Promise.resolve(),
  ) {
    this.#fs = fs;
    this.#open = open;
    this.path = path;
    this.#side = new SideFiles(fs, path);
    this.#fresh = fresh;
    this.#tail = after.catch(() => undefined);
  }

  /**
   * Writes `data`, which must not change until this resolves. Not durable before the next `sync`.
   */
  write(position: number, data: Uint8Array): Promise<void> {
    this.#queued.push({ position, data });
    this.#batch ??= this.#chain(() => {
      const writes = this.#queued;
      this.#queued = [];
      this.#batch = undefined;
      return this.#writeAll(writes);
    });
    return this.#batch;
  }

  /**
   * Writes the data of a log entry without overwriting existing bytes, which may belong to entries
   * that are not applied yet. Overlapping data is kept in a side file until `settle`.
   */
  writeBeside(index: number, position: number, data: Uint8Array): Promise<void> {
    return this.#chain(async () => {
      try {
        const handle = await this.#use();
        if (position < (await handle.size())) {
          await this.#side.write(index, data);
          return;
        }
        await this.#side.remove(index);
      } catch (error) {
        this.#failure ??= toError(error);
        throw error;
      }
      await this.#writeAll([{ position, data }]);
    });
  }

  /**
   * Moves the data of the applied entry at `index` into this file, and removes the side files up to
   * it. If `kept` is given, later side files that are not in it are removed too.
   */
  settle(index: number, position: number, kept?: ReadonlySet<number>): Promise<void> {
    return this.#chain(async () => {
      if (this.#side.has(index)) {
        await this.#writeAll([{ position, data: await this.#side.read(index) }]);
        await this.#syncNow();
      }
      for (const one of this.#side.indices) {
        const isOver = one <= index || kept?.has(one) === false;
        if (isOver) await this.#side.remove(one);
      }
    });
  }

  /** The data of the entry at `index`, if it is in a side file. */
  readBeside(index: number): Promise<Uint8Array | undefined> {
    return this.#chain(async () => {
      return this.#side.has(index) ? this.#side.read(index) : undefined;
    });
  }

  /** Removes the data of entries from `index` on; `starts` maps each to its file offset. */
  truncate(index: number, starts: ReadonlyMap<number, number>): Promise<void> {
    return this.#chain(async () => {
      const inPlace = [...starts].filter(([one]) => !this.#side.has(one));
      for (const one of this.#side.indices) if (one >= index) await this.#side.remove(one);
      if (inPlace.length > 0) await this.#cut(Math.min(...inPlace.map(([, start]) => start)));
    });
  }

  /** Registers a side file that was found at start-up. */
  foundBeside(index: number): void {
    this.#side.found(index);
  }

  /** Makes the file exist, empty if it is new. */
  create(): Promise<void> {
    return this.#chain(async () => {
      await this.#use();
    });
  }

  /** Makes everything that was written before durable. */
  sync(): Promise<void> {
    return this.#chain(() => this.#syncNow());
  }

  /**
   * Reads exactly `length` bytes. Rejects with StorageCorruptedError if the file is missing or too
   * short.
   */
  read(position: number, length: number): Promise<Uint8Array> {
    return this.#chain(async () => {
      const bytes = new Uint8Array(length);
      let count = 0;
      try {
        count = await (await this.#use()).read(bytes, position);
      } catch (error) {
        if (systemCodeOf(error) !== 'ENOENT') throw error;
        throw new StorageCorruptedError(this.path, undefined, 'it is missing', error);
      }
      if (count < length) {
        throw new StorageCorruptedError(this.path, position + count, 'it ends too early');
      }
      return bytes;
    });
  }

  /** Truncates the file to `sizeBytes`, if it is longer. */
  cut(sizeBytes: number): Promise<void> {
    return this.#chain(() => this.#cut(sizeBytes));
  }

  async #cut(sizeBytes: number): Promise<void> {
    const handle = await this.#use();
    if ((await handle.size()) <= sizeBytes) return;
    await handle.truncate(sizeBytes);
    this.#dirty = true;
  }

  /** Syncs and closes the file; it is opened again when needed. */
  release(): Promise<void> {
    return this.#chain(async () => {
      this.#open.closed(this);
      if (this.#handle === undefined) return;
      try {
        await this.#syncNow();
      } finally {
        await this.#close();
      }
    });
  }

  /** Closes and deletes the file; a missing file is not an error. */
  remove(): Promise<void> {
    return this.#chain(async () => {
      this.#open.closed(this);
      this.#dirty = false;
      // Nothing depends on the file's content any more.
      this.#failure = undefined;
      await this.#close();
      try {
        await this.#fs.unlink(this.path);
      } catch (error) {
        if (systemCodeOf(error) !== 'ENOENT') throw error;
      }
      for (const index of this.#side.indices) await this.#side.remove(index);
    });
  }

  #chain<T>(operation: () => Promise<T>): Promise<T> {
    const result = this.#tail.then(operation);
    const settled = () => undefined;
    this.#tail = result.then(settled, settled);
    return result;
  }

  async #use(): Promise<VirtualFile> {
    if (this.#handle === undefined) {
      this.#handle = await this.#fs.open(this.path, this.#fresh ? 'w+' : 'r+');
      this.#fresh = false;
    }
    this.#open.used(this);
    return this.#handle;
  }

  async #writeAll(writes: readonly QueuedWrite[]): Promise<void> {
    try {
      const handle = await this.#use();
      this.#dirty = true;
      for (let first = 0; first < writes.length; ) {
        const position = writes[first]?.position ?? 0;
        const buffers: Uint8Array[] = [];
        let end = position;
        for (; first < writes.length && writes[first]?.position === end; first++) {
          const data = writes[first]?.data ?? new Uint8Array(0);
          buffers.push(data);
          end += data.length;
        }
        await handle.writev(buffers, position);
      }
    } catch (error) {
      this.#failure ??= toError(error);
      throw error;
    }
  }

  async #syncNow(): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    if (!this.#dirty || this.#handle === undefined) return;
    try {
      await this.#handle.datasync();
      this.#dirty = false;
    } catch (error) {
      // After a failed fsync the kernel may have dropped the pages, so no later sync is trusted.
      this.#failure = toError(error);
      throw error;
    }
  }

  async #close(): Promise<void> {
    const handle = this.#handle;
    this.#handle = undefined;
    await handle?.close();
  }
}
