import type { Timer, Timers } from '../common/runtime.js';
import { RaftIOException } from '../protocol/exceptions.js';
import { Semaphore } from '../runtime/semaphore.js';
import { dirname } from '../storage/paths.js';
import { QueryTimeoutError, UnsupportedSqlError } from '../typed/errors.js';
import type { Program } from '../typed/program.js';
import { executorOf } from './database.js';
import type { Driver } from './driver.js';
import { limitsOf } from './limits.js';
import { ReaderProcess } from './reader-process.js';
import { objectsOf, type Table, type Wanted } from './rows.js';
import { initialSession } from './session.js';
import { ONE_STATEMENT, parseSql, QUERY_WRITES } from './sql-text.js';
import type { SlowSqlDatabase, SqlParameters } from './types.js';
import { boundValues } from './values.js';

const IDLE_MS = 60_000;

type Read = (sql: string, given: SqlParameters, wanted: Wanted) => Promise<Table>;
export type SlowWork = (database: SlowSqlDatabase) => unknown;

export interface SlowQueriesOptions {
  readonly driver: Driver;
  readonly path: string;
  readonly timers: Timers;
  /** Whether the first command has created the tables. */
  hasTables(): boolean;
  /** Runs `work` once other connections see all commands so far. The signal says that it closes. */
  whileReading<Result>(work: (signal: AbortSignal) => Promise<Result>): Promise<Result>;
  onCorruption(error: Error): void;
}

/** A query that has ended may leave reads behind, whose errors must not end the process. */
function handled<Result>(promise: Promise<Result>): Promise<Result> {
  promise.catch(() => undefined);
  return promise;
}

function slowDatabaseOf(read: Read): SlowSqlDatabase {
  const objects = async (sql: string, given: SqlParameters, wanted: Wanted) =>
    objectsOf(await read(sql, given, wanted), true);
  return {
    get: <Row>(sql: string, ...given: SqlParameters) =>
      handled(objects(sql, given, 'first').then(([row]) => row as Row | undefined)),
    all: <Row>(sql: string, ...given: SqlParameters) =>
      handled(objects(sql, given, 'all') as Promise<Row[]>),
    values: <Row>(sql: string, ...given: SqlParameters) =>
      handled(read(sql, given, 'all').then(({ rows }) => rows as Row[])),
  };
}

/** Settles like `work`, or rejects as soon as `signal` aborts. */
function unlessAborted<Result>(signal: AbortSignal, work: () => Result): Promise<Awaited<Result>> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    signal.addEventListener('abort', () => reject(signal.reason), { once: true });
    Promise.resolve(work()).then(resolve, reject);
  });
}

/**
 * Runs the slow queries of one database. They take turns: reads that always overlap would let no
 * checkpoint complete, and the write-ahead log would grow without an end.
 */
export class SlowQueries {
  readonly #options: SlowQueriesOptions;
  readonly #turns = new Semaphore(1);
  #reader: ReaderProcess | undefined;
  #idleTimer: Timer | undefined;

  constructor(options: SlowQueriesOptions) {
    this.#options = options;
  }

  /** Resolves to undefined if the state has another version than `program` by now. */
  async run(program: Program, work: SlowWork): Promise<{ result: unknown } | undefined> {
    const { slowQueryMs } = limitsOf(program);
    const deadline = new AbortController();
    const timer = this.#options.timers.schedule(slowQueryMs, () => {
      const text = `the query has waited and run for ${slowQueryMs} ms, and was ended`;
      deadline.abort(new QueryTimeoutError(`${text}: add an index, or raise limits.slowQueryMs`));
    });
    const inTurn = () => {
      deadline.signal.throwIfAborted();
      if (!this.#options.hasTables()) return this.#runOnEmpty(program, work, deadline.signal);
      return this.#options.whileReading((closing) =>
        this.#runInReader(program, work, AbortSignal.any([deadline.signal, closing])),
      );
    };
    try {
      return await unlessAborted(deadline.signal, () => this.#turns.run(inTurn));
    } finally {
      timer.cancel();
    }
  }

  /** Call it when no query runs any more. */
  async close(): Promise<void> {
    this.#idleTimer?.cancel();
    this.#reader?.kill(new RaftIOException('the database is closed'));
    await this.#reader?.exited;
  }

  async #runOnEmpty(program: Program, work: SlowWork, signal: AbortSignal) {
    const session = initialSession(this.#options.driver, program);
    const { root, end } = session.begin('query', program);
    const read: Read = async (...what) => executorOf(root, 'a slow query').execute(...what);
    try {
      return { result: await unlessAborted(signal, () => work(slowDatabaseOf(read))) };
    } finally {
      end();
      session.close();
    }
  }

  async #runInReader(program: Program, work: SlowWork, signal: AbortSignal) {
    const { driver, path, timers } = this.#options;
    signal.throwIfAborted();
    this.#idleTimer?.cancel();
    const reader = this.#reader?.isAlive ? this.#reader : new ReaderProcess();
    this.#reader = reader;
    const kill = (): void => reader.kill(signal.reason);
    signal.addEventListener('abort', kill);
    let isOpen = true;
    const read: Read = async (...what) => {
      if (isOpen) return this.#read(reader, ...what);
      throw new UnsupportedSqlError('the database may be used only until its query returns');
    };
    try {
      const [location, limits] = [driver.location, limitsOf(program).query];
      const begin = { kind: 'begin', location, directory: dirname(path), path, limits } as const;
      if ((await reader.ask(begin)) !== program.version) return undefined;
      return { result: await unlessAborted(signal, () => work(slowDatabaseOf(read))) };
    } finally {
      isOpen = false;
      await reader.ask({ kind: 'end' }).catch((error: Error) => {
        reader.kill(error);
        return reader.exited;
      });
      signal.removeEventListener('abort', kill);
      this.#idleTimer = timers.schedule(IDLE_MS, () => void this.close(), true);
    }
  }

  async #read(reader: ReaderProcess, text: string, given: SqlParameters, wanted: Wanted) {
    const [sql, second] = parseSql(text);
    if (sql === undefined || second !== undefined) throw new UnsupportedSqlError(ONE_STATEMENT);
    if (sql.effect !== 'none') throw new UnsupportedSqlError(QUERY_WRITES);
    const values = boundValues(sql, given, this.#options.driver.cutsText);
    try {
      return (await reader.ask({ kind: 'read', sql: sql.text, values, wanted })) as Table;
    } catch (error) {
      const { message, sqliteCode } = error as { message: string; sqliteCode?: string };
      if (sqliteCode === 'SQLITE_CORRUPT')
        this.#options.onCorruption(Object.assign(new Error(message), { code: sqliteCode }));
      throw error;
    }
  }
}
