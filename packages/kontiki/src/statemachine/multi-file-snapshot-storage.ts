import { InvalidArgumentError } from '../common/errors.js';
import { type Logger, NULL_LOGGER } from '../common/logger.js';
import { INVALID_INDEX, type TermIndex } from '../protocol/term-index.js';
import { nodeFileSystem } from '../runtime/vfs/node-file-system.js';
import type { VirtualFileSystem } from '../runtime/vfs/types.js';
import { TEMPORARY_SUFFIX } from '../storage/atomic-file.js';
import { join } from '../storage/paths.js';
import { SimpleSnapshotStorage } from './simple-snapshot-storage.js';
import {
  listSnapshotDirectory,
  type NamedSnapshotFile,
  parseSnapshotDirectoryName,
  type SnapshotFileSources,
  snapshotDirectoryName,
  writeSnapshotDirectory,
} from './snapshot-directory.js';
import type { SnapshotFile, SnapshotInfo } from './types.js';

/** A snapshot that consists of a directory of files. */
export interface MultiFileSnapshot extends SnapshotInfo {
  /** The directory's path. It also holds an MD5 file for each file. Do not change its content. */
  readonly directory: string;
  /** Sorted by name. */
  readonly files: readonly NamedSnapshotFile[];
}

/** Marks a complete snapshot that is about to replace another one at the same position. */
const REPLACEMENT_SUFFIX = '.new';

/**
 * Stores each snapshot as a directory, `snapshot.<term>_<index>.d`, with an MD5 file next to every
 * file. Snapshot installation produces the same layout, so the snapshots can be sent and received.
 * `MultiFileStateMachine` uses this class for you. Await each call before you make the next one.
 */
export class MultiFileSnapshotStorage {
  readonly #directory: string;
  readonly #fs: VirtualFileSystem;
  readonly #logger: Logger;
  readonly #reader: SimpleSnapshotStorage;
  #latest: MultiFileSnapshot | undefined;

  /** `directory` is the `stateMachineDirectory` of the group's storage. */
  constructor(
    directory: string,
    options: { readonly fs?: VirtualFileSystem; readonly logger?: Logger } = {},
  ) {
    this.#directory = directory;
    this.#fs = options.fs ?? nodeFileSystem();
    this.#logger = options.logger ?? NULL_LOGGER;
    this.#reader = new SimpleSnapshotStorage(directory, { fs: this.#fs });
  }

  /** The newest snapshot that `loadLatest` or `save` saw. */
  get latest(): MultiFileSnapshot | undefined {
    return this.#latest;
  }

  /**
   * Finds the newest snapshot on disk, without reading its files; call `verify` or `read` for that.
   * Rejects with StorageCorruptedError if only the MD5 file of a file is left: falling back to an
   * older snapshot would lose entries that this server has acknowledged. A file without a readable
   * MD5 file is used unverified, with a warning.
   */
  async loadLatest(): Promise<MultiFileSnapshot | undefined> {
    await this.#finishReplacements();
    const [newest] = await this.#scan('');
    const latest = newest === undefined ? undefined : await this.#describe(newest);
    // The process that renamed it may have been killed before it synced the directory.
    if (latest !== undefined) await this.#fs.syncDirectory(this.#directory);
    this.#latest = latest;
    return latest;
  }

  /**
   * Writes a snapshot atomically and durably: after a crash, either all of its files exist or none.
   * It replaces any snapshot at the same position. Rejects with InvalidArgumentError for an invalid
   * position, name or number of files, and otherwise with the error of the content or file system.
   */
  async save(termIndex: TermIndex, files: SnapshotFileSources): Promise<MultiFileSnapshot> {
    if (parseSnapshotDirectoryName(snapshotDirectoryName(termIndex)) === undefined) {
      throw new InvalidArgumentError(
        `cannot save a snapshot at (${termIndex.term}, ${termIndex.index}): ` +
          'pass the term and index of an applied entry',
      );
    }
    await this.#finishReplacements();
    const path = this.#pathOf(termIndex);
    const temporary = path + TEMPORARY_SUFFIX;
    const isReplacement = await this.#fs.exists(path);
    await this.#fs.removeTree(temporary);
    try {
      await writeSnapshotDirectory(this.#fs, temporary, files);
      await this.#fs.rename(temporary, isReplacement ? path + REPLACEMENT_SUFFIX : path);
    } catch (error) {
      await this.#tryDelete(temporary, () => this.#fs.removeTree(temporary));
      throw error;
    }
    if (isReplacement) await this.#finishReplacements();
    else await this.#fs.syncDirectory(this.#directory);
    const saved = await this.#describe(termIndex);
    if (termIndex.index >= (this.#latest?.termIndex.index ?? INVALID_INDEX)) this.#latest = saved;
    return saved;
  }

  /** Reads a whole file. Rejects with StorageCorruptedError on an MD5 mismatch. */
  read(file: SnapshotFile): Promise<Uint8Array> {
    return this.#reader.read(file);
  }

  /** Verifies all files of a snapshot without loading them into memory. Rejects like `read`. */
  async verify(snapshot: SnapshotInfo): Promise<void> {
    for (const file of snapshot.files) await this.#reader.verify(file);
  }

  /**
   * Deletes all but the newest `retentionCount` snapshots; 0 or less keeps all. Also deletes
   * incomplete snapshots that a crash left, up to the newest index. Failed deletions are logged.
   */
  async cleanup(retentionCount: number): Promise<void> {
    const found = await this.#scan('');
    for (const termIndex of await this.#scan(TEMPORARY_SUFFIX)) {
      if (termIndex.index > (found[0]?.index ?? INVALID_INDEX)) continue;
      const path = this.#pathOf(termIndex) + TEMPORARY_SUFFIX;
      await this.#tryDelete(path, () => this.#fs.removeTree(path));
    }
    for (const termIndex of retentionCount > 0 ? found.slice(retentionCount) : []) {
      const path = this.#pathOf(termIndex);
      await this.#tryDelete(path, async () => {
        // Renamed first, so that a half-deleted directory never passes for a snapshot.
        await this.#fs.rename(path, path + TEMPORARY_SUFFIX);
        await this.#fs.syncDirectory(this.#directory);
        await this.#fs.removeTree(path + TEMPORARY_SUFFIX);
      });
    }
  }

  /** A directory cannot be renamed over another. These steps are idempotent instead. */
  async #finishReplacements(): Promise<void> {
    for (const termIndex of await this.#scan(REPLACEMENT_SUFFIX)) {
      const path = this.#pathOf(termIndex);
      await this.#fs.syncDirectory(this.#directory);
      await this.#fs.removeTree(path);
      await this.#fs.rename(path + REPLACEMENT_SUFFIX, path);
      await this.#fs.syncDirectory(this.#directory);
    }
  }

  /** The positions of the snapshot directories that have `suffix` appended, newest first. */
  async #scan(suffix: string): Promise<TermIndex[]> {
    if (!(await this.#fs.exists(this.#directory))) return [];
    return (await this.#fs.list(this.#directory))
      .filter(({ name, isDirectory }) => isDirectory && name.endsWith(suffix))
      .flatMap(
        ({ name }) => parseSnapshotDirectoryName(name.slice(0, name.length - suffix.length)) ?? [],
      )
      .sort((a, b) => b.index - a.index);
  }

  async #describe(termIndex: TermIndex): Promise<MultiFileSnapshot> {
    const directory = this.#pathOf(termIndex);
    const files = await listSnapshotDirectory(this.#fs, directory);
    for (const { path, digest } of files) {
      if (digest !== undefined) continue;
      this.#logger.log('warn', `${path} is not verified: its MD5 file is missing or corrupt`);
    }
    return { termIndex, directory, files };
  }

  #pathOf(termIndex: TermIndex): string {
    return join(this.#directory, snapshotDirectoryName(termIndex));
  }

  async #tryDelete(path: string, remove: () => Promise<void>): Promise<void> {
    try {
      await remove();
    } catch (error) {
      this.#logger.log('warn', `cannot delete ${path}`, { error });
    }
  }
}
