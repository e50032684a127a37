/** Drizzle ORM, without importing it. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { InvalidArgumentError, messageOf } from '../common/errors.js';
import { type OptionTypesOf, requireOptions, suggestionFor } from '../common/option-checks.js';
import { printable } from '../common/printable.js';
import { join } from '../storage/paths.js';
import { SqlError, UnsupportedSqlError } from '../typed/errors.js';
import { requireSynchronous } from '../typed/interpreter.js';
import type { Program } from '../typed/program.js';
import { type Executor, executorOf } from './database.js';
import { objectsOf } from './rows.js';
import type { SqlDatabase } from './types.js';

/** What `drizzle` of `drizzle-orm/durable-sqlite` takes. That driver is synchronous. */
export interface DrizzleClient {
  /** Runs one statement. */
  readonly sql: { exec(sql: string, ...parameters: unknown[]): unknown };
  /** Undoes the changes of `work` if it throws. */
  transactionSync<Result>(work: () => Result): Result;
}

function clientOf(executor: Executor): DrizzleClient {
  const exec = (sql: string, ...parameters: unknown[]) => {
    const table = executor.execute(sql, parameters, 'all');
    const toArray = () => objectsOf(table, executor.isStrict());
    return {
      toArray,
      next: () => toArray().values().next(),
      raw: () => ({ toArray: () => table.rows }),
    };
  };
  const transactionSync = <Result>(work: () => Result): Result =>
    executor.atomically(() => {
      const result = work();
      requireSynchronous(result, 'a transaction');
      return result;
    });
  return { sql: { exec }, transactionSync };
}

/**
 * Returns a function that gives a command or query the Drizzle database for its first argument.
 * Pass `(client) => drizzle(client, { schema })`, with `drizzle` from `drizzle-orm/durable-sqlite`.
 * End each statement with `.run()`, `.get()`, `.all()` or `.sync()`, since commands cannot `await`.
 */
export function drizzleAdapter<Orm>(
  create: (client: DrizzleClient) => Orm,
): (database: SqlDatabase) => Orm {
  const created = new WeakMap<Executor, Orm>();
  return (database) => {
    const executor = executorOf(database, 'drizzleAdapter');
    const orm = created.get(executor) ?? create(clientOf(executor));
    created.set(executor, orm);
    return orm;
  };
}

/** Some of the files of `drizzle-kit generate`, by their names without `.sql`. */
export interface DrizzleMigrationRange {
  /** The last file that the previous version has. Default: none, as for `initial`. */
  readonly after?: string;
  /** The last file that this version has. Later ones are ignored, so the version never changes. */
  readonly through: string;
}

const RANGE: OptionTypesOf<DrizzleMigrationRange> = { after: 'string', through: 'string' };

interface SqlFiles {
  readonly names: readonly string[];
  readonly texts: readonly string[];
}

const SQL_FILES = Symbol.for('kontiki.sqlite.files');

/** The files that a result of `drizzleMigrations` runs. Undefined for any other function. */
export const sqlFilesOf = (run: unknown): SqlFiles | undefined =>
  (run as { [SQL_FILES]?: SqlFiles } | undefined)?.[SQL_FILES];

/**
 * Throws InvalidArgumentError if `migrate` repeats a file of the previous version, or is missing
 * although `initial` has a further file. Both would show only at the end of a rollout.
 */
export function requireFittingFiles({ initial, migrate, previous }: Program): void {
  const before = sqlFilesOf(previous?.initial);
  if (before === undefined) return;
  const beginsAlike = (files: SqlFiles): boolean =>
    before.texts.every((text, i) => text === files.texts[i]);
  const files = sqlFilesOf(migrate ?? initial);
  if (files === undefined || !beginsAlike(files)) return;
  const [after, through] = [before.names.at(-1), files.names.at(-1)];
  if (migrate === undefined && after === through) return;
  const problem = migrate
    ? `"migrate" repeats the files of "previous". Add after: '${after}'`
    : `"migrate" is missing. Give it the range { after: '${after}', through: '${through}' }`;
  refuse(printable(problem));
}

const BREAKPOINT = /--> statement-breakpoint$/m;
const STATEMENT_CHARACTERS = 200;

function runFile(database: SqlDatabase, name: string, text: string): void {
  for (const statement of text.split(BREAKPOINT)) {
    try {
      database.exec(statement);
    } catch (error) {
      if (!(error instanceof SqlError || error instanceof UnsupportedSqlError)) throw error;
      const start = printable(statement.trim().replace(/\s+/g, ' ').slice(0, STATEMENT_CHARACTERS));
      const message = `${error.message}. Correct ${name}.sql at: ${start}`;
      throw error instanceof SqlError
        ? new SqlError(message, error.sqliteCode)
        : new UnsupportedSqlError(message);
    }
  }
}

function refuse(problem: string, cause?: unknown): never {
  throw new InvalidArgumentError(`drizzleMigrations: ${problem}`, { cause });
}

function read<Content>(path: string, parse: (text: string) => Content): Content {
  try {
    return parse(readFileSync(path, 'utf8'));
  } catch (cause) {
    const next = 'Pass the folder "out" of drizzle-kit, and ship it with a bundle';
    return refuse(`cannot read ${path}: ${messageOf(cause)}. ${next}`, cause);
  }
}

/**
 * Returns an `initial` or a `migrate` that runs the files of `drizzle-kit generate` in `folder`, in
 * the order of their journal. It reads them at once, so that no server finds one missing later.
 *
 * Throws InvalidArgumentError if a file cannot be read, or the journal lacks a name.
 */
export function drizzleMigrations(
  folder: string | URL,
  range: DrizzleMigrationRange,
): (database: SqlDatabase) => void {
  requireOptions('drizzleMigrations', range, RANGE);
  if (range?.through === undefined)
    refuse("name the last file of this version, as in { through: '0000_tables' }");
  const path = folder instanceof URL ? fileURLToPath(folder) : folder;
  const names = read(join(path, 'meta/_journal.json'), (text) =>
    (JSON.parse(text) as { entries: { tag: string }[] }).entries.map(({ tag }) => tag),
  );
  const endOf = (name: string): number =>
    names.indexOf(name) + 1 ||
    refuse(`the journal has no migration "${name}"; ${suggestionFor(String(name), names)}`);
  const { after, through } = range;
  const [start, end] = [after === undefined ? 0 : endOf(after), endOf(through)];
  if (start >= end) refuse(`"${through}" does not come after "${after}"`);
  const chosen = names.slice(start, end);
  const texts = chosen.map((name) => read(join(path, `${name}.sql`), String));
  const run = (database: SqlDatabase): void => {
    for (const [i, name] of chosen.entries()) runFile(database, name, texts[i] ?? '');
  };
  return Object.assign(run, { [SQL_FILES]: { names: chosen, texts } });
}
