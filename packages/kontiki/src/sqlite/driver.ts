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
  iterate(): Iterable<Row>;
}

export interface Connection {
  readonly isInTransaction: boolean;
  exec(sql: string): void;
  prepare(sql: string): Statement;
  /** Replaces a deterministic function of SQL. */
  define(name: string, body: (...values: Value[]) => Value): void;
  /** Copies the pages to a new file. If `onStep` throws, so does this. */
  backup(path: string, onStep: () => void): Promise<unknown>;
  close(): void;
}

export interface Driver {
  /** What another thread passes to `loadDriver`. */
  readonly location: string;
  readonly sqliteVersion: string;
  open(path: string): Connection;
}

interface NativeDatabase {
  readonly isTransaction?: boolean;
  readonly inTransaction?: boolean;
  exec(sql: string): void;
  prepare(
    sql: string,
  ): Statement & Partial<Record<'setReadBigInts' | 'safeIntegers', (on: true) => void>>;
  function(name: string, options: object, body: (...values: Value[]) => Value): void;
  backup(path: string, options: object): Promise<unknown>;
  close(): void;
}

interface NativeModule {
  new (path: string): NativeDatabase;
  readonly DatabaseSync?: new (path: string) => NativeDatabase;
  readonly SqliteError?: unknown;
  backup?(source: NativeDatabase, path: string, options: object): Promise<unknown>;
}

const BACKUP_STEP_PAGES = 1024;
/** The Raft log makes a command durable, so only a checkpoint syncs. */
const SETTINGS =
  'PRAGMA busy_timeout = 10000; PRAGMA synchronous = NORMAL; PRAGMA foreign_keys = ON';
const FUNCTION_OPTIONS = {
  deterministic: true,
  varargs: true,
  useBigIntArguments: true,
  safeIntegers: true,
};

/** A name as an identifier of SQL. */
export const quoted = (name: unknown): string => `"${String(name).replaceAll('"', '""')}"`;

function connect(native: NativeModule, path: string): Connection {
  const database = new (native.DatabaseSync ?? native)(path);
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
    prepare(sql) {
      const statement = database.prepare(sql);
      statement.setReadBigInts?.(true);
      statement.safeIntegers?.(true);
      return statement;
    },
    define: (name, body) => database.function(name, FUNCTION_OPTIONS, body),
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
    const require = createRequire(import.meta.url);
    const paths = [resolve(process.argv[1] ?? '.'), fileURLToPath(import.meta.url)];
    const location = require.resolve(name.startsWith('file:') ? fileURLToPath(name) : name, {
      paths,
    });
    const native = require(location) as NativeModule;
    if (native.backup === undefined && native.SqliteError === undefined)
      throw new Error('it is too old, or another one');
    // This loads the native code.
    const trial = connect(native, ':memory:');
    const sqliteVersion = String(trial.prepare('SELECT sqlite_version() AS v').get()?.['v']);
    trial.close();
    return { location, sqliteVersion, open: (path) => connect(native, path) };
  } catch (cause) {
    throw new InvalidArgumentError(
      `cannot load the SQLite driver ${name} ` +
        `(${messageOf(cause).split('\n', 1)}): use node:sqlite ` +
        'on Node 22.16 or newer, or install better-sqlite3 and set "driver" to ' +
        "import.meta.resolve('better-sqlite3')",
      { cause },
    );
  }
}

const PRIMARY_CODES: Readonly<Record<number, string>> = {
  1: 'ERROR',
  11: 'CORRUPT',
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
