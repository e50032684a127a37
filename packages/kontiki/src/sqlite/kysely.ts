/** Kysely, without importing it. It only builds the statements, because its own drivers await. */
import { InvalidArgumentError } from '../common/errors.js';
import type { SqlDatabase, SqlParameter } from './types.js';

/** A query builder of Kysely whose rows have the type `Row`, or a query that it has compiled. */
export type KyselyQuery<Row> =
  | {
      compile(): { readonly sql: string; readonly parameters: readonly unknown[] };
      execute(): Promise<Row[]>;
    }
  | { readonly sql: string; readonly parameters: readonly unknown[] };

/** Runs queries of Kysely, as the methods of `SqlDatabase` with these names run texts. */
export interface KyselyAdapter {
  /** Returns the number of rows that the statement has inserted, updated or deleted. */
  run(query: KyselyQuery<unknown>): number;
  /** Returns the first row, if any. */
  get<Row>(query: KyselyQuery<Row>): Row | undefined;
  /** Returns all rows. */
  all<Row>(query: KyselyQuery<Row>): Row[];
}

function argumentsOf(query: KyselyQuery<unknown>): [string, ...SqlParameter[]] {
  if (Object(query).isRawBuilder === true)
    throw new InvalidArgumentError('kyselyAdapter: end a `sql` template with .compile(kysely)');
  const { sql, parameters } =
    'compile' in Object(query) ? (query as Builder).compile() : Object(query);
  if (typeof sql === 'string' && Array.isArray(parameters)) return [sql, ...parameters];
  throw new InvalidArgumentError('kyselyAdapter: pass a query builder, without calling execute()');
}

type Builder = Extract<KyselyQuery<unknown>, { compile: unknown }>;

/** Runs queries of Kysely in the first argument of a command or query. */
export function kyselyAdapter(database: SqlDatabase): KyselyAdapter {
  return {
    run: (query) => database.run(...argumentsOf(query)),
    get: <Row>(query: KyselyQuery<Row>) => database.get<Row>(...argumentsOf(query)),
    all: <Row>(query: KyselyQuery<Row>) => database.all<Row>(...argumentsOf(query)),
  };
}

/**
 * The `database` for Kysely's `SqliteDialect`. It makes Kysely's own `execute()` reject with
 * InvalidArgumentError, where a dummy driver would do nothing in silence.
 */
export function kyselyDatabase(): Promise<never> {
  const text = 'a command or query cannot await: write kyselyAdapter(db).all(query) for execute()';
  return Promise.reject(new InvalidArgumentError(text));
}
