import { setTimeout as sleep } from 'node:timers/promises';
import { ClassicLevel } from 'classic-level';
import type { VirtualFileSystem } from 'kontiki';
import { unlessMissing } from '../../../common/files.js';
import { messageOf } from '../../../model/errors.js';
import type { PinnedFolder, StoreFileSystem } from '../../../rpc/file-system.js';
import { corruption, DatabaseError, unavailable } from '../../records.js';
import type { Batch, StoredPage, StoredRange, StoredSnapshot, StoredTable } from '../types.js';
import { fileName, numbersIn } from './files.js';
import { readManifest } from './manifest.js';
import { noteGarbage } from './native-garbage.js';

export interface NativeOptions {
  readonly createIfMissing: boolean;
  readonly cacheSize: number;
  readonly writeBufferSize: number;
  readonly maxFileSize: number;
  readonly compression?: boolean;
}

type Level = ClassicLevel<string, string>;

/** One that is gone has no bytes. */
interface SizedFile {
  readonly name: string;
  readonly sizeBytes: number;
}

const MAX_OPEN_FILES = 256;
const LOG_POLL_MS = 5;
const READ_AHEAD_BYTES = 512 * 1024;
/** An index that points beyond the end of its table, or a table that is gone. */
const LOST_BLOCK = /\.(ldb|sst): (Invalid argument|No such file or directory)$/;

export function inUse(directory: string): DatabaseError {
  const next = 'stop that one, or choose another directory';
  return new DatabaseError(
    'Unavailable',
    `another process uses the database ${directory}: ${next}`,
  );
}

/** They share one thread for their compactions. */
const opened = new Set<NativeRows>();

/** One LevelDB database. It verifies no block that it reads, so its results need a witness. */
export class NativeRows {
  readonly #level: Level;
  readonly fileSystem: VirtualFileSystem;
  readonly directory: string;
  /** LevelDB creates and removes files by path, at any time, on a thread of its own. */
  readonly #pin: PinnedFolder | undefined;
  /** The newest log whose name is durable, as it was after the last batch. */
  #log: SizedFile | undefined;

  private constructor(
    level: Level,
    fileSystem: VirtualFileSystem,
    directory: string,
    pin: PinnedFolder | undefined,
  ) {
    this.#level = level;
    this.fileSystem = fileSystem;
    this.directory = directory;
    this.#pin = pin;
  }

  static async open(
    directory: string,
    fileSystem: VirtualFileSystem & Partial<Pick<StoreFileSystem, 'pin'>>,
    options: NativeOptions,
  ): Promise<NativeRows> {
    let pin: PinnedFolder | undefined;
    try {
      if (options.createIfMissing) await fileSystem.mkdir(directory, { recursive: true });
      pin = await fileSystem.pin?.(directory);
    } catch (error) {
      throw unavailable(directory, error);
    }
    const location = pin?.nativePath ?? directory;
    const level: Level = new ClassicLevel(location, { ...options, maxOpenFiles: MAX_OPEN_FILES });
    const rows = new NativeRows(level, fileSystem, directory, pin);
    await level.open().catch(async (error) => {
      await pin?.release();
      rows.#fail(error);
    });
    opened.add(rows);
    return rows;
  }

  /** The newest table of each database, which is the one that a compaction writes. */
  static async activity(): Promise<string> {
    return JSON.stringify(await Promise.all([...opened].map((rows) => rows.#newest('ldb'))));
  }

  async tables(): Promise<StoredTable[]> {
    return (await readManifest(this.fileSystem, this.directory)).tables;
  }

  snapshot(): StoredSnapshot {
    const snapshot = this.#level.snapshot();
    const options = { snapshot };
    return {
      getMany: (keys) => this.#level.getMany(keys as string[], options).catch(this.#fail),
      scan: (range, count) => this.#scan(snapshot, range, count).catch(this.#fail),
      close: () => snapshot.close(),
    };
  }

  async write(rows: Batch): Promise<void> {
    const batch = this.#level.batch();
    for (const [key, record] of rows) {
      if (record === undefined) batch.del(key);
      else batch.put(key, record);
    }
    await batch.write({ sync: true }).catch(this.#fail);
    noteGarbage(rows);
    // A batch lies in one log, and LevelDB does not sync the directory entry of a new one.
    const before = this.#log;
    this.#log = before && (await this.#sized(before.name));
    if (before && this.#log && this.#log.sizeBytes > before.sizeBytes) return;
    this.#log = await this.#newest('log');
    await this.fileSystem.syncDirectory(this.directory);
  }

  /** The bytes that its tables have for a range of keys, deleted rows included. */
  bytesBetween(from: string, end: string): Promise<number> {
    return this.#level.approximateSize(from, end).catch(this.#fail);
  }

  /** Resolves when later batches go to a new log. */
  async beginCompaction(from: string, end: string): Promise<{ readonly done: Promise<void> }> {
    const { name } = await this.#newest('log');
    const done = this.#level.compactRange(from, end).catch(this.#fail);
    const isRunning = () => Promise.race([done, sleep(LOG_POLL_MS, true)]);
    while ((await isRunning()) && (await this.#newest('log')).name === name);
    return { done };
  }

  async close(): Promise<void> {
    await this.#level.close();
    opened.delete(this);
    await this.#pin?.release();
  }

  async #newest(kind: 'log' | 'ldb'): Promise<SizedFile> {
    const numbers = await numbersIn(this.fileSystem, this.directory, kind);
    return await this.#sized(fileName(numbers.at(-1) ?? 0, kind));
  }

  async #sized(name: string): Promise<SizedFile> {
    const found = await unlessMissing(this.fileSystem.stat(`${this.directory}/${name}`));
    return { name, sizeBytes: found?.sizeBytes ?? 0 };
  }

  /** A new iterator seeks on another thread, whereas `seek` would read on this one. */
  async #scan(
    snapshot: ReturnType<Level['snapshot']>,
    { from, end, isBulk }: StoredRange,
    count: number,
  ): Promise<StoredPage> {
    const limits = { gte: from, lt: end, highWaterMarkBytes: READ_AHEAD_BYTES };
    const iterator = this.#level.iterator({ ...limits, snapshot, fillCache: isBulk !== true });
    try {
      const rows = await iterator.nextv(count);
      noteGarbage(rows);
      // A short page has met the end or the limit in bytes.
      return { rows, isLast: rows.length < count && (await iterator.nextv(1)).length === 0 };
    } finally {
      await iterator.close();
    }
  }

  readonly #fail = (error: unknown): never => {
    const directory = this.directory;
    const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
    if (cause instanceof Error)
      cause.message = cause.message.split(this.#level.location).join(directory);
    const code = (cause as { code?: unknown } | undefined)?.code;
    if (code === 'LEVEL_CORRUPTION' || LOST_BLOCK.test(messageOf(cause))) {
      throw corruption(directory, messageOf(cause), cause);
    }
    throw code === 'LEVEL_LOCKED' ? inUse(directory) : unavailable(directory, cause);
  };
}
