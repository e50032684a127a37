import type { Logger, VirtualFile, VirtualFileSystem } from 'kontiki';
import { codeOf, unlessMissing } from '../common/files.js';
import { messageOf } from '../model/errors.js';
import { isReadOnly } from './errors.js';

/**
 * Whether a file must exist, is created if it does not, or must not exist. `read` opens an existing
 * one for reading alone, and so suits only an `OpenFiles` through which nothing is written.
 */
export type OpenMode = 'existing' | 'create' | 'new' | 'read';

interface Entry {
  readonly file: Promise<VirtualFile>;
  /** The result of `file`, once a user has it. */
  opened: VirtualFile | undefined;
  users: number;
  isForgotten: boolean;
}

/** Keeps the most recently used files open, for reading and writing. */
export class OpenFiles {
  readonly #fs: VirtualFileSystem;
  readonly #limit: number;
  readonly #logger: Logger;
  /** Least recently used first. */
  readonly #entries = new Map<string, Entry>();
  /** The path that was last added to `#entries`, and so need not move to their end. */
  #lastPath: string | undefined;
  /** These paths are being replaced, so their files stay open only while they are in use. */
  readonly #replacing = new Set<string>();
  readonly #closing = new Set<Promise<void>>();

  constructor(fs: VirtualFileSystem, limit: number, logger: Logger) {
    this.#fs = fs;
    this.#limit = limit;
    this.#logger = logger;
  }

  /** The file stays open until `action` has settled. */
  async use<Result>(
    path: string,
    mode: OpenMode,
    action: (file: VirtualFile) => Promise<Result>,
  ): Promise<Result> {
    const known = mode === 'new' ? undefined : this.#entries.get(path);
    if (known === undefined) this.forget(path);
    else if (path !== this.#lastPath) this.#entries.delete(path);
    const entry = known ?? {
      file: this.#open(path, mode),
      opened: undefined,
      users: 0,
      isForgotten: false,
    };
    this.#entries.set(path, entry);
    this.#lastPath = path;
    entry.users++;
    if (this.#replacing.has(path)) this.forget(path);
    if (this.#entries.size > this.#limit) this.forget(this.#entries.keys().next().value as string);
    try {
      entry.opened ??= await entry.file;
    } catch (error) {
      if (this.#entries.get(path) === entry) this.#entries.delete(path);
      // The failed open was that of another caller, whose mode may differ.
      if (known !== undefined) return this.use(path, mode, action);
      throw error;
    }
    try {
      return await action(entry.opened);
    } finally {
      if (--entry.users === 0 && entry.isForgotten) this.#close(path, entry);
    }
  }

  /** Reads from a file. One that cannot be opened for writing is opened for this read alone. */
  read(path: string, buffer: Uint8Array, position: number): Promise<number> {
    return this.use(path, 'existing', (file) => file.read(buffer, position)).catch(
      async (error) => {
        if (!isReadOnly(error)) throw error;
        const file = await this.#fs.open(path, 'r');
        return await file.read(buffer, position).finally(() => file.close());
      },
    );
  }

  /** Removes a file that may not exist. */
  async remove(path: string): Promise<void> {
    await unlessMissing(this.#fs.unlink(path));
    this.forget(path);
  }

  /** Renames `from` to `path`. On Windows that waits until the former file is closed. */
  async replace(from: string, path: string): Promise<void> {
    this.#replacing.add(path);
    this.forget(path);
    try {
      await this.#fs.rename(from, path);
    } finally {
      this.#replacing.delete(path);
    }
  }

  /**
   * Writes bytes back to where they were read, unless the file was removed since. If an earlier
   * process has left them, their fsync may have failed, and Linux then skips them in each later
   * one.
   */
  async writeAgain(path: string, position: number, bytes: Uint8Array): Promise<void> {
    await unlessMissing(this.use(path, 'existing', (file) => file.writev([bytes], position)));
  }

  /** Closes a file once it is not in use. The next use opens it again. */
  forget(path: string): void {
    const entry = this.#entries.get(path);
    if (entry === undefined) return;
    this.#entries.delete(path);
    entry.isForgotten = true;
    if (entry.users === 0) this.#close(path, entry);
  }

  forgetDirectory(directory: string): void {
    const prefix = `${directory}/`;
    for (const path of this.#entries.keys()) if (path.startsWith(prefix)) this.forget(path);
  }

  async close(): Promise<void> {
    for (const path of this.#entries.keys()) this.forget(path);
    await Promise.all(this.#closing);
  }

  async #open(path: string, mode: OpenMode): Promise<VirtualFile> {
    if (mode === 'read') return this.#fs.open(path, 'r');
    if (mode === 'existing') return this.#fs.open(path, 'r+');
    try {
      return await this.#fs.open(path, 'wx+');
    } catch (error) {
      if (mode === 'new' || codeOf(error) !== 'EEXIST') throw error;
      return this.#fs.open(path, 'r+');
    }
  }

  #close(path: string, entry: Entry): void {
    const closing: Promise<void> = entry.file
      .then((file) => file.close())
      .catch((error) => this.#logger.log('warn', `cannot close ${path}: ${messageOf(error)}`))
      .then(() => void this.#closing.delete(closing));
    this.#closing.add(closing);
  }
}
