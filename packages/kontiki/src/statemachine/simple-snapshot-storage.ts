import { createHash } from 'node:crypto';
import { type Logger, NULL_LOGGER } from '../common/logger.js';
import { INVALID_INDEX, type TermIndex } from '../protocol/term-index.js';
import { systemCodeOf } from '../runtime/vfs/errors.js';
import { nodeFileSystem } from '../runtime/vfs/node-file-system.js';
import type { DirectoryEntry, VirtualFileSystem } from '../runtime/vfs/types.js';
import { TEMPORARY_SUFFIX } from '../storage/atomic-file.js';
import { StorageCorruptedError } from '../storage/errors.js';
import { join } from '../storage/paths.js';
import { digestFile, formatMd5Line, MD5_SUFFIX, parseMd5Line } from './md5.js';
import { discardContent, inBlocks, type SnapshotContent } from './snapshot-content.js';
import type { SnapshotFile, SnapshotInfo } from './types.js';

const SNAPSHOT_NAME = /^snapshot\.(\d+)_(\d+)$/;
/** Node cannot read or hash 2 GiB in one call. */
const READ_BYTES = 1 << 20;
const SIDECAR_NAME = /^(snapshot\.\d+_\d+)\.md5$/;
const UNFINISHED_NAME = /^snapshot\.\d+_(\d+)(?:\.md5)?\.tmp$/;

interface FoundSnapshot {
  readonly name: string;
  readonly termIndex: TermIndex;
  /** The MD5 file exists, even if corrupt. It is written only once the snapshot is complete. */
  readonly isComplete: boolean;
  readonly digest: Uint8Array | undefined;
}

/** Name of the file that holds the state after `termIndex`. */
export function snapshotFileName(termIndex: TermIndex): string {
  return `snapshot.${termIndex.term}_${termIndex.index}`;
}

/** The position in a snapshot's file name; undefined when it is not such a name. */
export function parseSnapshotFileName(name: string): TermIndex | undefined {
  const match = SNAPSHOT_NAME.exec(name);
  if (match === null) return undefined;
  const term = Number(match[1]);
  const index = Number(match[2]);
  return Number.isSafeInteger(term) && Number.isSafeInteger(index) ? { term, index } : undefined;
}

/**
 * Stores single-file snapshots, each with an MD5 sidecar file: `snapshot.<term>_<index>` and
 * `snapshot.<term>_<index>.md5`.
 */
export class SimpleSnapshotStorage {
  readonly #directory: string;
  readonly #fs: VirtualFileSystem;
  readonly #logger: Logger;
  #latest: SnapshotInfo | undefined;

  constructor(
    directory: string,
    options: { readonly fs?: VirtualFileSystem; readonly logger?: Logger } = {},
  ) {
    this.#directory = directory;
    this.#fs = options.fs ?? nodeFileSystem();
    this.#logger = options.logger ?? NULL_LOGGER;
  }

  /** The newest snapshot that `loadLatest` or `save` saw. */
  get latest(): SnapshotInfo | undefined {
    return this.#latest;
  }

  /** The path for the snapshot at `termIndex`, whether or not it exists. */
  pathOf(termIndex: TermIndex): string {
    return join(this.#directory, snapshotFileName(termIndex));
  }

  /**
   * Finds the newest snapshot on disk: the highest index that has an MD5 file, or else the highest
   * index. If the MD5 file is corrupt, the snapshot is used unverified, with a warning: falling
   * back to an older one, or to none, would lose entries that this server has acknowledged. Rejects
   * with the file system's error.
   */
  async loadLatest(): Promise<SnapshotInfo | undefined> {
    const found = await this.#scan();
    const best = found.find(({ isComplete }) => isComplete) ?? found[0];
    if (best?.isComplete === true && best.digest === undefined) {
      this.#logger.log(
        'warn',
        `the MD5 file of ${best.name} is corrupt: the snapshot is not verified`,
      );
    }
    const latest = best === undefined ? undefined : await this.#describe(best);
    // A process killed after a rename leaves a directory entry that a power failure could undo,
    // possibly after the log has been purged.
    if (latest !== undefined) await this.#fs.syncDirectory(this.#directory);
    this.#latest = latest;
    return latest;
  }

  /**
   * Writes a snapshot durably: first the file, then its MD5 file, each through a temporary name. An
   * intact snapshot at the same position is kept instead: it has the same state, and a crash while
   * replacing it could pair one file with the other's MD5. Rejects with the file system's error.
   */
  async save(termIndex: TermIndex, content: SnapshotContent): Promise<SnapshotInfo> {
    const intact = await this.#findIntact(termIndex);
    if (intact !== undefined) await discardContent(content);
    const saved = intact ?? (await this.#write(termIndex, content));
    if (this.#latest === undefined || this.#latest.termIndex.index <= termIndex.index) {
      this.#latest = saved;
    }
    return saved;
  }

  async #findIntact(termIndex: TermIndex): Promise<SnapshotInfo | undefined> {
    const name = snapshotFileName(termIndex);
    try {
      const digest = await this.#readDigest(name);
      if (digest === undefined) return undefined;
      const found = await this.#describe({ name, termIndex, digest });
      for (const file of found.files) await this.verify(file);
      // The process that wrote it may have been killed before it synced the directory.
      await this.#fs.syncDirectory(this.#directory);
      return found;
    } catch (error) {
      this.#logger.log('debug', `${name} is written again`, { error });
      return undefined;
    }
  }

  async #write(termIndex: TermIndex, content: SnapshotContent): Promise<SnapshotInfo> {
    const name = snapshotFileName(termIndex);
    const hash = createHash('md5');
    let sizeBytes = 0;
    await this.#replace(name, async (write) => {
      for await (const block of inBlocks(content)) {
        hash.update(block);
        sizeBytes += block.length;
        await write(block);
      }
    });
    const digest = new Uint8Array(hash.digest());
    const line = new TextEncoder().encode(formatMd5Line(digest, name));
    await this.#replace(name + MD5_SUFFIX, (write) => write(line));
    return { termIndex, files: [{ path: this.pathOf(termIndex), sizeBytes, digest }] };
  }

  /**
   * Reads a snapshot file. Rejects with StorageCorruptedError when its MD5 is known and does not
   * match.
   */
  async read(file: SnapshotFile): Promise<Uint8Array> {
    const hash = createHash('md5');
    const opened = await this.#fs.open(file.path, 'r');
    let bytes: Uint8Array;
    try {
      bytes = new Uint8Array(await opened.size());
      for (let at = 0, count = 0; at < bytes.length; at += count) {
        const chunk = bytes.subarray(at, at + READ_BYTES);
        count = await opened.read(chunk, at);
        if (count === 0) throw new StorageCorruptedError(file.path, at, 'unexpected end');
        hash.update(chunk.subarray(0, count));
      }
    } finally {
      await opened.close();
    }
    if (file.digest !== undefined) requireDigest(file, hash.digest());
    return bytes;
  }

  /** Verifies a file's MD5 without loading the whole file into memory. Rejects like `read`. */
  async verify(file: SnapshotFile): Promise<void> {
    if (file.digest !== undefined) requireDigest(file, await digestFile(this.#fs, file.path));
  }

  /**
   * Deletes all snapshots older than the `retentionCount`-th newest one with a readable MD5 file,
   * orphaned MD5 files, and temporary files of older snapshots left by a crash. 0 or less keeps
   * all. Failed deletions are logged.
   */
  async cleanup(retentionCount: number): Promise<void> {
    if (retentionCount <= 0) return;
    const found = await this.#scan();
    const kept = new Set(found.map((snapshot) => snapshot.name));
    let withDigest = 0;
    for (const snapshot of found) {
      if (withDigest < retentionCount) {
        if (snapshot.digest !== undefined) withDigest++;
      } else {
        await this.#delete(snapshot.name);
        kept.delete(snapshot.name);
      }
    }
    const newest = found[0]?.termIndex.index ?? INVALID_INDEX;
    for (const name of await this.#names()) {
      const match = SIDECAR_NAME.exec(name);
      const isOrphan = match?.[1] !== undefined && !kept.has(match[1]);
      if (isOrphan || indexOfUnfinished(name) <= newest) await this.#delete(name);
    }
  }

  /**
   * Deletes what a crash left of snapshots that were being written, also of multi-file ones. Call
   * it only while none is being written. Failed deletions are logged.
   */
  async removeUnfinished(): Promise<void> {
    for (const { name } of await this.#entries()) {
      if (!/^snapshot\.\d+_\d+(\.md5|\.d)?\.tmp$/.test(name)) continue;
      try {
        // A directory gets this name also when it is deleted, which must not be undone halfway.
        await this.#fs.syncDirectory(this.#directory);
        await this.#fs.removeTree(join(this.#directory, name));
      } catch (error) {
        this.#logger.log('warn', `cannot delete ${name}`, { error });
      }
    }
  }

  /** All snapshots, newest first. */
  async #scan(): Promise<FoundSnapshot[]> {
    const found: FoundSnapshot[] = [];
    const names = await this.#names();
    for (const name of names) {
      const termIndex = parseSnapshotFileName(name);
      if (termIndex === undefined) continue;
      const isComplete = names.includes(name + MD5_SUFFIX);
      const digest = isComplete ? await this.#readDigest(name) : undefined;
      found.push({ name, termIndex, isComplete, digest });
    }
    return found.sort((a, b) => b.termIndex.index - a.termIndex.index);
  }

  async #names(): Promise<string[]> {
    return (await this.#entries()).filter((entry) => !entry.isDirectory).map(({ name }) => name);
  }

  async #entries(): Promise<DirectoryEntry[]> {
    try {
      return await this.#fs.list(this.#directory);
    } catch (error) {
      if (systemCodeOf(error) === 'ENOENT') return [];
      throw error;
    }
  }

  /** Undefined when the MD5 file is missing or corrupt. */
  async #readDigest(name: string): Promise<Uint8Array | undefined> {
    const path = join(this.#directory, name + MD5_SUFFIX);
    if (!(await this.#fs.exists(path))) return undefined;
    return parseMd5Line(new TextDecoder().decode(await this.#fs.readFile(path)), name);
  }

  async #describe(found: Omit<FoundSnapshot, 'isComplete'>): Promise<SnapshotInfo> {
    const path = join(this.#directory, found.name);
    const { sizeBytes } = await this.#fs.stat(path);
    return { termIndex: found.termIndex, files: [{ path, sizeBytes, digest: found.digest }] };
  }

  /**
   * Replaces a file atomically: the new content is fsynced before the rename. On failure the
   * temporary file is deleted, so that it does not keep a disk full.
   */
  async #replace(
    name: string,
    fill: (write: (chunk: Uint8Array) => Promise<void>) => Promise<void>,
  ): Promise<void> {
    const path = join(this.#directory, name);
    const temporary = path + TEMPORARY_SUFFIX;
    const file = await this.#fs.open(temporary, 'w');
    try {
      try {
        let position = 0;
        await fill(async (chunk) => {
          await file.writev([chunk], position);
          position += chunk.length;
        });
        await file.sync();
      } finally {
        await file.close();
      }
      await this.#fs.rename(temporary, path);
    } catch (error) {
      await this.#delete(name + TEMPORARY_SUFFIX);
      throw error;
    }
    await this.#fs.syncDirectory(this.#directory);
  }

  async #delete(name: string): Promise<void> {
    try {
      await this.#fs.unlink(join(this.#directory, name));
    } catch (error) {
      this.#logger.log('warn', `cannot delete ${name}`, { error });
    }
  }
}

/** The snapshot index in the name of a leftover temporary file; Infinity for other names. */
function indexOfUnfinished(name: string): number {
  const match = UNFINISHED_NAME.exec(name);
  return match === null ? Number.POSITIVE_INFINITY : Number(match[1]);
}

function requireDigest(file: SnapshotFile, actual: Uint8Array): void {
  if (Buffer.compare(actual, file.digest ?? actual) !== 0) {
    throw new StorageCorruptedError(file.path, undefined, 'its MD5 does not match its MD5 file');
  }
}
