import { ClassicLevel } from 'classic-level';
import { nodeFileSystem, type Runtime, type Timer } from 'kontiki';
import { messageOf, StoreError } from '../model/errors.js';
import type { Change } from './cursor.js';
import { numberKey, numberOfKey } from './keys.js';
import { PendingChanges } from './pending.js';
import { corruption, DatabaseError, encodeRecord } from './records.js';
import { type Reader, type Table, type Transaction, table } from './types.js';
import { type Level, View, type ViewSource } from './view.js';

export interface DatabaseOptions {
  /** Its parent must exist. */
  readonly directory: string;
  /** What the database holds, and the version of its rows. Anything else is refused. */
  readonly format: { readonly name: string; readonly version: number };
  readonly runtime: Runtime;
  /**
   * Awaited before each flush, after its changes are chosen: for files that those changes refer to
   * and that must be durable first.
   */
  readonly beforeFlush?: () => Promise<void>;
  /** Called once, when a read or a flush fails. The database then refuses all use. */
  readonly onFailure: (error: Error) => void;
}

const FORMAT = table<DatabaseOptions['format']>('_format');
/**
 * One row, which each flush replaces by the next. LevelDB silently skips a corrupt batch of its
 * log; the row that this batch should have deleted gives it away.
 */
const FLUSHES = table<true>('_flush');

const FLUSH_DELAY_MS = 1000;
const FLUSH_CHANGES = 4096;
/** Above this, `capacity` makes writers wait. */
const MAX_PENDING_CHANGES = 65_536;

export const LEVEL_OPTIONS = { cacheSize: 8 * 1024 * 1024, maxOpenFiles: 256 } as const;

/**
 * An ordered key-value store on LevelDB. Writes go to a buffer that reads see at once, and reach
 * the disk within about a second, in atomic, synced batches. After a crash the state is that of
 * some earlier moment between two transactions.
 */
export class Database {
  readonly #options: DatabaseOptions;
  readonly #source: ViewSource;
  /** The changes that no flush has taken yet. `#source.pending` has them until they are on disk. */
  #unflushed = new Map<string, Change>();
  #flushCount = 0;
  #flushing: Promise<void> = Promise.resolve();
  #nextFlush: Promise<void> | undefined;
  #timer: Timer | undefined;
  #failure: Error | undefined;
  #isOpen = false;

  private constructor(options: DatabaseOptions, level: Level) {
    this.#options = options;
    this.#source = {
      directory: options.directory,
      level,
      pending: new PendingChanges(),
      cache: new Map(),
      failed: (error) => this.#fail(error),
    };
  }

  /** Opens or creates a database. Rejects with `Corrupt` or `UnsupportedFormat`. */
  static async open(options: DatabaseOptions): Promise<Database> {
    const level: Level = new ClassicLevel(options.directory, LEVEL_OPTIONS);
    try {
      await level.open();
    } catch (error) {
      throw levelError(options.directory, error);
    }
    const database = new Database(options, level);
    try {
      await database.#check();
    } catch (error) {
      await level.close();
      throw error;
    }
    database.#isOpen = true;
    return database;
  }

  get<Row>(rows: Table<Row>, key: string): Row | undefined {
    return this.#view().get(rows, key);
  }

  /** Runs `body` on one consistent state. It may be asynchronous. */
  read<Result>(body: (reader: Reader) => Result): Result {
    return this.#run(body, () => undefined);
  }

  /**
   * Applies the changes of `body` when it has finished, unless it throws. If it is asynchronous,
   * the caller keeps other writers away from its rows meanwhile.
   */
  write<Result>(body: (tx: Transaction) => Result): Result {
    return this.#run(body, (view) => this.#commit(view.changes));
  }

  /** A promise to wait for, if the disk is too far behind. */
  capacity(): Promise<void> | undefined {
    return this.#source.pending.size > MAX_PENDING_CHANGES ? this.flush() : undefined;
  }

  /** Resolves when all earlier writes are durable. Concurrent callers share one batch. */
  flush(): Promise<void> {
    this.#nextFlush ??= this.#flushing.then(() => {
      this.#nextFlush = undefined;
      this.#flushing = this.#flush().catch((error) => {
        throw this.#fail(error);
      });
      return this.#flushing;
    });
    return this.#nextFlush;
  }

  /** Deletes flushed rows that nobody reads any more, outside any transaction. */
  async discardBelow<Row>(rows: Table<Row>, key: string): Promise<void> {
    await this.#source.level.clear({ gte: rows.prefix, lt: rows.prefix + key }).catch((error) => {
      throw this.#fail(error);
    });
  }

  /** All flushed rows as they are stored, from one moment, for a copy. The caller closes it. */
  records(): { nextv(count: number): Promise<[string, string][]>; close(): Promise<void> } {
    return this.#source.level.iterator({ highWaterMarkBytes: 1024 * 1024, fillCache: false });
  }

  /** Flushes, unless the database has failed. */
  async close(): Promise<void> {
    try {
      if (this.#failure === undefined) await this.flush();
    } finally {
      this.#isOpen = false;
      this.#failure ??= new DatabaseError('Closed', `${this.#options.directory} is closed`);
      this.#timer?.cancel();
      await this.#source.level.close();
    }
  }

  #view(): View {
    if (this.#failure !== undefined) throw this.#failure;
    return new View(this.#source);
  }

  #run<Result>(body: (view: View) => Result, succeeded: (view: View) => void): Result {
    const view = this.#view();
    let result: Result;
    try {
      result = body(view);
    } catch (error) {
      view.close();
      throw error;
    }
    if (result instanceof Promise) {
      const finished = result.then((value: unknown) => {
        succeeded(view);
        return value;
      });
      return finished.finally(() => view.close()) as Result;
    }
    view.close();
    succeeded(view);
    return result;
  }

  #commit(changes: ReadonlyMap<string, Change>): void {
    if (this.#failure !== undefined) throw this.#failure;
    if (changes.size === 0) return;
    for (const [key, change] of changes) {
      this.#source.pending.set(key, change);
      this.#unflushed.set(key, change);
    }
    // A failure has reached `onFailure` by the time the promise rejects.
    const flushInBackground = (): void => void this.flush().catch(() => undefined);
    if (this.#unflushed.size >= FLUSH_CHANGES) flushInBackground();
    else
      this.#timer ??= this.#options.runtime.timers.schedule(
        FLUSH_DELAY_MS,
        flushInBackground,
        true,
      );
  }

  async #flush(): Promise<void> {
    const { level, pending, cache, directory } = this.#source;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#failure !== undefined) throw this.#failure;
    const changes = this.#unflushed;
    if (changes.size === 0) return;
    this.#unflushed = new Map();
    await this.#options.beforeFlush?.();
    const batch = level.batch();
    for (const [key, { row }] of changes) {
      if (row === undefined) batch.del(key);
      else batch.put(key, encodeRecord(key, row));
    }
    batch.del(FLUSHES.prefix + numberKey(this.#flushCount));
    const marker = FLUSHES.prefix + numberKey(++this.#flushCount);
    batch.put(marker, encodeRecord(marker, true));
    await batch.write({ sync: true });
    // LevelDB does not sync the directory entry of a new log file.
    await nodeFileSystem().syncDirectory(directory);
    for (const [key, change] of changes) {
      if (pending.get(key) !== change) continue;
      pending.delete(key);
      cache.delete(key);
    }
  }

  async #check(): Promise<void> {
    const { directory, format } = this.#options;
    const found = this.get(FORMAT, '');
    if (found !== undefined && (found.name !== format.name || found.version !== format.version)) {
      throw new StoreError(
        'UnsupportedFormat',
        `${directory} holds ${found.name} data of version ${found.version}, and this release ` +
          `reads ${format.name} data of version ${format.version}. Start the release that wrote it`,
      );
    }
    const flushes = await this.read((reader) => reader.scan(FLUSHES).take(2));
    if (flushes.length !== (found === undefined ? 0 : 1)) {
      throw corruption(directory, 'a batch of writes is missing');
    }
    this.#flushCount = flushes[0] === undefined ? 0 : numberOfKey(flushes[0][0]);
    if (found !== undefined) return;
    this.write((tx) => tx.put(FORMAT, '', format));
    await this.flush();
    await nodeFileSystem().syncDirectory(`${directory}/..`);
  }

  #fail(cause: unknown): Error {
    if (this.#failure !== undefined) return this.#failure;
    this.#failure = levelError(this.#options.directory, cause);
    if (this.#isOpen) this.#options.onFailure(this.#failure);
    return this.#failure;
  }
}

function levelError(directory: string, error: unknown): DatabaseError {
  if (error instanceof DatabaseError) return error;
  const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
  const code = (cause as { code?: unknown } | undefined)?.code;
  if (code === 'LEVEL_CORRUPTION') return corruption(directory, messageOf(cause), cause);
  const next =
    code === 'LEVEL_LOCKED'
      ? 'Another process uses it: stop that one, or choose another directory'
      : 'Check that its disk works and has free space, then restart the node';
  const message = `the database ${directory} failed: ${messageOf(cause)}. ${next}`;
  return new DatabaseError('Unavailable', message, { cause });
}
