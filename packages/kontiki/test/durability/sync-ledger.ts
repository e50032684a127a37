import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import type { TestContext } from 'node:test';

type Callback = (error: Error | null, value?: unknown) => void;
/** Called before a system call; what it returns is called when that has succeeded. */
type Observer = (...args: never[]) => ((value: never) => void) | undefined;

/** A change that a power failure could undo. */
interface Change {
  /** The file or directory whose fsync makes it durable. */
  readonly inode: number;
  readonly kind: 'write' | 'truncate' | 'create' | 'rename' | 'remove';
  readonly path: string;
}

const inodeAt = (path: string): number => fs.statSync(path).ino;

/**
 * Watches the calls of `node:fs` below a temporary folder, and knows which changes no fsync has
 * covered yet. All calls reach the real file system. An fsync covers what was complete when it
 * began, and counts once it has returned.
 */
export class SyncLedger {
  readonly folder = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'kontiki-fsync-')));
  /** Files that got a new name before their content was durable. */
  readonly renamedUnsynced: string[] = [];
  /** Writes through a descriptor that was opened with O_DSYNC. */
  syncedWrites = 0;
  readonly #unsynced = new Set<Change>();
  readonly #open = new Map<number, { readonly path: string; readonly isSynced: boolean }>();
  readonly #restore: (() => void)[] = [];

  /** Watches until the end of the test, and removes the folder then. */
  constructor(t: TestContext) {
    // Recursive removal keeps the functions that it finds at its first use; it is not watched.
    fs.rmSync(join(this.folder, 'nothing'), { recursive: true, force: true });
    this.#watchFiles();
    this.#watchNames();
    syncBuiltinESMExports();
    t.after(() => {
      for (const restore of this.#restore) restore();
      syncBuiltinESMExports();
      fs.rmSync(this.folder, { recursive: true, force: true });
    });
  }

  /** Such as `write current/raft-meta.tmp`, sorted, but for those that `harmless` matches. */
  unsynced(harmless?: RegExp): string[] {
    const all = [...this.#unsynced].map(({ kind, path }) => `${kind} ${this.#nameOf(path)}`);
    return [...new Set(all)].filter((text) => harmless?.test(text) !== true).sort();
  }

  /** Takes all that was done so far for durable. */
  forget(): void {
    this.#unsynced.clear();
  }

  #watchFiles(): void {
    this.#watch('open', (path: string, flags: string | number) => this.#opening(path, flags));
    for (const name of ['write', 'writev']) {
      this.#watch(name, (fd: number) => this.#changing(fd, 'write'));
    }
    this.#watch('ftruncate', (fd: number) => this.#changing(fd, 'truncate'));
    for (const name of ['fsync', 'fdatasync']) {
      this.#watch(name, (fd: number) => {
        const { ino } = fs.fstatSync(fd);
        const covered = [...this.#unsynced].filter(({ inode }) => inode === ino);
        return () => {
          for (const change of covered) this.#unsynced.delete(change);
        };
      });
    }
  }

  #watchNames(): void {
    this.#watch('rename', (from: string, to: string) => {
      const moved = fs.statSync(from, { throwIfNoEntry: false });
      const isWritten = ({ inode, kind }: Change) => inode === moved?.ino && kind === 'write';
      if ([...this.#unsynced].some(isWritten)) this.renamedUnsynced.push(this.#nameOf(to));
      return () => this.#named('rename', to);
    });
    this.#watch('unlink', (path: string) => () => this.#named('remove', path));
    this.#watch('mkdir', (path: string) => {
      const missing: string[] = [];
      for (let one = path; !fs.existsSync(one); one = dirname(one)) missing.push(one);
      return () => {
        for (const one of missing) this.#named('create', one);
      };
    });
  }

  #opening(given: string, flags: string | number): (fd: number) => void {
    // A file may be opened again through /proc/self/fd.
    const isNew = !fs.existsSync(given);
    const path = isNew ? given : fs.realpathSync(given);
    const isSynced = typeof flags === 'number' && (flags & fs.constants.O_DSYNC) !== 0;
    return (fd) => {
      this.#open.set(fd, { path, isSynced });
      if (isNew) this.#named('create', path);
    };
  }

  #changing(fd: number, kind: 'write' | 'truncate'): (() => void) | undefined {
    const file = this.#open.get(fd);
    if (file === undefined || !this.#isWatched(file.path)) return undefined;
    if (file.isSynced && kind === 'write') return () => void this.syncedWrites++;
    const inode = fs.fstatSync(fd).ino;
    return () => void this.#unsynced.add({ inode, kind, path: file.path });
  }

  #named(kind: Change['kind'], path: string): void {
    // The folder may have been removed meanwhile.
    if (!this.#isWatched(path) || !fs.existsSync(dirname(path))) return;
    this.#unsynced.add({ inode: inodeAt(dirname(path)), kind, path });
  }

  #isWatched(path: string): boolean {
    return String(path).startsWith(`${this.folder}/`);
  }

  #nameOf(path: string): string {
    return relative(this.folder, path);
  }

  /** Wraps the function with a callback and its synchronous twin. */
  #watch(name: string, observe: Observer): void {
    const before = observe as (...args: unknown[]) => ((value: unknown) => void) | undefined;
    this.#replace(name, (real, args) => {
      const callback = args.pop() as Callback;
      const succeeded = before(...args);
      return real(...args, (error: Error | null, value: unknown) => {
        if (error === null) succeeded?.(value);
        callback(error, value);
      });
    });
    this.#replace(`${name}Sync`, (real, args) => {
      const succeeded = before(...args);
      const value = real(...args);
      succeeded?.(value);
      return value;
    });
  }

  #replace(
    name: string,
    call: (real: (...args: unknown[]) => unknown, args: unknown[]) => unknown,
  ): void {
    const real = Reflect.get(fs, name);
    Reflect.set(fs, name, (...args: unknown[]) => call(real, args));
    this.#restore.push(() => Reflect.set(fs, name, real));
  }
}
