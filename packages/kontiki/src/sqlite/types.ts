import type { StateMachineSpec } from '../typed/types.js';

/** A whole number is bound as an integer, and a boolean as 1 or 0. */
export type SqlParameter = null | boolean | number | bigint | string | Uint8Array;

/** One value for each `?`, or one object with the values of `:name`, `@name` or `$name`. */
export type SqlParameters = readonly SqlParameter[] | readonly [named: object];

/** An integer is a number if that holds it exactly, and otherwise a bigint. */
export type SqlValue = null | number | bigint | string | Uint8Array;

/** The values of a row, by the names of its columns. */
export type SqlRow = Record<string, null | number | bigint | string | Uint8Array>;

/**
 * The database, as a command or query sees it until it returns. Statements are prepared once, by
 * their text. The methods throw SqlError, UnsupportedSqlError, UnsupportedValueError and
 * ReadLimitError, and in a query QueryTimeoutError.
 */
export interface SqlDatabase {
  /**
   * Runs one statement, and returns the number of rows that it has inserted, updated or deleted.
   */
  run(sql: string, ...parameters: SqlParameters): number;
  /** Runs one statement, and returns its first row, if any. */
  get<Row = SqlRow>(sql: string, ...parameters: SqlParameters): Row | undefined;
  /** Runs one statement, and returns all its rows. */
  all<Row = SqlRow>(sql: string, ...parameters: SqlParameters): Row[];
  /** Like `all`, but each row is an array, so that columns may have equal names. */
  values<Row = SqlValue[]>(sql: string, ...parameters: SqlParameters): Row[];
  /** Runs several statements without parameters, such as a schema. */
  exec(sql: string): void;
}

/**
 * The database, as one of `slowQueries` sees it until its promise settles. All statements see the
 * same state. They run in another process, and reject like the methods of `SqlDatabase`.
 */
export interface SlowSqlDatabase {
  /** Runs one statement, and returns its first row, if any. */
  get<Row = SqlRow>(sql: string, ...parameters: SqlParameters): Promise<Row | undefined>;
  /** Runs one statement, and returns all its rows. */
  all<Row = SqlRow>(sql: string, ...parameters: SqlParameters): Promise<Row[]>;
  /** Like `all`, but each row is an array. */
  values<Row = SqlValue[]>(sql: string, ...parameters: SqlParameters): Promise<Row[]>;
}

/** Functions that read the database without blocking the server. */
export type SlowQueries = Readonly<
  // biome-ignore lint/suspicious/noExplicitAny: each function declares its own input
  Record<string, (database: SlowSqlDatabase, input: any) => Promise<unknown>>
>;

/** Slow queries with the results of their promises, as a client gets them. */
export type Settled<Slow> = {
  readonly [Name in keyof Slow]: Slow[Name] extends (...args: infer Args) => infer Result
    ? (...args: Args) => Awaited<Result>
    : never;
};

/** What one call may cost. */
export interface SqlLimits {
  /** The rows that a query, or one statement of a command, may read. Default: 1,000,000. */
  readonly rows?: number;
  /**
   * The size of those rows, counted as their texts and blobs, 16 bytes for each value and 32 for
   * each row. Default: 64 MiB, and for a query at most an eighth of the heap.
   */
  readonly bytes?: number;
  /**
   * How long a query may run, in milliseconds. Default: 1,000, or `raft.server.rpc.timeout.min` if
   * that is longer.
   */
  readonly queryMs?: number;
  /** How long one of `slowQueries` may wait and run, in milliseconds. Default: 25,000. */
  readonly slowQueryMs?: number;
}

/** The argument of `defineSqliteMachine`. */
export interface SqliteMachineSpec<C, Q, Validators, Slow = SlowQueries>
  extends Omit<
    StateMachineSpec<SqlDatabase, C, Q, Validators, SqlDatabase>,
    'initial' | 'migrate'
  > {
  /**
   * `node:sqlite`, or `better-sqlite3`, which you install. For the latter, a
   * path or `import.meta.resolve('better-sqlite3')` works too. Only servers load it.
   */
  readonly driver: string;
  /** Queries that may take long, such as reports. They are asynchronous, and run one at a time. */
  readonly slowQueries?: Slow & SlowQueries;
  /** What one call may cost. Change `rows` and `bytes` only together with `version`. */
  readonly limits?: SqlLimits;
  /** Creates the tables of a new group, as this version has them. */
  readonly initial: (database: SqlDatabase) => unknown;
  /** Changes the tables of `previous` into those of this version. It must be deterministic. */
  readonly migrate?: (database: SqlDatabase) => unknown;
}
