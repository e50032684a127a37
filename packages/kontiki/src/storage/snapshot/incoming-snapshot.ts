import { createHash, type Hash } from 'node:crypto';
import type { Logger } from '../../common/logger.js';
import type { FileChunk } from '../../protocol/server-messages.js';
import type { VirtualFile, VirtualFileSystem } from '../../runtime/vfs/types.js';
import { replaceFile } from '../atomic-file.js';
import { NoSpaceError, SnapshotTransferError } from '../errors.js';
import { join } from '../paths.js';
import { checkRetryCacheVersion } from './retry-cache-files.js';

const PREFIX = 'sm/';
/** The file name under which Kontiki members send the retry cache along with a snapshot. */
export const RETRY_CACHE_NAME = 'retry-cache';
/** Until the snapshot is complete, the retry cache is stored next to its directory. */
export const RETRY_CACHE_SUFFIX = '.retry-cache';
const DIGEST_BYTES = 16;
/**
 * Syncs after this many bytes. The leader times out on unacknowledged chunks, and the network may
 * be faster than the disk, so no chunk should wait for the fsync of a whole large file.
 */
const SYNC_BYTES = 64 * 1024 * 1024;
/** A file of at least this size is refused unless it leaves as much free, up to `SPARE_BYTES`. */
const CHECKED_BYTES = 1024 * 1024;
const SPARE_BYTES = 16 * 1024 * 1024;

interface OpenFile {
  readonly name: string;
  readonly file: VirtualFile;
  readonly hash: Hash;
  sizeBytes: number;
  syncedBytes: number;
}

export interface IncomingOptions {
  /** Where the files go; removed when the transfer starts over. */
  readonly directory: string;
  /** The final path of the retry cache that comes with the snapshot. */
  readonly retryCachePath: string;
  readonly fs: VirtualFileSystem;
  readonly logger: Logger;
  wallTimeMs(): number;
}

/**
 * Receives the files of a snapshot chunk by chunk, one file after another (spec: storage 11). Every
 * method rejects with SnapshotTransferError on a protocol violation, or with NoSpaceError or the
 * file system's error; each ends the transfer.
 */
export class IncomingSnapshot {
  readonly directory: string;
  readonly #options: IncomingOptions;
  #open: OpenFile | undefined;
  #hasRetryCache = false;
  /** Directories that received files and must be synced. */
  readonly #directories = new Set<string>();

  private constructor(options: IncomingOptions) {
    this.#options = options;
    this.directory = options.directory;
  }

  /** Starts with an empty directory. */
  static async create(options: IncomingOptions): Promise<IncomingSnapshot> {
    const { fs, directory } = options;
    await fs.removeTree(directory);
    await fs.mkdir(directory, { recursive: true });
    const incoming = new IncomingSnapshot(options);
    incoming.#directories.add(directory);
    return incoming;
  }

  async write(chunk: FileChunk): Promise<void> {
    const open = await this.#fileFor(chunk);
    if (chunk.data.length > 0) {
      await open.file.writev([chunk.data], open.sizeBytes);
      open.hash.update(chunk.data);
      open.sizeBytes += chunk.data.length;
    }
    if (open.sizeBytes - open.syncedBytes >= SYNC_BYTES) {
      await open.file.datasync();
      open.syncedBytes = open.sizeBytes;
    }
    if (chunk.done) await this.#finishFile(open, chunk.fileDigest);
  }

  /** Checks that all files are complete, and makes them durable. */
  async complete(): Promise<void> {
    if (this.#open !== undefined) {
      throw new SnapshotTransferError(`${this.#open.name} is not complete`);
    }
    const { fs, retryCachePath } = this.#options;
    for (const directory of this.#directories) await fs.syncDirectory(directory);
    if (!this.#hasRetryCache) return;
    // In place, a file of a newer release would keep this server from starting.
    await checkRetryCacheVersion(fs, this.#retryCacheFile);
    await fs.rename(this.#retryCacheFile, retryCachePath);
    await fs.syncDirectory(join(retryCachePath, '..'));
  }

  get #retryCacheFile(): string {
    return this.directory + RETRY_CACHE_SUFFIX;
  }

  /** Aborts the transfer and removes its files, except those found to be corrupt. */
  async abandon(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    await open?.file.close();
    await this.#options.fs.removeTree(this.directory);
    await this.#options.fs.removeTree(this.#retryCacheFile);
  }

  async #fileFor(chunk: FileChunk): Promise<OpenFile> {
    const open = this.#open;
    if (chunk.offsetBytes > 0) {
      if (open?.name === chunk.filename && open.sizeBytes === chunk.offsetBytes) return open;
      const where = open === undefined ? 'no open file' : `${open.name} at ${open.sizeBytes}`;
      const text = `a chunk of ${chunk.filename} at ${chunk.offsetBytes} follows ${where}`;
      throw new SnapshotTransferError(text);
    }
    if (open !== undefined) {
      if (open.name !== chunk.filename) {
        throw new SnapshotTransferError(`${open.name} is followed by ${chunk.filename} too early`);
      }
      await open.file.close();
    }
    this.#open = undefined;
    await this.#requireSpace(chunk);
    const file = await this.#options.fs.open(await this.#pathFor(chunk.filename), 'w');
    const hash = createHash('md5');
    this.#open = { name: chunk.filename, file, hash, sizeBytes: 0, syncedBytes: 0 };
    return this.#open;
  }

  /** A file that filled the disk would stop this server at the next write to its log. */
  async #requireSpace({ filename, totalSizeBytes }: FileChunk): Promise<void> {
    if (totalSizeBytes < CHECKED_BYTES) return;
    const neededBytes = totalSizeBytes + Math.min(SPARE_BYTES, totalSizeBytes);
    const freeBytes = await this.#options.fs.freeBytes(this.directory, true);
    if (freeBytes >= neededBytes) return;
    throw new NoSpaceError(
      `${filename} of the leader's snapshot needs ${neededBytes} bytes of free space beside the ` +
        `present state, and ${freeBytes} are free: enlarge the volume`,
    );
  }

  /** Returns the path for a file, creating its directory. */
  async #pathFor(filename: string): Promise<string> {
    if (filename === RETRY_CACHE_NAME) return this.#retryCacheFile;
    const parts = partsOf(filename);
    let directory = this.directory;
    for (const part of parts.slice(0, -1)) {
      directory = join(directory, part);
      this.#directories.add(directory);
    }
    await this.#options.fs.mkdir(directory, { recursive: true });
    return join(directory, parts.at(-1) ?? '');
  }

  async #finishFile(open: OpenFile, expected: Uint8Array): Promise<void> {
    const { fs, logger } = this.#options;
    const actual = new Uint8Array(open.hash.digest());
    await open.file.sync();
    await open.file.close();
    this.#open = undefined;
    const isRetryCache = open.name === RETRY_CACHE_NAME;
    const path = await this.#pathFor(open.name);
    if (expected.length !== DIGEST_BYTES || Buffer.compare(expected, actual) !== 0) {
      const corrupt = `${this.directory}.corrupt${timeText(this.#options.wallTimeMs())}`;
      await this.#removeOldCorrupt();
      await fs.rename(path, corrupt);
      logger.log('error', `${open.name} arrived corrupt and is kept as ${corrupt}`);
      throw new SnapshotTransferError(`the MD5 of ${open.name} does not match`);
    }
    if (isRetryCache) {
      this.#hasRetryCache = true;
      return;
    }
    const name = open.name.slice(open.name.lastIndexOf('/') + 1);
    const line = `${Buffer.from(actual).toString('hex')} *${name}\n`;
    const directory = join(path, '..');
    await replaceFile(fs, directory, `${name}.md5`, new TextEncoder().encode(line), logger);
  }

  /** One corrupt file is enough for diagnosis; more could fill the disk. */
  async #removeOldCorrupt(): Promise<void> {
    const { fs } = this.#options;
    const parent = join(this.directory, '..');
    for (const { name } of await fs.list(parent)) {
      if (/^snapshot-.*\.corrupt/.test(name)) await fs.unlink(join(parent, name));
    }
  }
}

/** Splits a name under `sm/` into parts, rejecting any that could escape it (spec: storage 11). */
function partsOf(filename: string): string[] {
  const parts = filename.slice(PREFIX.length).split('/');
  const isBad = (part: string) =>
    part === '' || part === '.' || part === '..' || /[\\\0]/.test(part);
  if (!filename.startsWith(PREFIX) || parts.some(isBad)) {
    throw new SnapshotTransferError(`${JSON.stringify(filename)} is not a name under ${PREFIX}`);
  }
  return parts;
}

/** `yyyyMMdd-HHmmss_SSS`. */
function timeText(wallTimeMs: number): string {
  const iso = new Date(wallTimeMs).toISOString();
  return iso.replace(/[-:]/g, '').replace('T', '-').replace('.', '_').replace('Z', '');
}
