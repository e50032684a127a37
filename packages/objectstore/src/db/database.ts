import type { Runtime, Timer } from 'kontiki';
import { dirname } from 'kontiki/internal';
import { loopSize } from '../common/loop-size.js';
import { pacer } from '../common/time.js';
import { StoreError } from '../model/errors.js';
import type { ControlRequest } from '../rpc/control/control-protocol.js';
import { EVERYTHING, pagerOf } from './engine/pages.js';
import type { DatabaseStorage, StoredRow, StoredRows } from './engine/types.js';
import { FlushedRows } from './flushed-rows.js';
import { FLUSHES } from './flushes.js';
import { FORMAT, isReadable } from './format.js';
import { numberKey, numberOfKey } from './keys.js';
import { LEVEL, RELEASE_LEVEL } from './levels.js';
import { type Change, Overlay, PendingChanges } from './pending.js';
import { APPLIED, PERIOD } from './positions.js';
import { corruption, DatabaseError, encodeRecord, unavailable } from './records.js';
import type { RowStamps } from './row-stamps.js';
import type { Reader, ResidentTable, Savepoints, Table, Transaction } from './types.js';
import { type Moment, ReadView, run, type ViewSource, WriteView } from './view.js';

export interface DatabaseOptions {
  /** Its parent must exist. */
  readonly directory: string;
  /** What the database holds, and the version of its rows. Anything else is refused. */
  readonly format: { readonly name: string; readonly version: number };
  /** The tables for `get`, beside those that every database has. */
  readonly resident?: readonly ResidentTable<unknown>[] | undefined;
  readonly storage: DatabaseStorage;
  /** Why there must be a database already. Without this, a missing one is created. */
  readonly mustExist?: string | undefined;
  /** All its files are verified before it opens. */
  readonly isThorough?: boolean;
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

export interface WriteOptions {
  /** If a crash loses the changes, the next startup makes them again, from a log or a trailer. */
  readonly isRepeatable?: boolean;
}

/** The stored rows of one moment, in pages. An empty page is the end. */
export interface Records {
  next(count: number): Promise<StoredRow[]>;
  close(): Promise<void>;
}

const FLUSH_DELAY_MS = 1000;
const FLUSH_CHANGES = loopSize(4096, 16);
const PACED_ROWS = 256;
/** Above this, `capacity` makes writers wait. */
const MAX_PENDING_CHANGES = 65_536;

/**
 * An ordered key-value store on an engine. Writes go to a buffer that reads see at once, and reach
 * the disk within about a second, in atomic, synced batches. Repeatable writes may wait for the
 * next checkpoint instead. After a crash the state is that of some earlier moment between two
 * transactions. No read blocks the thread.
 */
export class Database {
  readonly #options: DatabaseOptions;
  readonly #source: ViewSource;
  readonly #rows: StoredRows;
  /** A transaction that never writes. */
  readonly #live: WriteView;
  /** The changes that no flush has taken yet. `#latest` has them until they are on disk. */
  #unflushed = new PendingChanges();
  #latest: Moment;
  /** The last transaction after which a reader has begun. */
  #lastPinned = -1;
  /** By table, the key below which `discardBelow` has left nothing. */
  readonly #discarded = new Map<string, string>();
  #flushCount = 0;
  #flushing: Promise<void> = Promise.resolve();
  #nextFlush: Promise<void> | undefined;
  #due: Timer | undefined;
  /** Whether a startup could make all changes in `#unflushed` again. */
  #isRepeatable = true;
  #failure: Error | undefined;
  #isOpen = false;

  private constructor(options: DatabaseOptions, rows: StoredRows) {
    this.#options = options;
    this.#rows = rows;
    const context = {
      directory: options.directory,
      timers: options.runtime.timers,
      assertUsable: () => void this.#usable(),
      failed: (error: unknown) => this.#fail(error),
    };
    const flushed = new FlushedRows(context, rows, options.storage.engine.cacheBytes);
    this.#latest = { pending: new Overlay([this.#unflushed], 0), stored: flushed.current };
    this.#source = { flushed, latest: () => this.#usable(), pin: () => this.#pin() };
    this.#live = new WriteView(this.#source);
  }

  /** Opens or creates a database. Rejects with `Corrupt` or `UnsupportedFormat`. */
  static async open(options: DatabaseOptions): Promise<Database> {
    const rows = await openRows(options).catch((error) => {
      throw unavailable(options.directory, error);
    });
    const database = new Database(options, rows);
    try {
      const tables = [FORMAT, LEVEL, APPLIED, PERIOD, ...(options.resident ?? [])];
      for (const table of tables) await database.#source.flushed.keep(table);
      await database.#check();
    } catch (error) {
      await rows.close();
      throw error;
    }
    database.#isOpen = true;
    return database;
  }

  get<Row>(rows: ResidentTable<Row>, key: string): Row | undefined {
    return this.#live.get(rows, key);
  }

  /** The row as it is at the call. */
  load<Row>(rows: Table<Row>, key: string): Promise<Row | undefined> {
    return this.#live.load(rows, key);
  }

  /** Undefined if the row must be loaded. */
  peek<Row>(rows: Table<Row>, key: string): { readonly row: Row | undefined } | undefined {
    return this.#live.peek(rows.prefix + key) as { row: Row } | undefined;
  }

  /** Runs `body` on the present state. It may be asynchronous. */
  read<Result>(body: (reader: Reader) => Result, onRead?: ControlRequest['onRead']): Result {
    return run(new ReadView(this.#source, onRead), body);
  }

  /** Like `read`, but each read sees the latest state, and so its row stays in the cache. */
  readAhead<Result>(body: (reader: Reader) => Result): Result {
    return run(new WriteView(this.#source), body);
  }

  /**
   * Applies the changes of `body` when it has finished, unless it throws. If it is asynchronous,
   * the caller keeps other writers away from its rows meanwhile.
   */
  write<Result>(body: (tx: Transaction & Savepoints) => Result, options?: WriteOptions): Result {
    this.#usable();
    const commit = (view: WriteView): void => this.#commit(view.changes, options?.isRepeatable);
    return run(new WriteView(this.#source), body, commit);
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
    const count = this.#latest.pending.layers.reduce((sum, { latest }) => sum + latest.size, 0);
    return count > maxPendingChanges ? this.flush() : undefined;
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

  /** Resolves when no crash can undo an earlier write, because it is durable or repeatable. */
  secure(): Promise<void> {
    return this.#isRepeatable && this.#failure === undefined ? this.#flushing : this.flush();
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
    const stored = this.#usable().stored.retain();
    return { next: pagerOf(stored, EVERYTHING), close: async () => stored.release() };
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
      this.#due?.cancel();
      // `onFailure` has reported a flush that fails.
      await this.#flushing.catch(() => undefined);
      await this.#source.flushed.close();
    }
  }

  #usable(): Moment {
    if (this.#failure !== undefined) throw this.#failure;
    return this.#latest;
  }

  #pin(): Moment {
    const moment = this.#usable();
    this.#lastPinned = moment.pending.sequence;
    moment.stored.retain();
    return moment;
  }

  #setLatest(layers: readonly PendingChanges[], sequence = this.#latest.pending.sequence): void {
    this.#latest = { pending: new Overlay(layers, sequence), stored: this.#source.flushed.current };
  }

  #takeUnflushed(): ReadonlyMap<string, Change> {
    const { latest } = this.#unflushed;
    this.#unflushed = new PendingChanges();
    this.#isRepeatable = true;
    this.#setLatest([this.#unflushed, ...this.#latest.pending.layers]);
    return latest;
  }

  #commit(changes: ReadonlyMap<string, Change>, isRepeatable = false): void {
    const { layers, sequence } = this.#usable().pending;
    if (changes.size === 0) return;
    const { stamps } = this.#options;
    for (const [key, change] of changes) {
      stamps?.raise(key);
      this.#unflushed.set(key, change.row, sequence + 1, this.#lastPinned);
    }
    this.#setLatest(layers, sequence + 1);
    this.#isRepeatable &&= isRepeatable;
    if (this.#unflushed.latest.size >= FLUSH_CHANGES) this.#flushInBackground();
    else if (this.#due === undefined) this.#flushLater(0);
  }

  /** A failure has reached `onFailure` by the time the promise rejects. */
  readonly #flushInBackground = (): void => void this.flush().catch(() => undefined);

  /** Checks each second whether the flush may still wait, since a metadata copy can fail. */
  #flushLater(waitedMs: number): void {
    const { runtime, storage } = this.#options;
    const onDue = (): void => {
      const mostMs = this.#isRepeatable ? storage.engine.checkpointMs?.() : undefined;
      if (waitedMs + FLUSH_DELAY_MS < (mostMs ?? 0)) this.#flushLater(waitedMs + FLUSH_DELAY_MS);
      else this.#flushInBackground();
    };
    this.#due = runtime.timers.schedule(FLUSH_DELAY_MS, onDue, true);
  }

  async #flush(): Promise<void> {
    this.#due?.cancel();
    this.#due = undefined;
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#unflushed.latest.size === 0) return;
    let changes = this.#takeUnflushed();
    while ((await this.#options.beforeFlush?.()) === 'again') {
      changes = new Map([...changes, ...this.#takeUnflushed()]);
    }
    const batch = new Map<string, string | undefined>();
    const pause = pacer(this.#options.runtime);
    for (const [key, { row }] of changes) {
      batch.set(key, row === undefined ? undefined : encodeRecord(key, row));
      if (batch.size % PACED_ROWS === 0) await pause();
    }
    batch.set(FLUSHES.prefix + numberKey(this.#flushCount), undefined);
    const marker = FLUSHES.prefix + numberKey(++this.#flushCount);
    batch.set(marker, encodeRecord(marker, true));
    await this.#rows.write(batch);
    this.#source.flushed.advance(changes, batch);
    this.#setLatest([this.#unflushed]);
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
  return await engine.open(directory, fileSystem, options.isThorough);
}
