/** Hides the differences between `node:sqlite` and `better-sqlite3`. */
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { InvalidArgumentError, messageOf } from '../common/errors.js';
import { resolve } from '../storage/paths.js';

/** As SQLite stores it: an integer is a bigint, and a number is a real. */
export type Value = null | bigint | number | string | Uint8Array;
export type Row = Record<string, Value>;

export interface Statement {
  /** False in `better-sqlite3` for a statement without columns, which allows only `run`. */
  readonly reader?: boolean;
  run(...values: Value[]): { readonly changes: number | bigint };
  get(...values: Value[]): Row | undefined;
  all(...values: Value[]): Row[];
  iterate(...values: Value[]): Iterable<Row>;
}

/** A statement whose rows are arrays, so that columns with equal names stay apart. */
export interface ArrayStatement {
  /** Empty for a statement that allows only `run`. */
  readonly columns: readonly string[];
  run(values: Value[]): { readonly changes: number | bigint };
  get(values: Value[]): Value[] | undefined;
  iterate(values: Value[]): Iterable<Value[]>;
}

export interface Connection {
  readonly isInTransaction: boolean;
  exec(sql: string): void;
  prepare(sql: string): Statement;
  prepareArrays(sql: string): ArrayStatement;
  /** Replaces a function of SQL. */
  define(name: string, isDeterministic: boolean, body: (...values: Value[]) => Value): void;
  /** Copies the pages to a new file. If `onStep` throws, so does this. */
  backup(path: string, onStep: () => void): Promise<unknown>;
  close(): void;
}

export interface Driver {
  /** What another thread passes to `loadDriver`. */
  readonly location: string;
  readonly sqliteVersion: string;
  /** Whether it reads a text only up to its first NUL, as `node:sqlite` does on Node 22. */
  readonly cutsText: boolean;
  open(path: string, isReadOnly?: boolean): Connection;
}

interface NativeStatement
  extends Statement,
    Partial<
      Record<'setReadBigInts' | 'safeIntegers' | 'setReturnArrays' | 'raw', (on: true) => void>
    > {
  columns(): readonly { readonly name: string }[];
}

interface NativeDatabase {
  readonly isTransaction?: boolean;
  readonly inTransaction?: boolean;
  exec(sql: string): void;
  prepare(sql: string): NativeStatement;
  function(name: string, options: object, body: (...values: Value[]) => Value): void;
  backup(path: string, options: object): Promise<unknown>;
  close(): void;
}

interface NativeModule {
  new (path: string, options: object): NativeDatabase;
  readonly DatabaseSync?: new (path: string, options: object) => NativeDatabase;
  readonly SqliteError?: unknown;
  backup?(source: NativeDatabase, path: string, options: object): Promise<unknown>;
}

const BACKUP_STEP_PAGES = 1024;
/** The Raft log makes a command durable, so only a checkpoint syncs. */
const SETTINGS =
  'PRAGMA busy_timeout = 10000; PRAGMA synchronous = NORMAL; PRAGMA foreign_keys = ON';
const FUNCTION_OPTIONS = {
  varargs: true,
  useBigIntArguments: true,
  safeIntegers: true,
};

/** A name as an identifier of SQL. */
export const quoted = (name: unknown): string => `"${String(name).replaceAll('"', '""')}"`;

function withArrays(statement: NativeStatement): ArrayStatement {
  const columns = statement.reader === false ? [] : statement.columns().map(({ name }) => name);
  if (columns.length > 0) (statement.setReturnArrays ?? statement.raw)?.call(statement, true);
  return {
    columns,
    run: (values) => statement.run(...values),
    get: (values) => statement.get(...values) as Value[] | undefined,
    iterate: (values) => statement.iterate(...values) as Iterable<unknown> as Iterable<Value[]>,
  };
}

function connect(native: NativeModule, path: string, isReadOnly = false): Connection {
  const database = native.DatabaseSync
    ? new native.DatabaseSync(path, { readOnly: isReadOnly })
    : new native(path, { readonly: isReadOnly });
  const prepare = (sql: string): NativeStatement => {
    const statement = database.prepare(sql);
    statement.setReadBigInts?.(true);
    statement.safeIntegers?.(true);
    return statement;
  };
  try {
    database.exec(SETTINGS);
  } catch (error) {
    database.close();
    throw error;
  }
  return {
    get isInTransaction() {
      return (database.isTransaction ?? database.inTransaction) === true;
    },
    exec: (sql) => database.exec(sql),
    prepare,
    prepareArrays: (sql) => withArrays(prepare(sql)),
    define: (name, deterministic, body) =>
      database.function(name, { ...FUNCTION_OPTIONS, deterministic }, body),
    backup(target, onStep) {
      const progress = (): number => {
        onStep();
        return BACKUP_STEP_PAGES;
      };
      const options = { rate: BACKUP_STEP_PAGES, progress };
      return native.backup?.(database, target, options) ?? database.backup(target, options);
    },
    close: () => database.close(),
  };
}

/** Looks for a package beside the program, and beside this library. Throws InvalidArgumentError. */
export function loadDriver(name: string): Driver {
  try {
    const program = resolve(process.argv[1] ?? '.');
    // A CommonJS bundle has no URL, and the program of a thread has no file.
    const url: string | undefined = import.meta.url;
    const library = url?.startsWith('file:') ? fileURLToPath(url) : program;
    const require = createRequire(library);
    const paths = [program, library];
    const location = require.resolve(name.startsWith('file:') ? fileURLToPath(name) : name, {
      paths,
    });
    const native = require(location) as NativeModule;
    if (native.backup === undefined && native.SqliteError === undefined)
      throw new Error('it is too old, or another one');
    // This loads the native code.
    const trial = connect(native, ':memory:');
    const sqliteVersion = String(trial.prepare('SELECT sqlite_version() AS v').get()?.['v']);
    const cutsText = trial.prepare('SELECT char(0) AS v').get()?.['v'] !== '\0';
    trial.close();
    const open: Driver['open'] = (path, isReadOnly) => connect(native, path, isReadOnly);
    return { location, sqliteVersion, cutsText, open };
  } catch (cause) {
    throw new InvalidArgumentError(
      `cannot load the SQLite driver ${name} ` +
        `(${messageOf(cause).split('\n', 1)}): use node:sqlite, ` +
        'or install better-sqlite3 and set "driver" to ' +
        "import.meta.resolve('better-sqlite3')",
      { cause },
    );
  }
}

const PRIMARY_CODES: Readonly<Record<number, string>> = {
  1: 'ERROR',
  7: 'NOMEM',
  10: 'IOERR',
  11: 'CORRUPT',
  13: 'FULL',
  14: 'CANTOPEN',
  18: 'TOOBIG',
  19: 'CONSTRAINT',
  20: 'MISMATCH',
  25: 'RANGE',
  26: 'NOTADB',
};
/** By the high byte of the extended code, from 1. */
const CONSTRAINTS = [
  'CHECK',
  'COMMITHOOK',
  'FOREIGNKEY',
  'FUNCTION',
  'NOTNULL',
  'PRIMARYKEY',
  'TRIGGER',
  'UNIQUE',
  'VTAB',
  'ROWID',
  'PINNED',
  'DATATYPE',
];

/** Such as `SQLITE_CONSTRAINT_UNIQUE`. Undefined for an error that is not SQLite's own. */
export function sqliteCodeOf(thrown: unknown): string | undefined {
  const { code, errcode } = Object(thrown) as { code?: unknown; errcode?: unknown };
  // Statements can make the index of a virtual table inconsistent, on every member alike.
  if (code === 'SQLITE_CORRUPT_VTAB' || errcode === 267) return 'SQLITE_CORRUPT_VTAB';
  if (code === 'ERR_MEMORY_ALLOCATION_FAILED') return 'SQLITE_NOMEM';
  if (typeof code === 'string' && code.startsWith('SQLITE_')) {
    return code.startsWith('SQLITE_CONSTRAINT') ? code : code.split('_', 2).join('_');
  }
  if (typeof errcode !== 'number') return undefined;
  const primary = PRIMARY_CODES[errcode & 0xff] ?? String(errcode);
  const detail = primary === 'CONSTRAINT' ? CONSTRAINTS[(errcode >> 8) - 1] : undefined;
  return `SQLITE_${primary}${detail === undefined ? '' : `_${detail}`}`;
}

/** Whether an error follows from a statement and the data, so that every member gets it. */
export function isOfStatement(code: string): boolean {
  return /^SQLITE_(ERROR|CONSTRAINT|MISMATCH|RANGE|TOOBIG|CORRUPT_VTAB)/.test(code);
}
