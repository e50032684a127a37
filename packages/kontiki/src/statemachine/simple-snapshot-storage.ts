import { createHash } from 'node:crypto';
import { type Logger, NULL_LOGGER } from '../common/logger.js';
import { INVALID_INDEX, type TermIndex } from '../protocol/term-index.js';
import { systemCodeOf } from '../runtime/vfs/errors.js';
import { nodeFileSystem } from '../runtime/vfs/node-file-system.js';
import type { VirtualFileSystem } from '../runtime/vfs/types.js';
import { TEMPORARY_SUFFIX } from '../storage/atomic-file.js';
import { StorageCorruptedError } from '../storage/errors.js';
import { joinPath } from '../storage/paths.js';
import { digestFile, formatMd5Line, MD5_SUFFIX, parseMd5Line } from './md5.js';
import { inBlocks, letGo, type SnapshotContent } from './snapshot-content.js';
import type { SnapshotFile, SnapshotInfo } from './types.js';

const SNAPSHOT_NAME = /^snapshot\.(\d+)_(\d+)$/;
/** Node reads no file of 2 GiB at once, and hashes no such buffer. */
const READ_BYTES = 1 << 20;
const SIDECAR_NAME = /^(snapshot\.\d+_\d+)\.md5$/;
const UNFINISHED_NAME = /^snapshot\.\d+_(\d+)(?:\.md5)?\.tmp$/;

interface FoundSnapshot {
  readonly name: string;
  readonly termIndex: TermIndex;
  /** Its MD5 file is there, in whatever state: it is written when the snapshot is complete. */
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
 * Snapshots of one file each, with an MD5 file beside it: `snapshot.<term>_<index>` and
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

  /** Where the snapshot of a position is or will be. */
  pathOf(termIndex: TermIndex): string {
    return joinPath(this.#directory, snapshotFileName(termIndex));
  }

  /**
   * Looks on the disk for the newest snapshot: the highest index that has an MD5 file, else the
   * highest index. When the MD5 file is damaged, its content is taken
   * unchecked with a warning: to go on with an older one, or with none, would forget what this
   * server has acknowledged. Rejects with the error of the file system.
   */
  async loadLatest(): Promise<SnapshotInfo | undefined> {
    const found = await this.#scan();
    const best = found.find(({ isComplete }) => isComplete) ?? found[0];
    if (best?.isComplete === true && best.digest === undefined) {
      this.#logger.log('warn', `the MD5 file of ${best.name} is damaged: it is taken unchecked`);
    }
    const latest = best === undefined ? undefined : await this.#describe(best);
    // Whoever was killed behind a rename leaves names that a loss of power would take back; the log
    // may be purged by then.
    if (latest !== undefined) await this.#fs.syncDirectory(this.#directory);
    this.#latest = latest;
    return latest;
  }

  /**
   * Writes a snapshot durably: first the file, then its MD5 file, each under a temporary name
   * first. An intact one of the same place stays instead: its state is the same, and a crash while
   * it is replaced could leave a file and the MD5 of another. Rejects with the error of the file
   * system.
   */
  async save(termIndex: TermIndex, content: SnapshotContent): Promise<SnapshotInfo> {
    const intact = await this.#findIntact(termIndex);
    if (intact !== undefined) await letGo(content);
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
      // Its names may be those of a process that was killed before they were durable.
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
   * The bytes of a snapshot's file. Rejects with StorageCorruptedError when its MD5 is known and
   * differs.
   */
  async read(file: SnapshotFile): Promise<Uint8Array> {
    const hash = createHash('md5');
    const opened = await this.#fs.open(file.path, 'r');
    let bytes: Uint8Array;
    try {
      bytes = new Uint8Array(await opened.size());
      for (let at = 0, count = 0; at < bytes.length; at += count) {
        const piece = bytes.subarray(at, at + READ_BYTES);
        count = await opened.read(piece, at);
        if (count === 0) throw new StorageCorruptedError(file.path, at, 'it ends here');
        hash.update(piece.subarray(0, count));
      }
    } finally {
      await opened.close();
    }
    if (file.digest !== undefined) requireDigest(file, hash.digest());
    return bytes;
  }

  /**
   * Compares the MD5 of a file with the known one, without loading the file at once. Rejects like
   * `read`.
   */
  async verify(file: SnapshotFile): Promise<void> {
    if (file.digest !== undefined) requireDigest(file, await digestFile(this.#fs, file.path));
  }

  /**
   * Deletes every snapshot behind the `retentionCount`-th newest one that has a readable MD5 file,
   * MD5 files without a snapshot, and what a crash left of the writing of older ones. 0 and less
   * keep all; what cannot be deleted is logged.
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
      const isAlone = match?.[1] !== undefined && !kept.has(match[1]);
      if (isAlone || indexOfUnfinished(name) <= newest) await this.#delete(name);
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
    try {
      const entries = await this.#fs.list(this.#directory);
      return entries.filter((entry) => !entry.isDirectory).map((entry) => entry.name);
    } catch (error) {
      if (systemCodeOf(error) === 'ENOENT') return [];
      throw error;
    }
  }

  /** Undefined when the MD5 file is missing or damaged. */
  async #readDigest(name: string): Promise<Uint8Array | undefined> {
    const path = joinPath(this.#directory, name + MD5_SUFFIX);
    if (!(await this.#fs.exists(path))) return undefined;
    return parseMd5Line(new TextDecoder().decode(await this.#fs.readFile(path)), name);
  }

  async #describe(found: Omit<FoundSnapshot, 'isComplete'>): Promise<SnapshotInfo> {
    const path = joinPath(this.#directory, found.name);
    const { sizeBytes } = await this.#fs.stat(path);
    return { termIndex: found.termIndex, files: [{ path, sizeBytes, digest: found.digest }] };
  }

  /**
   * Replaces a file: the new content is durable before it gets the name. What was written of it is
   * removed on failure: a disk that is full must not stay so for its sake.
   */
  async #replace(
    name: string,
    fill: (write: (piece: Uint8Array) => Promise<void>) => Promise<void>,
  ): Promise<void> {
    const path = joinPath(this.#directory, name);
    const temporary = path + TEMPORARY_SUFFIX;
    const file = await this.#fs.open(temporary, 'w');
    try {
      try {
        let position = 0;
        await fill(async (piece) => {
          await file.writev([piece], position);
          position += piece.length;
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
      await this.#fs.unlink(joinPath(this.#directory, name));
    } catch (error) {
      this.#logger.log('warn', `cannot delete ${name}`, { error });
    }
  }
}

/** Of the snapshot whose writing a crash broke off; beyond all others for other names. */
function indexOfUnfinished(name: string): number {
  const match = UNFINISHED_NAME.exec(name);
  return match === null ? Number.POSITIVE_INFINITY : Number(match[1]);
}

function requireDigest(file: SnapshotFile, actual: Uint8Array): void {
  if (Buffer.compare(actual, file.digest ?? actual) !== 0) {
    throw new StorageCorruptedError(file.path, undefined, 'its MD5 is not that of its MD5 file');
  }
}
