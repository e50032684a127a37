import { lstatSync, mkdirSync, renameSync } from 'node:fs';
import type { Readable } from 'node:stream';
import { CliError } from 'kontiki/cli';
import { join } from 'kontiki/internal';
import { codeOf } from '../../common/files.js';
import { isUsableName, saveWhole } from './transfers.js';

/** A Set holds at most 2 ** 24 values. */
const MAX_FILES = 10_000_000;
const BY_ITSELF = 'get this key by itself, and name a file';

const statsOf = (path: string) => lstatSync(path, { bigint: true, throwIfNoEntry: false });

/**
 * The folder that `get --recursive` fills. Whoever can write to the bucket chooses the keys, so no
 * key may lead outside of the root, by its name or through a link, or replace another key's file.
 *
 * Each check and the change that depends on it are synchronous, so that parallel downloads cannot
 * come between them.
 */
export class TargetFolder {
  /** How many files were there before, and have been replaced. */
  replaced = 0;
  readonly #root: string;
  readonly #advice: string;
  /** The paths of the downloads in flight. */
  readonly #pending = new Set<string>();
  /** The inodes of the saved files. Some file systems take `A` and `a` for one name. */
  readonly #saved = new Set<bigint>();

  /**
   * Creates the root if it is missing. The user has named it, so it may be a link.
   * `advice` says how to get a key that cannot be saved here.
   */
  constructor(root: string, advice = BY_ITSELF) {
    mkdirSync(root, { recursive: true });
    this.#root = root;
    this.#advice = advice;
  }

  /** `name` is a path below the root, with forward slashes. */
  makeFolder(name: string): void {
    this.#enter(this.#segmentsOf(name));
  }

  /** Saves the stream that `open` gives, and returns the file's path. */
  save(name: string, open: () => Promise<Readable>): Promise<string> {
    return this.#save(name, open).catch((error) => {
      if (codeOf(error) !== 'ENAMETOOLONG') throw error;
      throw new CliError(`the name is too long for this file system: ${this.#advice}`);
    });
  }

  async #save(name: string, open: () => Promise<Readable>): Promise<string> {
    if (this.#saved.size >= MAX_FILES) {
      throw new CliError(`one command saves at most ${MAX_FILES} files: get each subfolder`);
    }
    const segments = this.#segmentsOf(name);
    const path = join(this.#enter(segments.slice(0, -1)), ...segments.slice(-1));
    this.#checkReplaceable(path);
    this.#pending.add(path);
    try {
      await saveWhole(await open(), path, (partial) => {
        this.#checkReplaceable(path);
        const isThere = statsOf(path) !== undefined;
        renameSync(partial, path);
        if (isThere) this.replaced++;
        const inode = statsOf(path)?.ino;
        // A file system without inodes reports 0.
        if (inode) this.#saved.add(inode);
      });
    } finally {
      this.#pending.delete(path);
    }
    return path;
  }

  /** Creates these nested folders where they are missing, and returns the path of the last. */
  #enter(segments: readonly string[]): string {
    let path = this.#root;
    for (const segment of segments) {
      path = join(path, segment);
      const stats = statsOf(path);
      if (stats?.isSymbolicLink()) throw linkAt(path);
      if (this.#pending.has(path) || stats?.isDirectory() === false) {
        throw new CliError(`${path} is a file, and this key needs a folder there: ${this.#advice}`);
      }
      if (stats === undefined) mkdirSync(path);
    }
    return path;
  }

  #checkReplaceable(path: string): void {
    const stats = statsOf(path);
    if (stats === undefined) return;
    if (stats.isSymbolicLink()) throw linkAt(path);
    if (!stats.isFile()) throw new CliError(`${path} is not a regular file: ${this.#advice}`);
    if (this.#saved.has(stats.ino)) {
      throw new CliError(`${path} is the file of another key on this file system: ${this.#advice}`);
    }
  }

  #segmentsOf(name: string): string[] {
    const segments = name.split('/');
    const bad = segments.find((segment) => !isUsableName(segment));
    if (bad === undefined) return segments;
    throw new CliError(`${JSON.stringify(bad)} is not a usable file name: ${this.#advice}`);
  }
}

function linkAt(path: string): CliError {
  return new CliError(`${path} is a symbolic link: remove it, or choose another folder`);
}
