import { InvalidArgumentError } from '../common/errors.js';
import { definitionOf } from '../typed/define.js';
import { type AnySpec, compile } from '../typed/program.js';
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
import type { SqlDatabase, SqliteMachineSpec } from './types.js';

/**
 * Like `defineStateMachine`, for a state in SQLite, which may be larger than the memory. Commands
 * and queries get the database as their first argument. Each command is one transaction.
 *
 * Throws InvalidArgumentError for an invalid definition.
 */
export function defineSqliteMachine<
  C extends Commands<SqlDatabase>,
  Q extends Queries<SqlDatabase>,
  Validators extends Schemas<C & Q>,
>(
  spec: SqliteMachineSpec<C, Q, Validators>,
): StateMachineDefinition<SqlDatabase, CallsOf<C, Validators> & CallsOf<Q, Validators>> {
  if (typeof spec?.driver !== 'string') {
    throw new InvalidArgumentError(
      `defineSqliteMachine: "driver" must be a name, 'node:sqlite' or ` +
        "'better-sqlite3': threads load it too",
    );
  }
  const { driver, limits, ...rest } = spec;
  const program = withLimits(compile(rest as AnySpec, driver), limits);
  return definitionOf(program, {
    initial: () => initialSession(loadDriver(driver), program).begin('command').root,
    create: (options = {}) => new SqliteStateMachine(program, loadDriver(driver), options),
  });
}
