/**
 * Typed state machines that keep their state in SQLite.
 *
 * @module kontiki/sqlite
 */
export {
  DatabaseFullError,
  QueryTimeoutError,
  ReadLimitError,
  SqlError,
  UnsupportedSqlError,
} from '../typed/errors.js';
export { defineSqliteMachine } from './define.js';
export {
  type DrizzleClient,
  type DrizzleMigrationRange,
  drizzleAdapter,
  drizzleMigrations,
} from './drizzle.js';
export { type KyselyAdapter, type KyselyQuery, kyselyAdapter, kyselyDatabase } from './kysely.js';
export type {
  Settled,
  SlowQueries,
  SlowSqlDatabase,
  SqlDatabase,
  SqliteMachineSpec,
  SqlLimits,
  SqlParameter,
  SqlParameters,
  SqlRow,
  SqlValue,
} from './types.js';
