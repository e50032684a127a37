import { dirname } from 'node:path';
import type { Runtime, Timer } from 'kontiki';
import { loopSize } from '../common/loop-size.js';
import { StoreError } from '../model/errors.js';
import type { Change } from './cursor.js';
import type { DatabaseStorage, StoredRow, StoredRows } from './engine/types.js';
import { FLUSHES } from './flushes.js';
import { FORMAT, isReadable } from './format.js';
import { endOfPrefix, numberKey, numberOfKey } from './keys.js';
import { RELEASE_LEVEL } from './levels.js';
import { PendingChanges } from './pending.js';
import { corruption, DatabaseError, encodeRecord, unavailable } from './records.js';
import type { RowStamps } from './row-stamps.js';
import type { Reader, Table, Transaction } from './types.js';
import { View, type ViewSource } from './view.js';

export interface DatabaseOptions {
  /** Its parent must exist. */
  readonly directory: string;
  /** What the database holds, and the version of its rows. Anything else is refused. */
  readonly format: { readonly name: string; readonly version: number };
  readonly storage: DatabaseStorage;
  /** Why there must be a database already. Without this, a missing one is created. */
  readonly mustExist?: string | undefined;
  readonly runtime: Runtime;
  /**
   * Awaited before each flush, after its changes are chosen: for files that those changes refer to
   * and that must be durable first. If one is not, it records that, and resolves to `again`. The
   * flush then also takes all changes up to that record, so that no crash separates the two.
   */
  readonly beforeFlush?: () => Promise<'again' | undefined>;
  /** Told of each change before anything can read it, and of the database's end. */
  readonly stamps?: Pick<RowStamps, 'raise' | 'raiseAll'> | undefined;
  /** Called once, when a read or a flush fails. The database then refuses all use. */
  readonly onFailure: (error: Error) => void;
}

/** The stored rows of one moment, in pages. An empty page is the end. */
export interface Records {
  next(count: number): Promise<StoredRow[]>;
  close(): Promise<void>;
}

const FLUSH_DELAY_MS = 1000;
const FLUSH_CHANGES = loopSize(4096, 16);
/** Above this, `capacity` makes writers wait. */
const MAX_PENDING_CHANGES = 65_536;

/**
 * An ordered key-value store on an engine. Writes go to a buffer that reads see at once, and reach
 * the disk within about a second, in atomic, synced batches. After a crash the state is that of
 * some earlier moment between two transactions.
 */
export class Database {
  readonly #options: DatabaseOptions;
  readonly #source: ViewSource;
  /** The changes that no flush has taken yet. `#source.pending` has them until they are on disk. */
  #unflushed = new Map<string, Change>();
  /** By table, the key below which `discardBelow` has left nothing. */
  readonly #discarded = new Map<string, string>();
  #flushCount = 0;
  #flushing: Promise<void> = Promise.resolve();
  #nextFlush: Promise<void> | undefined;
  #timer: Timer | undefined;
  #failure: Error | undefined;
  #isOpen = false;

  private constructor(options: DatabaseOptions, rows: StoredRows) {
    this.#options = options;
    this.#source = {
      directory: options.directory,
      rows,
      pending: new PendingChanges(),
      cache: new Map(),
      failed: (error) => this.#fail(error),
    };
  }

  /** Opens or creates a database. Rejects with `Corrupt` or `UnsupportedFormat`. */
  static async open(options: DatabaseOptions): Promise<Database> {
    const rows = await openRows(options).catch((error) => {
      throw unavailable(options.directory, error);
    });
    const database = new Database(options, rows);
    try {
      await database.#check();
    } catch (error) {
      await rows.close();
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

  /** All rows of a table that fits in memory, or those of its keys that have a prefix. */
  all<Row>(rows: Table<Row>, prefix = ''): Promise<(readonly [string, Row])[]> {
    return this.read((reader) => reader.scan(rows, { prefix }).take(Number.MAX_SAFE_INTEGER));
  }

  /** The rows of a range, each page read by itself. A page may be outdated when it is used. */
  async *pages<Row>(rows: Table<Row>, first: { prefix: string; from?: string }, size: number) {
    for (let range = first; ; ) {
      const page = await this.read((reader) => reader.scan(rows, range).take(size));
      yield page;
      if (page.length < size) return;
      range = { prefix: first.prefix, from: `${page.at(-1)?.[0]}\0` };
    }
  }

  /** A promise to wait for, if the disk is too far behind. */
  capacity(): Promise<void> | undefined {
    const { maxPendingChanges = MAX_PENDING_CHANGES } = this.#options.storage.engine;
    return this.#source.pending.size > maxPendingChanges ? this.flush() : undefined;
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

  /** Deletes rows that nobody reads or writes any more, a batch at a time. */
  async discardBelow<Row>(rows: Table<Row>, to: string): Promise<void> {
    let from = this.#discarded.get(rows.prefix) ?? '';
    while (from < to) {
      const found = await this.read((reader) =>
        reader.scan(rows, { from, to }).take(FLUSH_CHANGES),
      );
      this.write((tx) => {
        for (const [key] of found) tx.delete(rows, key);
      });
      await this.flush();
      from = found.at(-1)?.[0] ?? to;
    }
    this.#discarded.set(rows.prefix, from);
  }

  /** All flushed rows as they are stored, from one moment, for a copy. The caller closes it. */
  records(): Records {
    if (this.#failure !== undefined) throw this.#failure;
    const snapshot = this.#source.rows.snapshot();
    const cursor = snapshot.scan({ from: '', end: endOfPrefix(''), isBulk: true });
    return {
      next: async (count) => {
        const page = await cursor.next(count).catch((error) => void this.#fail(error));
        if (page === undefined || this.#failure !== undefined) throw this.#failure;
        return page;
      },
      close: () => snapshot.close(),
    };
  }

  /** Stops the database as corrupt, for a reason that its files do not show. */
  condemn(what: string): void {
    this.#fail(corruption(this.#options.directory, what));
  }

  /** Flushes, unless the database has failed. */
  async close(): Promise<void> {
    try {
      if (this.#failure === undefined) await this.flush();
    } finally {
      this.#isOpen = false;
      this.#failure ??= new DatabaseError('Closed', `${this.#options.directory} is closed`);
      this.#options.stamps?.raiseAll();
      this.#timer?.cancel();
      // `onFailure` has reported a flush that fails.
      await this.#flushing.catch(() => undefined);
      await this.#source.rows.close();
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
    const { stamps } = this.#options;
    for (const [key, change] of changes) {
      stamps?.raise(key);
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
    const { rows, pending, cache } = this.#source;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#failure !== undefined) throw this.#failure;
    const changes = this.#unflushed;
    if (changes.size === 0) return;
    this.#unflushed = new Map();
    while ((await this.#options.beforeFlush?.()) === 'again') {
      for (const [key, change] of this.#unflushed) changes.set(key, change);
      this.#unflushed = new Map();
    }
    const batch = new Map<string, string | undefined>();
    for (const [key, { row }] of changes) {
      batch.set(key, row === undefined ? undefined : encodeRecord(key, row));
    }
    batch.set(FLUSHES.prefix + numberKey(this.#flushCount), undefined);
    const marker = FLUSHES.prefix + numberKey(++this.#flushCount);
    batch.set(marker, encodeRecord(marker, true));
    await rows.write(batch);
    for (const [key, change] of changes) {
      if (pending.get(key) !== change) continue;
      pending.delete(key);
      cache.delete(key);
    }
  }

  async #check(): Promise<void> {
    const { directory, format } = this.#options;
    const found = this.get(FORMAT, '');
    if (found !== undefined && !isReadable(found, format)) {
      throw new StoreError(
        'UnsupportedFormat',
        `${directory} holds ${found.name} data of version ${found.version}, and this release ` +
          `reads ${format.name} data of version ${format.version}, up to level ${RELEASE_LEVEL}. ` +
          'Start the release that wrote it',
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
  }

  #fail(cause: unknown): Error {
    if (this.#failure !== undefined) return this.#failure;
    this.#failure = unavailable(this.#options.directory, cause);
    this.#options.stamps?.raiseAll();
    if (this.#isOpen) this.#options.onFailure(this.#failure);
    return this.#failure;
  }
}

/** A new database gets its name only when it is whole, so a crash never leaves half of one. */
async function openRows(options: DatabaseOptions): Promise<StoredRows> {
  const { directory, format, mustExist } = options;
  const { engine, fileSystem } = options.storage;
  const exists = await fileSystem.exists(directory);
  if (!exists || (await fileSystem.list(directory)).length === 0) {
    if (mustExist !== undefined) throw corruption(directory, `it is missing, and ${mustExist}`);
    const staged = `${directory}.new`;
    await fileSystem.removeTree(staged);
    await fileSystem.mkdir(staged, { recursive: false });
    const first: [string, unknown][] = [
      [FORMAT.prefix, format],
      [FLUSHES.prefix + numberKey(1), true],
    ];
    const rows = await engine.create(staged, fileSystem);
    await rows
      .write(new Map(first.map(([key, row]) => [key, encodeRecord(key, row)])))
      .finally(() => rows.close());
    if (exists) await fileSystem.removeTree(directory);
    await fileSystem.rename(staged, directory);
  }
  // Also if a process died between a rename and this call.
  await fileSystem.syncDirectory(dirname(directory));
  return await engine.open(directory, fileSystem);
}
