import { createHash } from 'node:crypto';
import { InvalidArgumentError } from '../common/errors.js';
import { requireOptions } from '../common/option-checks.js';
import { printable } from '../common/printable.js';
import { definitionOf } from '../typed/define.js';
import { type AnySpec, compile, type Program, SPEC } from '../typed/program.js';
import type {
  CallsOf,
  Commands,
  Queries,
  Schemas,
  StateMachineDefinition,
} from '../typed/types.js';
import { loadDriver } from './driver.js';
import { requireFittingFiles, sqlFilesOf } from './drizzle.js';
import { withLimits } from './limits.js';
import { SqliteStateMachine } from './machine.js';
import { initialSession } from './session.js';
import type { Settled, SlowQueries, SqlDatabase, SqliteMachineSpec } from './types.js';

const OPTIONS = { ...SPEC, driver: 'string', limits: 'any', slowQueries: 'object' } as const;

/** Covers the files of `drizzleMigrations`, and of any other function its own text. */
function withMigrationHash(program: Program): Program {
  const { migrate } = program;
  if (migrate === undefined) return program;
  const text = String(sqlFilesOf(migrate)?.texts ?? migrate);
  const hash = createHash('sha256').update(text.replace(/\s+/g, ''));
  return { ...program, migrationHash: hash.digest('base64').slice(0, 12) };
}

/** To a client, a slow query is a query like any other. Throws InvalidArgumentError. */
function compileAll(given: AnySpec, slow: SlowQueries, driver: string): Program {
  if (Object.keys(slow).length === 0) return compile(given, driver);
  const queries = Object.entries(given.queries ?? {}).map(([name, run]) => [
    name,
    typeof run === 'function' ? run.bind(given.queries) : run,
  ]);
  for (const [name, run] of Object.entries(slow)) {
    if (Object.hasOwn(given.queries ?? {}, name)) {
      const text = `defineSqliteMachine: the slow query "${name}" has the name of a query`;
      throw new InvalidArgumentError(printable(text));
    }
    // `compile` refuses an asynchronous function.
    const call: SlowQueries[string] = (database, input) => run.call(slow, database, input);
    queries.push([name, typeof run === 'function' ? call : run]);
  }
  const program = compile({ ...given, queries: Object.fromEntries(queries) }, driver);
  const handlers = [...program.handlers].map(
    ([name, handler]) => [name, { ...handler, isSlow: Object.hasOwn(slow, name) }] as const,
  );
  return { ...program, handlers: new Map(handlers) };
}

/**
 * Like `defineStateMachine`, for a state in SQLite, which may be larger than the memory. Commands
 * and queries get the database as their first argument. Each command is one transaction.
 *
 * Throws InvalidArgumentError for an invalid definition.
 */
export function defineSqliteMachine<
  C extends Commands<SqlDatabase>,
  Q extends Queries<SqlDatabase>,
  Validators extends Schemas<C & Q & Slow>,
  Slow extends SlowQueries = Record<never, never>,
>(
  spec: SqliteMachineSpec<C, Q, Validators, Slow>,
): StateMachineDefinition<
  SqlDatabase,
  CallsOf<C, Validators> & CallsOf<Q, Validators> & CallsOf<Settled<Slow>, Validators>
> {
  if (typeof spec?.driver !== 'string') {
    throw new InvalidArgumentError(
      `defineSqliteMachine: "driver" must be a name, 'node:sqlite' or ` +
        "'better-sqlite3': threads load it too",
    );
  }
  requireOptions('defineSqliteMachine', spec, OPTIONS);
  const { driver, limits, slowQueries, ...rest } = spec;
  const compiled = compileAll(rest as AnySpec, slowQueries ?? {}, driver);
  requireFittingFiles(compiled);
  const program = withLimits(withMigrationHash(compiled), limits);
  return definitionOf(program, {
    initial: () => initialSession(loadDriver(driver), program).begin('command').root,
    create: (options = {}) => new SqliteStateMachine(program, loadDriver(driver), options),
  });
}
