import { messageOf, toError } from '../common/errors.js';
import {
  QueryTimeoutError,
  ReadLimitError,
  SqlError,
  UnsupportedSqlError,
} from '../typed/errors.js';
import { requireSynchronous, type StateAccess } from '../typed/interpreter.js';
import type { Handler, Program } from '../typed/program.js';
import { ChangeHash } from './change-hash.js';
import { type ClockUser, CommandClock } from './command-clock.js';
import { databaseOf, type Executor } from './database.js';
import { storedDateFunctions } from './date-functions.js';
import {
  type ArrayStatement,
  type Connection,
  type Driver,
  isOfStatement,
  type Statement,
  sqliteCodeOf,
  type Value,
} from './driver.js';
import { commonRules, type Rules } from './entry-rules.js';
import { type Limits, limitsOf, queryMsOf } from './limits.js';
import { Migration } from './migration.js';
import { highestRowidProbe, isSequenceExhausted, limitRowids, ROWID_TEXT } from './rowid-limit.js';
import { ReadBudget, readRows, type Wanted } from './rows.js';
import { Savepoint } from './savepoint.js';
import {
  CLOCK_ADVICE,
  differsText,
  ONE_STATEMENT,
  parseSql,
  QUERY_WRITES,
  type SqlText,
} from './sql-text.js';
import type { SqlDatabase } from './types.js';
import { boundValues } from './values.js';
import { type WriteLimits, WriteMeter } from './write-meter.js';

const STATEMENTS_MAX = 500;
const NO_RESULT = { columns: [], rows: [], count: 0 };

interface Parsed {
  readonly sql: SqlText;
  statement: ArrayStatement | undefined;
}

/** What follows from the schema. It is found again after each change. */
interface SchemaFacts {
  readonly storedDateFunctions: ReadonlySet<string>;
  readonly highestRowid: Statement | undefined;
}

/** The command or query that is running. */
interface Call {
  readonly kind: Handler['kind'];
  readonly rules: Rules;
  readonly limits: Limits;
  /** A query has one for all its statements. */
  readonly budget: ReadBudget | undefined;
  readonly endMs: number;
  /** Set by an error that the call may catch, but after which it must not succeed. */
  doom: Error | undefined;
}

export interface ChangeOptions {
  readonly program?: Program;
  /** Whether the changes are rolled back in the end. */
  readonly isTrial?: boolean;
  /** Whether to do without the check of foreign keys that were off. */
  readonly skipsCheck?: boolean;
  /** For a caller that has a transaction open. It turns them on again itself. */
  readonly turnOffForeignKeys?: () => void;
}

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
  /** Whether `failure` came from a query that would cause it on the next member too. */
  isQueryAtFault = false;
  /** The number of statements that have inserted rows or failed to, and that have deleted some. */
  readonly writes = { insertions: 0, deletions: 0 };
  readonly connection: Connection;
  readonly changes: ChangeHash;
  /** What the latest call of `observe` has written. */
  readonly meter = new WriteMeter();
  readonly #parsed = new Map<string, Parsed>();
  readonly #savepoint: Savepoint;
  readonly #clock: CommandClock;
  readonly #electionTimeoutMs: number | undefined;
  /** The rules for queries, which need not agree with those of other members. */
  readonly #ownRules: Rules;
  #commandRules: Rules;
  #commandMs = 0;
  #facts: SchemaFacts | undefined;
  #call: Call | undefined;
  #migration: Migration | undefined;
  #running: SqlText | undefined;

  constructor(driver: Driver, path: string, electionTimeoutMs?: number) {
    const connection = driver.open(path);
    this.connection = connection;
    this.#electionTimeoutMs = electionTimeoutMs;
    this.#ownRules = commonRules(driver);
    this.#commandRules = this.#ownRules;
    this.changes = new ChangeHash(connection, this.meter);
    this.#savepoint = new Savepoint({
      connection,
      must: (work) => this.must(work),
      onSchemaChange: () => this.#forgetSchema(),
    });
    this.#clock = new CommandClock(driver, connection, () => this.#clockUser());
  }

  readonly #executor: Executor = {
    execute: (sql, given, wanted) => this.#execute(this.#one(sql), given, wanted),
    executeAll: (text) => {
      for (const sql of this.#parse(text))
        this.#execute({ sql, statement: undefined }, [], 'count');
    },
    isStrict: () => this.#call?.rules.isRevised === true,
    atomically: (work) => this.#atomically(work),
  };

  readonly #keep = (): void => this.#endSavepoint(true);

  readonly #access: StateAccess & { readonly root: SqlDatabase } = {
    root: databaseOf(this.#executor),
    plain: (result) => result,
    prepare: () => {
      if (this.#call?.doom !== undefined) throw this.#call.doom;
      return this.#keep;
    },
    end: () => {
      this.#call = undefined;
      this.#endSavepoint(false);
    },
  };

  /** Call it once for a database that has tables already. */
  adoptSchema(): void {
    limitRowids(this.connection);
  }

  /** Sets the rules and the time of the commands and migrations that follow. */
  useRules(rules: Rules, nowMs: number): void {
    this.#commandRules = rules;
    this.#commandMs = nowMs;
  }

  /** Runs one entry or trial, outside any savepoint. `changes` and `meter` then describe it. */
  observe<Result>(limits: WriteLimits, work: () => Result): Result {
    this.meter.begin(limits);
    return this.changes.during(work);
  }

  begin(kind: Handler['kind'], program?: Program): StateAccess & { readonly root: SqlDatabase } {
    const limits = limitsOf(program);
    const isQuery = kind === 'query';
    this.#call = {
      kind,
      rules: isQuery ? this.#ownRules : this.#commandRules,
      limits,
      budget: isQuery ? new ReadBudget(limits.query) : undefined,
      endMs: isQuery ? performance.now() + queryMsOf(limits, this.#electionTimeoutMs) : 0,
      doom: undefined,
    };
    return this.#access;
  }

  /** Runs `initial`, or the steps of a migration, as one command. See `Migration`. */
  change(
    name: string,
    steps: readonly ((database: unknown) => unknown)[],
    options: ChangeOptions = {},
  ): void {
    if (this.#tryChange(name, steps, options, true)) return;
    const { turnOffForeignKeys } = options;
    if (turnOffForeignKeys === undefined) this.connection.exec('PRAGMA foreign_keys = OFF');
    else turnOffForeignKeys();
    try {
      this.#tryChange(name, steps, options, false);
    } finally {
      if (turnOffForeignKeys === undefined) this.connection.exec('PRAGMA foreign_keys = ON');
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
    this.#clock.close();
    this.connection.close();
  }

  /** Returns false if it needs the foreign keys off. */
  #tryChange(
    name: string,
    steps: readonly ((database: unknown) => unknown)[],
    { program, isTrial = false, skipsCheck = false }: ChangeOptions,
    hasForeignKeys: boolean,
  ): boolean {
    const migration = new Migration(this.connection, this.#commandRules, {
      isTrial,
      hasForeignKeys,
    });
    const access = this.begin('command', program);
    this.#migration = migration;
    try {
      for (const step of steps) requireSynchronous(step(access.root), name);
      const keep = access.prepare();
      this.must(() => migration.keepSequences());
      if (!skipsCheck) migration.requireForeignKeys();
      if (!isTrial) keep();
      return true;
    } catch (error) {
      if (migration.mustRestart) return false;
      throw error;
    } finally {
      this.#migration = undefined;
      this.connection.exec('PRAGMA legacy_alter_table = OFF');
      access.end();
    }
  }

  #atomically<Result>(work: () => Result): Result {
    if (this.#activeCall().kind === 'query') return work();
    this.#beforeChange('rows');
    return this.#savepoint.nested(work);
  }

  /** Throws the failure of the member, if there is one. */
  #endSavepoint(isKept: boolean): void {
    if (this.#savepoint.isOpen || this.failure !== undefined) this.#savepoint.end(isKept);
  }

  /** A statement keeps the names of the columns of `SELECT *`. */
  #forgetSchema(): void {
    this.#parsed.clear();
    this.#facts = undefined;
  }

  #refuse(text: string): never {
    this.refusal = new UnsupportedSqlError(text);
    throw this.refusal;
  }

  #doom(call: Call, error: Error): never {
    call.doom ??= error;
    throw call.doom;
  }

  #parse(text: string): SqlText[] {
    try {
      return parseSql(text, this.#migration !== undefined && this.#commandRules.isRevised);
    } catch (error) {
      return this.#refuse(messageOf(error) + (this.#migration?.advice ?? ''));
    }
  }

  #one(text: string): Parsed {
    const known = this.#parsed.get(text);
    if (known !== undefined) return known;
    const [sql, second] = this.#parse(text);
    if (sql === undefined || second !== undefined) this.#refuse(ONE_STATEMENT);
    if (this.#parsed.size >= STATEMENTS_MAX) this.#parsed.clear();
    const parsed = { sql, statement: undefined };
    if (sql.control === undefined) this.#parsed.set(text, parsed);
    return parsed;
  }

  #activeCall(): Call {
    if (this.failure !== undefined) throw this.failure;
    const call = this.#call;
    if (call === undefined)
      this.#refuse('the database may be used only until its command or query returns');
    if (call.doom !== undefined) throw call.doom;
    return call;
  }

  #execute(parsed: Parsed, given: readonly unknown[], wanted: Wanted): ReturnType<typeof readRows> {
    const { sql } = parsed;
    const call = this.#activeCall();
    if (call.kind === 'query') this.#requireTime(call);
    else this.#admit(sql, call);
    if (sql.control === 'nothing' || sql.control === 'foreignKeysOff') return NO_RESULT;
    const values = boundValues(sql, given, call.rules.refusesNul);
    // A mistyped statement gets SQLite's own error, also in a query.
    const statement =
      parsed.statement ?? this.#translated(() => this.connection.prepareArrays(sql.text));
    // After an error of `iterate`, node:sqlite reports it again at the next use of the statement.
    parsed.statement = statement.columns.length === 0 ? statement : undefined;
    const isWrite = sql.effect !== 'none';
    if (isWrite) this.#beforeChange(sql.effect);
    this.#running = sql;
    if (sql.inserts) this.writes.insertions++;
    const { rows } = this.meter;
    const result = this.#translated(() =>
      readRows(statement, values, { wanted, isWrite }, this.#rowCheck(call)),
    );
    parsed.statement = statement;
    if (sql.inserts && result.count === 0) this.writes.insertions--;
    if (sql.deletes && result.count > 0) this.writes.deletions++;
    // A virtual table has no triggers that would count its rows.
    if (isWrite && this.meter.rows === rows) this.meter.count(values, 1);
    if (isWrite) this.#afterChange(sql, call);
    return sql.effect === 'rows' || result.count === 0 ? result : { ...result, count: 0 };
  }

  /** Refuses a statement that a command must not run. */
  #admit(sql: SqlText, call: Call): void {
    if (sql.nondeterminism !== undefined) this.#refuse(sql.nondeterminism);
    if (sql.clockKeyword !== undefined && !call.rules.isRevised)
      this.#refuse(differsText(sql.clockKeyword, CLOCK_ADVICE));
    if (sql.isTrigger && sql.namesSequence && call.rules.isRevised)
      this.#refuse('a trigger must not use sqlite_sequence: let a command do that');
    const obstacle = this.#migration && this.must(() => this.#migration?.obstacleOf(sql));
    if (obstacle !== undefined) this.#doom(call, obstacle);
    this.meter.isOpenEnded ||= sql.isOpenEnded;
    if (this.meter.isExceeded) this.#doom(call, this.meter.excess());
    if (sql.effect === 'schema') return;
    // SQL's functions cannot use the connection while their statement runs.
    this.#facts ??= this.must(() => ({
      storedDateFunctions: storedDateFunctions(this.connection),
      highestRowid: highestRowidProbe(this.connection),
    }));
  }

  #requireTime(call: Call): void {
    if (performance.now() <= call.endMs) return;
    throw new QueryTimeoutError(
      `the query has blocked the server for more than ` +
        `${queryMsOf(call.limits, this.#electionTimeoutMs)} ms: add an index, or make it one of ` +
        '"slowQueries"',
    );
  }

  #rowCheck(call: Call): (row: Value[], isKept: boolean) => void {
    let { budget } = call;
    let count = 0;
    return (row, isKept) => {
      // The time of the first row is spent, and it may be the only one.
      if (call.kind === 'query' && count++ > 0) this.#requireTime(call);
      if (!isKept || !call.rules.isRevised) return;
      budget ??= new ReadBudget(call.limits.command);
      budget.count(row);
    };
  }

  #beforeChange(effect: SqlText['effect']): void {
    if (this.#call?.kind === 'query') this.#refuse(QUERY_WRITES);
    this.#savepoint.beforeChange(effect);
    this.must(() => this.changes.before(effect));
  }

  #afterChange(sql: SqlText, call: Call): void {
    if (this.meter.isExceeded) this.#doom(call, this.meter.excess());
    if (sql.effect === 'schema') this.#translated(() => limitRowids(this.connection));
    const probe = this.#facts?.highestRowid;
    if (!call.rules.isRevised || (probe === undefined && !sql.namesSequence)) return;
    const isExhausted = this.must(
      () =>
        probe?.get() !== undefined || (sql.namesSequence && isSequenceExhausted(this.connection)),
    );
    if (isExhausted) this.#doom(call, new SqlError(ROWID_TEXT, 'SQLITE_CONSTRAINT_TRIGGER'));
  }

  #clockUser(): ClockUser | undefined {
    if (this.#call?.kind === 'query') return undefined;
    return {
      nowMs: this.#commandRules.isRevised ? this.#commandMs : undefined,
      isStored: (name) =>
        this.#running?.effect === 'schema' || this.#facts?.storedDateFunctions.has(name) === true,
    };
  }

  #translated<Result>(work: () => Result): Result {
    this.#clock.refusal = undefined;
    const { sum } = this.changes;
    const { bytes, rows } = this.meter;
    const hadTransaction = this.connection.isInTransaction;
    try {
      return work();
    } catch (error) {
      // Which rows a statement has reached before it failed depends on SQLite's plan.
      this.changes.sum = sum;
      if (!this.meter.isExceeded) Object.assign(this.meter, { bytes, rows });
      throw this.#errorFor(error, hadTransaction && !this.connection.isInTransaction);
    }
  }

  #errorFor(thrown: unknown, hasLostChanges: boolean): Error {
    // A driver throws errors of its own for what it cannot convert, such as too long a string.
    const code = sqliteCodeOf(thrown) ?? 'SQLITE_ERROR';
    // A query's sort may need more temporary space or memory than there is.
    const isGreedy = this.#call?.kind === 'query' && /^SQLITE_(FULL|NOMEM)$/.test(code);
    if (hasLostChanges || !(isGreedy || isOfStatement(code))) {
      this.isQueryAtFault = isGreedy;
      this.failure ??= toError(thrown);
      return this.failure;
    }
    if (thrown instanceof ReadLimitError || thrown instanceof QueryTimeoutError) {
      // A write that ends early has not had its constraints checked.
      if (this.#call !== undefined && this.#running?.effect !== 'none') this.#call.doom ??= thrown;
      return thrown;
    }
    if (this.#call?.kind === 'command' && this.meter.isExceeded)
      this.#doom(this.#call, this.meter.excess());
    if (this.#clock.refusal !== undefined) this.#refuse(this.#clock.refusal.message);
    return new SqlError(messageOf(thrown), code);
  }
}

/** A database in memory with the tables of a new group. Throws what `initial` throws. */
export function initialSession(driver: Driver, program: Program): Session {
  const session = new Session(driver, ':memory:');
  try {
    session.change('initial', [program.initial], { program });
    return session;
  } catch (error) {
    session.close();
    throw error;
  }
}
