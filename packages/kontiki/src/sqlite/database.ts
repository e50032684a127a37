import { InvalidArgumentError } from '../common/errors.js';
import { objectsOf, type Table, type Wanted } from './rows.js';
import type { SqlDatabase, SqlParameters } from './types.js';

/** What a `SqlDatabase` is built on, which the adapters for ORMs use too. */
export interface Executor {
  /** Runs one statement. `count` is the number of rows that it has changed. */
  execute(
    sql: string,
    given: readonly unknown[],
    wanted: Wanted,
  ): Table & { readonly count: number };
  executeAll(sql: string): void;
  /** Whether a row must not lose one of two columns with the same name. */
  isStrict(): boolean;
  /** Undoes the changes of `work` if it throws. */
  atomically<Result>(work: () => Result): Result;
}

/** The symbol is shared with other copies of the package. */
const EXECUTOR = Symbol.for('kontiki.sqlite.executor');

export function databaseOf(executor: Executor): SqlDatabase {
  const objects = (sql: string, given: SqlParameters, wanted: Wanted) =>
    objectsOf(executor.execute(sql, given, wanted), executor.isStrict());
  const database: SqlDatabase = {
    run: (sql, ...given) => executor.execute(sql, given, 'count').count,
    get: <Row>(sql: string, ...given: SqlParameters) => objects(sql, given, 'first')[0] as Row,
    all: <Row>(sql: string, ...given: SqlParameters) => objects(sql, given, 'all') as Row[],
    values: <Row>(sql: string, ...given: SqlParameters) =>
      executor.execute(sql, given, 'all').rows as Row[],
    exec: (sql) => executor.executeAll(sql),
  };
  return Object.freeze(Object.defineProperty(database, EXECUTOR, { value: executor }));
}

/** Throws InvalidArgumentError. */
export function executorOf(database: SqlDatabase, caller: string): Executor {
  const executor = (database as { [EXECUTOR]?: Executor } | undefined)?.[EXECUTOR];
  if (executor !== undefined) return executor;
  throw new InvalidArgumentError(`${caller}: pass the first argument of a command or query`);
}
