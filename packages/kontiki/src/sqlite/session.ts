import { messageOf, toError } from '../common/errors.js';
import { SqlError, UnsupportedSqlError } from '../typed/errors.js';
import { requireSynchronous, type StateAccess } from '../typed/interpreter.js';
import type { Handler, Program } from '../typed/program.js';
import { watchDateFunctions } from './date-functions.js';
import {
  type Connection,
  type Driver,
  type Row,
  type Statement,
  sqliteCodeOf,
  type Value,
} from './driver.js';
import { limitRowids } from './rowid-limit.js';
import { CLOCK_ADVICE, differsText, parseSql, type SqlText } from './sql-text.js';
import type { SqlDatabase, SqlParameters } from './types.js';
import { boundValues, plainRow } from './values.js';

const STATEMENTS_MAX = 500;
/** The errors that follow from a statement and the data, so that every member gets them. */
const OF_STATEMENT = /^SQLITE_(ERROR|CONSTRAINT|MISMATCH|RANGE|TOOBIG|CORRUPT_VTAB)/;

interface Parsed {
  readonly sql: SqlText;
  statement: Statement | undefined;
}

type Action<Result> = (statement: Statement, values: Value[], sql: SqlText) => Result;

const allRows: Action<Row[]> = (statement, values) => {
  if (statement.reader !== false) return statement.all(...values);
  statement.run(...values);
  return [];
};

/** A write must run to its end, where its constraints are checked. */
const firstRow: Action<Row | undefined> = (statement, values, sql) =>
  sql.effect === 'none' ? statement.get(...values) : allRows(statement, values, sql)[0];

const changedRows: Action<number> = (statement, values, sql) => {
  if (sql.effect === 'rows' && !sql.hasReturning) return Number(statement.run(...values).changes);
  const { length } = allRows(statement, values, sql);
  return sql.effect === 'rows' ? length : 0;
};

/**
 * Runs the SQL of commands and queries. A command's changes are in a savepoint.
 *
 * Any other error than those of a statement is a failure of this member. It is kept in `failure`,
 * since a command may catch it, and nothing runs after it.
 */
export class Session {
  failure: Error | undefined;
  /** Why a statement was last refused, for `checkStateMachine`. */
  refusal: UnsupportedSqlError | undefined;
  readonly connection: Connection;
  readonly #parsed = new Map<string, Parsed>();
  readonly #savepoint: Record<'open' | 'rollBack' | 'release', Statement>;
  #originals: Connection | undefined;
  #kind: Handler['kind'] | undefined;
  /** What the running command has changed, and has not kept yet. */
  #changed: SqlText['effect'] = 'none';
  #dateRefusal: UnsupportedSqlError | undefined;

  constructor(driver: Driver, path: string) {
    const connection = driver.open(path);
    this.connection = connection;
    this.#savepoint = {
      open: connection.prepare('SAVEPOINT command'),
      rollBack: connection.prepare('ROLLBACK TO command'),
      release: connection.prepare('RELEASE command'),
    };
    const originals = (): Connection => {
      this.#originals ??= driver.open(':memory:');
      return this.#originals;
    };
    watchDateFunctions(connection, originals, (name) => {
      if (this.#kind === 'query') return;
      this.#dateRefusal = new UnsupportedSqlError(
        differsText(`${name}() with 'now' or a time zone`, CLOCK_ADVICE),
      );
      throw this.#dateRefusal;
    });
  }

  readonly #database: SqlDatabase = Object.freeze({
    run: (sql: string, ...given: SqlParameters) =>
      this.#execute(this.#one(sql), given, changedRows),
    get: <Result>(sql: string, ...given: SqlParameters) => {
      const row = this.#execute(this.#one(sql), given, firstRow);
      return row && (plainRow(row) as Result);
    },
    all: <Result>(sql: string, ...given: SqlParameters) =>
      this.#execute(this.#one(sql), given, allRows).map(plainRow) as Result[],
    exec: (text: string) => {
      for (const sql of this.#parse(text))
        this.#execute({ sql, statement: undefined }, [], allRows);
    },
  });

  readonly #keep = (): void => this.#endSavepoint(true);

  readonly #access: StateAccess & { readonly root: SqlDatabase } = {
    root: this.#database,
    plain: (result) => result,
    prepare: () => this.#keep,
    end: () => {
      this.#kind = undefined;
      this.#endSavepoint(false);
    },
  };

  begin(kind: Handler['kind']): StateAccess & { readonly root: SqlDatabase } {
    this.#kind = kind;
    return this.#access;
  }

  /** Runs `initial`, or the steps of a migration, as one command. */
  change(name: string, steps: readonly ((database: unknown) => unknown)[], isKept: boolean): void {
    const access = this.begin('command');
    try {
      for (const step of steps) requireSynchronous(step(access.root), name);
      if (isKept) this.#keep();
    } finally {
      access.end();
    }
  }

  /** Runs work of which any error is a failure of the member. */
  must<Result>(work: () => Result): Result {
    try {
      if (this.failure !== undefined) throw this.failure;
      return work();
    } catch (error) {
      this.failure ??= toError(error);
      throw this.failure;
    }
  }

  /** Rolls back what is not committed. */
  close(): void {
    this.#originals?.close();
    this.connection.close();
  }

  #endSavepoint(isKept: boolean): void {
    const changed = this.#changed;
    this.#changed = 'none';
    if (changed === 'none' && this.failure === undefined) return;
    if (changed === 'schema') this.#parsed.clear();
    this.must(() => {
      if (!isKept) this.#savepoint.rollBack.run();
      this.#savepoint.release.run();
    });
  }

  #refuse(text: string): never {
    this.refusal = new UnsupportedSqlError(text);
    throw this.refusal;
  }

  #parse(text: string): SqlText[] {
    try {
      return parseSql(text);
    } catch (error) {
      return this.#refuse(messageOf(error));
    }
  }

  #one(text: string): Parsed {
    const known = this.#parsed.get(text);
    if (known !== undefined) return known;
    const [sql, second] = this.#parse(text);
    if (sql === undefined || second !== undefined)
      this.#refuse('run, get and all take one statement: use exec for several');
    if (this.#parsed.size >= STATEMENTS_MAX) this.#parsed.clear();
    const parsed = { sql, statement: undefined };
    this.#parsed.set(text, parsed);
    return parsed;
  }

  #execute<Result>(parsed: Parsed, given: readonly unknown[], action: Action<Result>): Result {
    const { sql } = parsed;
    if (this.failure !== undefined) throw this.failure;
    if (this.#kind === undefined)
      this.#refuse('the database may be used only until its command or query returns');
    if (this.#kind === 'command' && sql.nondeterminism !== undefined)
      this.#refuse(sql.nondeterminism);
    const values = boundValues(sql, given);
    // A mistyped statement gets SQLite's own error, also in a query.
    const statement = parsed.statement ?? this.#translated(() => this.connection.prepare(sql.text));
    parsed.statement = statement;
    if (sql.effect !== 'none') this.#beforeChange(sql.effect);
    const result = this.#translated(() => action(statement, values, sql));
    if (sql.effect === 'schema') this.#translated(() => limitRowids(this.connection));
    return result;
  }

  #beforeChange(effect: 'rows' | 'schema'): void {
    if (this.#kind === 'query')
      this.#refuse('a query must not change the database: make it a command');
    if (this.#changed === 'none') this.must(() => this.#savepoint.open.run());
    if (this.#changed !== 'schema') this.#changed = effect;
    // A driver may keep the columns of `SELECT *`.
    if (effect === 'schema') this.#parsed.clear();
  }

  #translated<Result>(work: () => Result): Result {
    this.#dateRefusal = undefined;
    try {
      return work();
    } catch (error) {
      throw this.#errorFor(error);
    }
  }

  #errorFor(thrown: unknown): Error {
    const hasLostChanges = this.#changed !== 'none' && !this.connection.isInTransaction;
    // A driver throws errors of its own for what it cannot convert, such as too long a string.
    const code = sqliteCodeOf(thrown) ?? 'SQLITE_ERROR';
    if (hasLostChanges || !OF_STATEMENT.test(code)) {
      this.failure ??= toError(thrown);
      return this.failure;
    }
    if (this.#dateRefusal !== undefined) this.#refuse(this.#dateRefusal.message);
    return new SqlError(messageOf(thrown), code);
  }
}

/** A database in memory with the tables of a new group. Throws what `initial` throws. */
export function initialSession(driver: Driver, { initial }: Program): Session {
  const session = new Session(driver, ':memory:');
  try {
    session.change('initial', [initial], true);
    return session;
  } catch (error) {
    session.close();
    throw error;
  }
}
