/**
 * Ties operations to a folder of this machine, whatever is mounted at its path later.
 *
 * Node has no `openat`. But Linux resolves `/proc/self/fd/N/name` from the directory that is open
 * as N, which has the same effect, and also serves LevelDB. Where that does not work, operations go
 * by path, and only `isAtPath` shows that the folder has changed.
 */
import { type BigIntStats, close, constants, fstat, open } from 'node:fs';
import { stat } from 'node:fs/promises';
import { promisify } from 'node:util';
import { dirname, isWithin, retryOnExhaustion } from 'kontiki/internal';
import { codeOf, unlessMissing } from '../common/files.js';
import type { PinnedFolder, StoreFileSystem } from './file-system.js';

const idOf = ({ dev, ino }: BigIntStats): string => `${dev}:${ino}`;
const idAt = (path: string): Promise<string> => stat(path, { bigint: true }).then(idOf);

/** `fs` is the machine's file system. `source` leads to the folder that callers know as `path`. */
export async function pinFolder(
  fs: StoreFileSystem,
  path: string,
  source = path,
): Promise<PinnedFolder> {
  const link = await FolderLink.open(path, source);
  const id = link?.id ?? (await idAt(source));
  return {
    id,
    nativePath: link?.nativePath ?? path,
    fs: link === undefined ? fs : linkedFileSystem(fs, link),
    isAtPath: async () => (await unlessMissing(idAt(path))) === id,
    release: async () => await link?.close(),
  };
}

let hasLinks: Promise<boolean> | undefined;

/** A sandbox may lack `/proc`, or forbid it. No drive takes part in this test. */
async function findLinks(): Promise<boolean> {
  if (process.platform !== 'linux') return false;
  const [found] = await Promise.allSettled([stat('/proc/self/fd/.')]);
  return found.status === 'fulfilled';
}

/** An open directory. It outlasts all operations, since its number will then name another file. */
class FolderLink {
  readonly id: string;
  readonly nativePath: string;
  readonly #path: string;
  readonly #fd: number;
  #running = 0;
  #onIdle: (() => void) | undefined;
  #closing: Promise<void> | undefined;

  private constructor(path: string, fd: number, id: string) {
    this.id = id;
    this.nativePath = `/proc/self/fd/${fd}`;
    this.#path = path;
    this.#fd = fd;
  }

  static async open(path: string, source: string): Promise<FolderLink | undefined> {
    hasLinks ??= findLinks();
    if (!(await hasLinks)) return undefined;
    const flags = constants.O_RDONLY | constants.O_DIRECTORY;
    const fd = await retryOnExhaustion(() => promisify(open)(source, flags));
    try {
      return new FolderLink(path, fd, idOf(await promisify(fstat)(fd, { bigint: true })));
    } catch (error) {
      await promisify(close)(fd);
      throw error;
    }
  }

  translate(path: string): string {
    return isWithin(path, this.#path) ? this.nativePath + path.slice(this.#path.length) : path;
  }

  /** The error of the operation names the paths that its caller knows. */
  async use<Result>(path: string, operation: (native: string) => Promise<Result>): Promise<Result> {
    if (this.#closing !== undefined) throw new Error(`${this.#path} was released`);
    this.#running++;
    try {
      return await operation(this.translate(path));
    } catch (error) {
      const fields = error as Record<string, unknown>;
      for (const name of ['message', 'stack', 'path', 'dest']) {
        const text = fields[name];
        if (typeof text === 'string') fields[name] = text.split(this.nativePath).join(this.#path);
      }
      throw error;
    } finally {
      if (--this.#running === 0) this.#onIdle?.();
    }
  }

  close(): Promise<void> {
    this.#closing ??= new Promise<void>((resolve) => {
      this.#onIdle = resolve;
      if (this.#running === 0) resolve();
    }).then(() => promisify(close)(this.#fd));
    return this.#closing;
  }
}

function linkedFileSystem(fs: StoreFileSystem, link: FolderLink): StoreFileSystem {
  // Node's own recursion never ends below a directory that was removed and is still open.
  const mkdir: StoreFileSystem['mkdir'] = async (path, options) => {
    if (!options.recursive) return await fs.mkdir(path, options);
    if (!(await fs.exists(dirname(path)))) await mkdir(dirname(path), options);
    await fs.mkdir(path, { ...options, recursive: false }).catch(async (error) => {
      if (codeOf(error) !== 'EEXIST' || !(await fs.stat(path)).isDirectory) throw error;
    });
  };
  return {
    open: (path, flags) => link.use(path, (native) => fs.open(native, flags)),
    readFile: (path) => link.use(path, (native) => fs.readFile(native)),
    rename: (from, to) => link.use(from, (native) => fs.rename(native, link.translate(to))),
    link: (from, to) => link.use(from, (native) => fs.link(native, link.translate(to))),
    unlink: (path) => link.use(path, (native) => fs.unlink(native)),
    mkdir: (path, options) => link.use(path, (native) => mkdir(native, options)),
    removeTree: (path) => link.use(path, (native) => fs.removeTree(native)),
    list: (path) => link.use(path, (native) => fs.list(native)),
    exists: (path) => link.use(path, (native) => fs.exists(native)),
    stat: (path) => link.use(path, (native) => fs.stat(native)),
    isWritable: (path) => link.use(path, (native) => fs.isWritable(native)),
    syncDirectory: (path) => link.use(path, (native) => fs.syncDirectory(native)),
    freeBytes: (path, skipsReserved) =>
      link.use(path, (native) => fs.freeBytes(native, skipsReserved)),
    space: (path) => link.use(path, (native) => fs.space(native)),
    // The table of mounts knows only paths.
    deviceOf: (path) => fs.deviceOf(path),
    tryLock: (path, content) => link.use(path, (native) => fs.tryLock(native, content)),
    pin: (path) => link.use(path, (native) => pinFolder(fs, path, native)),
  };
}
