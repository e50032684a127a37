import { InvalidArgumentError } from '../common/errors.js';
import { requireOptions } from '../common/option-checks.js';
import { printable } from '../common/printable.js';
import { definitionOf } from '../typed/define.js';
import { type AnySpec, compile, type Program } from '../typed/program.js';
import type {
  CallsOf,
  Commands,
  Queries,
  Schemas,
  StateMachineDefinition,
} from '../typed/types.js';
import { loadDriver } from './driver.js';
import { withLimits } from './limits.js';
import { SqliteStateMachine } from './machine.js';
import { initialSession } from './session.js';
import type { Settled, SlowQueries, SqlDatabase, SqliteMachineSpec } from './types.js';

/** To a client, a slow query is a query like any other. Throws InvalidArgumentError. */
function compileAll(given: AnySpec, slow: SlowQueries, driver: string): Program {
  requireOptions('defineSqliteMachine', { slowQueries: slow }, { slowQueries: 'object' });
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
  const { driver, limits, slowQueries, ...rest } = spec;
  const program = withLimits(compileAll(rest as AnySpec, slowQueries ?? {}, driver), limits);
  return definitionOf(program, {
    initial: () => initialSession(loadDriver(driver), program).begin('command').root,
    create: (options = {}) => new SqliteStateMachine(program, loadDriver(driver), options),
  });
}
