/** A copy in a folder, such as a USB drive or a network share. */

import type { VirtualFileSystem } from 'kontiki';
import { dirname, join } from 'kontiki/internal';
import { codeOf, unlessMissing } from '../../common/files.js';
import { isStoreError, messageOf, withNextStep } from '../../model/errors.js';
import { FORMAT_FILES } from '../format/names.js';
import {
  type ByteRange,
  type ListedFile,
  MAX_FILE_BYTES,
  type PutOptions,
  SLICE_BYTES,
  type Target,
  unavailable,
} from './target.js';

/** A file has this suffix until it is whole. */
export const UNFINISHED = '.part';
const FILES_AT_ONCE = 256;

/**
 * Lets two operations run at a time. An operation on a share that hangs never returns its thread.
 * Without a limit, the retries would take all the threads on which the store reads its own drives.
 */
class Gate {
  #free = 2;
  readonly #waiting = new Set<() => void>();

  async pass<Result>(signal: AbortSignal, operation: () => Promise<Result>): Promise<Result> {
    signal.throwIfAborted();
    if (this.#free > 0) this.#free--;
    else await this.#wait(signal);
    try {
      return await operation();
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#free++;
      else next();
    }
  }

  #wait(signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const end = (): void => {
        this.#waiting.delete(end);
        signal.removeEventListener('abort', end);
        if (signal.aborted) reject(signal.reason);
        else resolve();
      };
      this.#waiting.add(end);
      signal.addEventListener('abort', end);
    });
  }
}

/** A gate outlasts its target, as a hung operation does. */
const gates = new WeakMap<VirtualFileSystem, Map<string, Gate>>();

export class FolderTarget implements Target {
  readonly #fs: VirtualFileSystem;
  readonly #root: string;
  readonly #gate: Gate;

  constructor(fs: VirtualFileSystem, root: string) {
    const known = gates.get(fs) ?? new Map<string, Gate>();
    this.#fs = fs;
    this.#root = root;
    this.#gate = known.get(root) ?? new Gate();
    gates.set(fs, known.set(root, this.#gate));
  }

  async put(name: string, bytes: Buffer, { signal, pace, lockUntilMs }: PutOptions): Promise<void> {
    if (lockUntilMs !== undefined) await this.extendLock();
    const fs = this.#fs;
    const path = join(this.#root, name);
    // A write that waited for the rate within the gate would let the calls behind it time out.
    for (let at = 0; at < bytes.length; at += SLICE_BYTES)
      await pace(Math.min(SLICE_BYTES, bytes.length - at));
    await this.#run(signal, async () => {
      // The root is never created, because it may be the mount point of a drive that is absent.
      if (/^(packs|rows|points)\//.test(name)) await this.#requireCopy();
      const folders = name.split('/').slice(0, -1);
      for (let depth = 1; depth <= folders.length; depth++) {
        const folder = join(this.#root, ...folders.slice(0, depth));
        await fs.mkdir(folder, { recursive: false }).catch((error) => {
          if (codeOf(error) !== 'EEXIST') throw error;
        });
        await fs.syncDirectory(dirname(folder));
      }
      const file = await fs.open(path + UNFINISHED, 'w');
      try {
        for (let at = 0; at < bytes.length; at += SLICE_BYTES) {
          await pace(0);
          await file.writev([bytes.subarray(at, at + SLICE_BYTES)], at);
        }
        await file.sync();
      } catch (error) {
        // Each further attempt would leave another file on a drive that is full.
        await Promise.allSettled([file.close()]);
        await unlessMissing(fs.unlink(path + UNFINISHED));
        throw error;
      }
      await file.close();
      await fs.rename(path + UNFINISHED, path);
      await fs.syncDirectory(dirname(path));
    });
  }

  get(name: string, signal: AbortSignal, range?: ByteRange): Promise<Buffer | undefined> {
    return this.#run(signal, async () => {
      const file = await unlessMissing(this.#fs.open(join(this.#root, name), 'r'));
      if (file === undefined) return undefined;
      try {
        const { start = 0, end = MAX_FILE_BYTES } = range ?? {};
        const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(end, await file.size()) - start));
        let length = 0;
        for (let count = 1; count > 0 && length < bytes.length; length += count) {
          count = await file.read(bytes.subarray(length), start + length);
        }
        return bytes.subarray(0, length);
      } finally {
        await file.close();
      }
    });
  }

  async *list(folder: string, signal: AbortSignal, after = ''): AsyncIterable<ListedFile[]> {
    const path = join(this.#root, folder);
    const entries = await this.#run(signal, () => unlessMissing(this.#fs.list(path)));
    const names = (entries ?? [])
      .filter(({ name, isDirectory }) => !isDirectory && folder + name > after)
      .map(({ name }) => folder + name);
    for (let at = 0; at < names.length; at += FILES_AT_ONCE) {
      yield await this.#run(signal, () => this.#describe(names.slice(at, at + FILES_AT_ONCE)));
    }
    for (const { name, isDirectory } of entries ?? []) {
      if (!isDirectory || name === 'lost+found') continue;
      yield* this.list(`${folder}${name}/`, signal, after);
    }
  }

  delete(name: string, signal: AbortSignal): Promise<boolean> {
    const path = join(this.#root, name);
    return this.#run(signal, async () => {
      await unlessMissing(this.#fs.unlink(path));
      // Nothing is written any more into a folder whose packs or rows expire.
      const left =
        /^(packs|rows)\//.test(name) && (await unlessMissing(this.#fs.list(dirname(path))));
      if (left && left.length === 0) await this.#fs.removeTree(dirname(path));
      return true;
    });
  }

  async extendLock(): Promise<void> {
    const next = 'Leave out --lock, or use a bucket with object lock';
    throw withNextStep('NotSupported', 'a folder cannot lock its files', next);
  }

  /** A drive may be unmounted in the middle of a round, which leaves an empty folder. */
  async #requireCopy(): Promise<void> {
    for (const name of FORMAT_FILES)
      if (await unlessMissing(this.#fs.stat(join(this.#root, name)))) return;
    const next = 'Check that its drive or share is mounted';
    throw unavailable(`there is no copy at ${this.#root} any more`, next);
  }

  async #describe(names: readonly string[]): Promise<ListedFile[]> {
    const files: ListedFile[] = [];
    for (const name of names) {
      const stats = await unlessMissing(this.#fs.stat(join(this.#root, name)));
      if (stats !== undefined) files.push({ name, size: stats.sizeBytes });
    }
    return files;
  }

  async #run<Result>(signal: AbortSignal, operation: () => Promise<Result>): Promise<Result> {
    try {
      return await this.#gate.pass(signal, operation);
    } catch (cause) {
      if (signal.aborted || isStoreError(cause)) throw cause;
      const problem = `the folder ${this.#root} cannot be used: ${messageOf(cause)}`;
      const next =
        "Check that it exists, is mounted, has free space, and is open to the node's user";
      throw unavailable(problem, next, cause);
    }
  }
}
