import type { FileLock, VirtualFile, VirtualFileSystem } from '../../runtime/vfs/types.js';

/** A read-only file that records writes instead of performing them. */
class DryRunFile implements VirtualFile {
  readonly #path: string;
  readonly #file: VirtualFile;
  readonly #changes: string[];

  constructor(path: string, file: VirtualFile, changes: string[]) {
    this.#path = path;
    this.#file = file;
    this.#changes = changes;
  }

  async writev(buffers: readonly Uint8Array[], position: number): Promise<void> {
    const count = buffers.reduce((sum, { length }) => sum + length, 0);
    this.#changes.push(`write ${count} bytes at ${position} of ${this.#path}`);
  }

  read(buffer: Uint8Array, position: number): Promise<number> {
    return this.#file.read(buffer, position);
  }

  async datasync(): Promise<void> {}

  async sync(): Promise<void> {}

  async truncate(sizeBytes: number): Promise<void> {
    this.#changes.push(`truncate ${this.#path} to ${sizeBytes} bytes`);
  }

  async allocate(_sizeBytes: number): Promise<void> {}

  size(): Promise<number> {
    return this.#file.size();
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

/**
 * Shows what repair code would do: reads pass through, and modifications are only recorded in
 * `changes`. Suitable only for code that does not read back its own changes.
 */
export class DryRunFileSystem implements VirtualFileSystem {
  readonly changes: string[] = [];
  readonly #fs: VirtualFileSystem;

  constructor(fs: VirtualFileSystem) {
    this.#fs = fs;
  }

  async open(path: string, _flags: string): Promise<VirtualFile> {
    return new DryRunFile(path, await this.#fs.open(path, 'r'), this.changes);
  }

  readFile(path: string): Promise<Uint8Array> {
    return this.#fs.readFile(path);
  }

  async rename(from: string, to: string): Promise<void> {
    this.changes.push(`rename ${from} to ${to}`);
  }

  async unlink(path: string): Promise<void> {
    this.changes.push(`delete ${path}`);
  }

  async mkdir(_path: string, _options: { readonly recursive: boolean }): Promise<void> {}

  async removeTree(path: string): Promise<void> {
    if (await this.#fs.exists(path)) this.changes.push(`delete ${path} recursively`);
  }

  list(path: string) {
    return this.#fs.list(path);
  }

  exists(path: string): Promise<boolean> {
    return this.#fs.exists(path);
  }

  stat(path: string) {
    return this.#fs.stat(path);
  }

  isWritable(path: string): Promise<boolean> {
    return this.#fs.isWritable(path);
  }

  async syncDirectory(_path: string): Promise<void> {}

  freeBytes(path: string, skipsReserved?: boolean): Promise<number> {
    return this.#fs.freeBytes(path, skipsReserved);
  }

  async tryLock(_path: string, _content: string): Promise<FileLock> {
    return { release: () => Promise.resolve() };
  }
}
