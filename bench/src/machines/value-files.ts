import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32c } from '@node-rs/crc32';
import {
  type LogEntry,
  logDataOf,
  nodeFileSystem,
  type StateMachineDataApi,
  type TransactionContext,
  type VirtualFile,
} from 'kontiki';
import { isInMemory } from '../disk.js';
import { ChecksumThreads } from './checksum-threads.js';
import { crcIn } from './large-value.js';

const ENTRIES_PER_FILE = 16;
/** The same number as in the Java state machine. */
const FILES_OPEN = 6;
const CHECKSUM_THREADS = 2;

export interface ValueFilesOptions {
  readonly borrowsData: boolean;
  /** How many files are overwritten in rotation on a tmpfs. */
  readonly rotatedFiles: number;
  /** Whether borrowed values are verified beside the main thread while I/O threads run. */
  readonly verifiesOnThreads: boolean;
}

export const VALUE_FILES_DEFAULTS: ValueFilesOptions = {
  borrowsData: true,
  rotatedFiles: FILES_OPEN,
  verifiesOnThreads: false,
};

/** All groups of a server share these threads. */
let checksumThreads: ChecksumThreads | undefined;

interface ValueFile {
  readonly handle: Promise<VirtualFile>;
  isDirty: boolean;
}

/**
 * Stores large values of one size, several to a file, and verifies their checksums. On a disk all
 * files are kept. A tmpfs is too small for that, so there a few files are overwritten in rotation.
 * A follower may lag by more than those files hold, so each of the load's few distinct values also
 * gets a file of its own there.
 */
export class ValueFiles implements StateMachineDataApi {
  readonly borrowsData: boolean;
  readonly #rotatedFiles: number;
  readonly #threads: ChecksumThreads | undefined;
  readonly #fs = nodeFileSystem();
  readonly #files = new Map<number, ValueFile>();
  /** The writes of the files for distinct values, by their checksums. */
  readonly #distinct = new Map<number, Promise<void>>();
  #directory = '';
  #keepsAll = true;
  #valueBytes = 0;

  constructor({ borrowsData, rotatedFiles, verifiesOnThreads }: ValueFilesOptions) {
    this.borrowsData = borrowsData;
    this.#rotatedFiles = rotatedFiles;
    if (verifiesOnThreads) checksumThreads ??= new ChecksumThreads(CHECKSUM_THREADS);
    this.#threads = verifiesOnThreads ? checksumThreads : undefined;
  }

  async prepare(directory: string): Promise<void> {
    this.#directory = directory;
    await mkdir(directory, { recursive: true });
    this.#keepsAll = !isInMemory(directory);
  }

  async close(): Promise<void> {
    for (const { handle } of this.#files.values()) await (await handle).close();
    this.#files.clear();
  }

  async write(entry: LogEntry, context: TransactionContext): Promise<void> {
    const data = entry.data ?? context.stateMachineData;
    if (data === undefined) return;
    const crc = crcIn(context.logData);
    const actual = this.#threads === undefined ? crc32c(data) : await this.#threads.crcOf(data);
    if (actual !== crc) throw new Error(`entry ${entry.index} is corrupt`);
    if (!this.#keepsAll && !this.#distinct.has(crc)) {
      this.#distinct.set(crc, writeFile(this.#pathOfValue(crc), data));
      await this.#distinct.get(crc);
    }
    this.#valueBytes = data.length;
    const file = this.#fileOf(entry.index);
    file.isDirty = true;
    const handle = await file.handle;
    const position = (entry.index % ENTRIES_PER_FILE) * data.length;
    await handle.writev([data], position);
    // A flush that began before this does not cover it.
    file.isDirty = true;
  }

  /** For a follower that lags beyond the log's cache. Its `write` verifies the checksum. */
  async read(entry: LogEntry): Promise<Uint8Array> {
    if (!this.#keepsAll) {
      const crc = crcIn(logDataOf(entry) ?? new Uint8Array());
      await this.#distinct.get(crc);
      return await readFile(this.#pathOfValue(crc));
    }
    const data = Buffer.allocUnsafe(this.#valueBytes);
    const handle = await this.#fs.open(
      join(this.#directory, `values.${this.#nameOf(entry.index)}`),
      'r',
    );
    try {
      await handle.read(data, (entry.index % ENTRIES_PER_FILE) * data.length);
    } finally {
      await handle.close();
    }
    return data;
  }

  async flush(_index: number): Promise<void> {
    const dirty = [...this.#files.values()].filter(({ isDirty }) => isDirty);
    await Promise.all(
      dirty.map(async (file) => {
        file.isDirty = false;
        await (await file.handle).datasync();
      }),
    );
  }

  async truncate(_index: number): Promise<void> {
    // The replacing entry overwrites the old one.
  }

  #pathOfValue(crc: number): string {
    return join(this.#directory, `value.${crc}`);
  }

  #nameOf(index: number): number {
    const number = Math.floor(index / ENTRIES_PER_FILE);
    return this.#keepsAll ? number : number % this.#rotatedFiles;
  }

  #fileOf(index: number): ValueFile {
    const name = this.#nameOf(index);
    const known = this.#files.get(name);
    if (known !== undefined) return known;
    const handle = this.#fs.open(join(this.#directory, `values.${name}`), 'w+');
    const file = { handle, isDirty: true };
    this.#files.set(name, file);
    for (const [old, { handle: ofOld, isDirty }] of this.#files) {
      if (old > name - FILES_OPEN || isDirty) continue;
      this.#files.delete(old);
      void ofOld.then((opened) => opened.close());
    }
    return file;
  }
}
