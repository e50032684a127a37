import { messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { TermIndex } from '../../protocol/term-index.js';
import type { VirtualFile, VirtualFileSystem } from '../../runtime/vfs/types.js';
import { TEMPORARY_SUFFIX } from '../atomic-file.js';
import { crc32c } from '../crc32c.js';
import { StorageCorruptedError, UnsupportedFormatError } from '../errors.js';
import { join } from '../paths.js';
import type { RaftStorage } from '../types.js';

const NAME = /^retry-cache\.(\d+)_(\d+)$/;
const UNFINISHED = /^retry-cache\.(\d+_\d+|draft)\.tmp$/;
const PREWRITTEN = `retry-cache.draft${TEMPORARY_SUFFIX}`;
const MAGIC = new TextEncoder().encode('kontiki retries');
const VERSION = 1;
const HEADER_BYTES = MAGIC.length + 1;
/** Length and CRC-32C of a block. */
const BLOCK_HEAD_BYTES = 8;
const KEPT = 2;

export interface RetryCacheFile {
  /** The last entry whose result may be in the file. */
  readonly termIndex: TermIndex;
  readonly path: string;
}

/** The prewritten start of a file, which is ignored until `write` completes it. */
export interface PrewrittenRetryCache {
  readonly path: string;
  readonly sizeBytes: number;
}

export interface RetryCacheFilesOptions {
  readonly storage: Pick<RaftStorage, 'currentDirectory'>;
  readonly fs: VirtualFileSystem;
  readonly logger: Logger;
}

/**
 * Stores the results of writes that a snapshot covers in `current/retry-cache.<term>_<index>`, so
 * that a retry is not applied again once the log starts after them. Ratis ignores these files.
 *
 * Format: `kontiki retries`, the version (u8), blocks of {length u32, CRC-32C u32, bytes}, and a
 * final block of length 0. The bytes are opaque to this class.
 */
export class RetryCacheFiles {
  readonly #directory: string;
  readonly #fs: VirtualFileSystem;
  readonly #logger: Logger;

  constructor(options: RetryCacheFilesOptions) {
    this.#directory = options.storage.currentDirectory;
    this.#fs = options.fs;
    this.#logger = options.logger;
  }

  pathOf(termIndex: TermIndex): string {
    return join(this.#directory, `retry-cache.${termIndex.term}_${termIndex.index}`);
  }

  /** The file that covers a snapshot at `index`: the snapshot's own, or else the next later one. */
  async find(index: number): Promise<RetryCacheFile | undefined> {
    return (await this.list()).find((file) => file.termIndex.index >= index);
  }

  /**
   * Prewrites and syncs the first blocks of a file. Only one exists at a time; `cleanup` removes
   * it.
   */
  async prewrite(blocks: Iterable<Uint8Array>): Promise<PrewrittenRetryCache> {
    const path = join(this.#directory, PREWRITTEN);
    return { path, sizeBytes: await this.#append({ path, sizeBytes: 0 }, blocks, false) };
  }

  /** Writes a file atomically, after any prewritten blocks; it is durable when this resolves. */
  async write(
    termIndex: TermIndex,
    blocks: Iterable<Uint8Array>,
    prewritten?: PrewrittenRetryCache,
  ): Promise<void> {
    const path = this.pathOf(termIndex);
    const temporary = prewritten ?? { path: path + TEMPORARY_SUFFIX, sizeBytes: 0 };
    await this.#append(temporary, blocks, true);
    try {
      await this.#fs.rename(temporary.path, path);
    } catch (error) {
      await this.#remove(temporary.path);
      throw error;
    }
    await this.#fs.syncDirectory(this.#directory);
  }

  /** Appends and syncs, and returns the size of the file. Removes the file on failure. */
  async #append(
    { path, sizeBytes }: PrewrittenRetryCache,
    blocks: Iterable<Uint8Array>,
    isLast: boolean,
  ): Promise<number> {
    try {
      const file = await this.#fs.open(path, sizeBytes === 0 ? 'w' : 'r+');
      try {
        let at = sizeBytes === 0 ? await writeHeader(file) : sizeBytes;
        for (const block of blocks) if (block.length > 0) at = await writeBlock(file, block, at);
        if (isLast) at = await writeBlock(file, new Uint8Array(0), at);
        await file.sync();
        return at;
      } finally {
        await file.close();
      }
    } catch (error) {
      await this.#remove(path);
      throw error;
    }
  }

  /**
   * Yields the blocks of a file. Throws StorageCorruptedError at the first corrupt block or when
   * the final block is missing, and UnsupportedFormatError for an unknown version.
   */
  async *read(path: string): AsyncGenerator<Uint8Array> {
    const file = await this.#fs.open(path, 'r');
    try {
      const head = await readExactly(file, path, 0, HEADER_BYTES);
      if (!checkHeader(path, head)) {
        throw new StorageCorruptedError(path, 0, 'it is not a retry cache file');
      }
      const fileBytes = await file.size();
      for (let at = HEADER_BYTES; ; ) {
        const blockHead = viewOf(await readExactly(file, path, at, BLOCK_HEAD_BYTES));
        const sizeBytes = blockHead.getUint32(0);
        if (at + BLOCK_HEAD_BYTES + sizeBytes > fileBytes) {
          throw new StorageCorruptedError(path, at, `a block of ${sizeBytes} bytes`);
        }
        const block = await readExactly(file, path, at + BLOCK_HEAD_BYTES, sizeBytes);
        if (crc32c(block) !== blockHead.getUint32(4)) {
          throw new StorageCorruptedError(path, at, 'checksum mismatch');
        }
        if (sizeBytes === 0) return;
        yield block;
        at += BLOCK_HEAD_BYTES + sizeBytes;
      }
    } finally {
      await file.close();
    }
  }

  /**
   * Keeps only the newest files: each contains the unexpired results of its predecessors, so it
   * also serves older snapshots. Also removes the leftovers of interrupted writes.
   */
  async cleanup(): Promise<void> {
    const files = await this.list();
    for (const { path } of files.slice(0, -KEPT)) await this.#remove(path);
    for (const { name } of await this.#fs.list(this.#directory)) {
      if (UNFINISHED.test(name)) await this.#remove(join(this.#directory, name));
    }
  }

  /** Rejects with UnsupportedFormatError when any file has an unknown version. */
  async checkVersions(): Promise<void> {
    for (const { path } of await this.list()) await checkRetryCacheVersion(this.#fs, path);
  }

  /** By ascending index. */
  async list(): Promise<RetryCacheFile[]> {
    const files: RetryCacheFile[] = [];
    for (const { name } of await this.#fs.list(this.#directory)) {
      const match = NAME.exec(name);
      if (match === null) continue;
      const termIndex = { term: Number(match[1]), index: Number(match[2]) };
      files.push({ termIndex, path: join(this.#directory, name) });
    }
    return files.sort((a, b) => a.termIndex.index - b.termIndex.index);
  }

  async #remove(path: string): Promise<void> {
    try {
      if (await this.#fs.exists(path)) await this.#fs.unlink(path);
    } catch (error) {
      this.#logger.log('warn', `${path} cannot be removed: ${messageOf(error)}`, { error });
    }
  }
}

/** Rejects with UnsupportedFormatError for an unknown version; corruption is left to the reader. */
export async function checkRetryCacheVersion(fs: VirtualFileSystem, path: string): Promise<void> {
  const file = await fs.open(path, 'r');
  try {
    if ((await file.size()) < HEADER_BYTES) return;
    checkHeader(path, await readExactly(file, path, 0, HEADER_BYTES));
  } finally {
    await file.close();
  }
}

/** False when it is not the header of a retry cache file. Throws UnsupportedFormatError. */
function checkHeader(path: string, header: Uint8Array): boolean {
  if (!MAGIC.every((byte, i) => header[i] === byte)) return false;
  const version = viewOf(header).getUint8(MAGIC.length);
  if (version !== VERSION) throw new UnsupportedFormatError(path, version, VERSION);
  return true;
}

/** Returns the offset after the header. */
async function writeHeader(file: VirtualFile): Promise<number> {
  const header = new Uint8Array(HEADER_BYTES);
  header.set(MAGIC);
  header[MAGIC.length] = VERSION;
  await file.writev([header], 0);
  return HEADER_BYTES;
}

/** Returns the offset after the block. */
async function writeBlock(file: VirtualFile, block: Uint8Array, at: number): Promise<number> {
  const head = new Uint8Array(BLOCK_HEAD_BYTES);
  viewOf(head).setUint32(0, block.length);
  viewOf(head).setUint32(4, crc32c(block));
  await file.writev(block.length === 0 ? [head] : [head, block], at);
  return at + BLOCK_HEAD_BYTES + block.length;
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

async function readExactly(
  file: VirtualFile,
  path: string,
  position: number,
  count: number,
): Promise<Uint8Array> {
  const bytes = new Uint8Array(count);
  for (let at = 0; at < count; ) {
    const read = await file.read(bytes.subarray(at), position + at);
    if (read === 0) throw new StorageCorruptedError(path, position + at, 'unexpected end');
    at += read;
  }
  return bytes;
}
