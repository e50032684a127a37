/**
 * Typed state machines that keep their state in SQLite.
 *
 * @module kontiki/sqlite
 */
export { SqlError, UnsupportedSqlError } from '../typed/errors.js';
export { defineSqliteMachine } from './define.js';
export type {
  SqlDatabase,
  SqliteMachineSpec,
  SqlParameter,
  SqlParameters,
  SqlRow,
} from './types.js';
