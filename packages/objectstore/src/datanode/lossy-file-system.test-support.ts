import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { VirtualFile } from 'kontiki';
import { dirname, resolve } from 'kontiki/internal';
import { machineFileSystem, type StoreFileSystem } from '../rpc/file-system.js';

interface Inode {
  path: string;
  durable: Buffer;
}

const readError = () => Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO' });

/**
 * The machine's file system, which also tracks what a power failure would leave: the names that a
 * directory's fsync covered, each with the content at its file's last fsync.
 */
export class LossyFileSystem {
  readonly fs: StoreFileSystem;
  /** Called before each write and fsync; it may throw or wait. */
  intercept: (operation: 'write' | 'sync', path: string) => Promise<void> | void = () => undefined;
  /** The offset of a byte that cannot be read, by the path of its file. It goes with that file. */
  readonly badSectors = new Map<string, number>();
  readonly #names = new Map<string, Inode>();
  readonly #durableNames = new Map<string, Inode>();

  constructor() {
    const real = machineFileSystem();
    const forget = (prefix: string): void => {
      this.badSectors.delete(prefix);
      for (const path of this.#names.keys()) {
        if (`${path}/`.startsWith(`${prefix}/`)) this.#names.delete(path);
      }
    };
    const tracked: Partial<StoreFileSystem> = {
      open: async (path, flags) => this.#track(await real.open(path, flags), path),
      readFile: async (path) => {
        if (this.badSectors.has(path)) throw readError();
        return await real.readFile(path);
      },
      // It tracks files by their paths.
      pin: async (path) => ({ ...(await real.pin(path)), fs: this.fs }),
      rename: async (from, to) => {
        await real.rename(from, to);
        this.badSectors.delete(to);
        for (const [path, inode] of [...this.#names]) {
          if (!`${path}/`.startsWith(`${from}/`)) continue;
          inode.path = to + path.slice(from.length);
          this.#names.delete(path);
          this.#names.set(inode.path, inode);
          // The names within a folder stay as durable as they were.
          if (path !== from && this.#durableNames.delete(path)) {
            this.#durableNames.set(inode.path, inode);
          }
        }
      },
      unlink: (path) => real.unlink(path).then(() => forget(path)),
      removeTree: (path) => real.removeTree(path).then(() => forget(path)),
      syncDirectory: async (given) => {
        const isInside = (path: string): boolean => dirname(path) === resolve(given);
        await this.intercept('sync', given);
        for (const path of this.#durableNames.keys()) {
          if (!path.startsWith(`${resolve(given)}/`)) continue;
          const [name] = path.slice(resolve(given).length + 1).split('/');
          const isRemoved = !existsSync(`${given}/${name}`);
          if (isInside(path) || isRemoved) this.#durableNames.delete(path);
        }
        for (const [path, inode] of this.#names) {
          if (isInside(path)) this.#durableNames.set(path, inode);
        }
      },
    };
    this.fs = new Proxy(real, {
      get: (target, name: keyof StoreFileSystem) => tracked[name] ?? target[name]?.bind(target),
    });
  }

  /** Returns a function that reduces the files below `roots` to what is durable now. */
  capture(roots: readonly string[]): () => void {
    const image = [...this.#durableNames].map(([path, { durable }]) => ({ path, durable }));
    return () => {
      for (const root of roots.filter(existsSync)) {
        for (const entry of readdirSync(root, { recursive: true, withFileTypes: true })) {
          if (entry.isFile()) rmSync(`${entry.parentPath}/${entry.name}`);
        }
      }
      this.#names.clear();
      this.#durableNames.clear();
      for (const { path, durable } of image) {
        mkdirSync(dirname(path), { recursive: true });
        writeFileSync(path, durable);
        const inode = { path, durable };
        this.#names.set(path, inode);
        this.#durableNames.set(path, inode);
      }
    };
  }

  #track(file: VirtualFile, path: string): VirtualFile {
    const inode = this.#names.get(path) ?? { path, durable: Buffer.alloc(0) };
    this.#names.set(path, inode);
    const sync = async (): Promise<void> => {
      await this.intercept('sync', path);
      // A test may have removed the file behind our back.
      if (this.#names.get(inode.path) !== inode || !existsSync(inode.path)) return;
      inode.durable = readFileSync(inode.path);
    };
    return {
      writev: async (buffers, position) => {
        await this.intercept('write', path);
        await file.writev(buffers, position);
      },
      read: async (buffer, position) => {
        const bad = this.badSectors.get(path) ?? -1;
        if (bad < position || bad >= position + buffer.length) return file.read(buffer, position);
        throw readError();
      },
      datasync: sync,
      sync,
      truncate: (sizeBytes) => file.truncate(sizeBytes),
      allocate: (sizeBytes) => file.allocate(sizeBytes),
      size: () => file.size(),
      close: () => file.close(),
    };
  }
}
