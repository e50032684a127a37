/** Compares a database with the tables that the `initial` of its version creates. */
import { printable } from '../common/printable.js';
import type { Program } from '../typed/program.js';
import type { Connection, Driver } from './driver.js';
import { initialSession } from './session.js';

const NAMES_MAX = 20;
const OWN = "t.schema = 'main' AND t.type IN ('table', 'virtual') AND t.name NOT GLOB 'sqlite_*'";
const COLUMNS = `
  SELECT lower(t.name || '.' || c.name) AS name
  FROM pragma_table_list t, pragma_table_xinfo(t.name) c WHERE ${OWN}`;
/** An index is described by its columns, since a constraint gives it a name of its own. */
const DEFINITIONS = `
  WITH columns AS (
    SELECT lower(t.name || '.' || c.name) AS name, c."notnull" AS required, c.dflt_value AS value
    FROM pragma_table_list t, pragma_table_xinfo(t.name) c WHERE ${OWN})
  SELECT 'NOT NULL on ' || name AS name FROM columns WHERE required
  UNION SELECT 'DEFAULT ' || value || ' on ' || name FROM columns WHERE value NOT NULL
  UNION SELECT iif(i."unique", 'a unique index', 'an index') || ' on ' || lower(t.name) || '(' ||
      (SELECT lower(group_concat(coalesce(name, 'an expression'))) FROM pragma_index_info(i.name))
      || ')'
    FROM pragma_table_list t, pragma_index_list(t.name) i WHERE ${OWN}
  UNION SELECT 'a foreign key from ' || lower(t.name || '.' || k."from" || ' to ' || k."table") ||
      ' with ON DELETE ' || k.on_delete
    FROM pragma_table_list t, pragma_foreign_key_list(t.name) k WHERE ${OWN}
  UNION SELECT 'the ' || type || ' ' || lower(name) FROM sqlite_schema
    WHERE type IN ('trigger', 'view')`;

const namesOf = (connection: Connection, sql: string): string[] =>
  connection
    .prepare(sql)
    .all()
    .map((row) => String(row['name']));

/** Each text says what the database lacks, and is undefined if it lacks nothing of that kind. */
export interface SchemaGaps {
  readonly columns: string | undefined;
  /** Constraints, defaults, indexes, triggers and views. */
  readonly definitions: string | undefined;
}

export function schemaGapsOf(connection: Connection, driver: Driver, program: Program): SchemaGaps {
  const fresh = initialSession(driver, program);
  const gapText = (sql: string): string | undefined => {
    const present = new Set(namesOf(connection, sql));
    const missing = namesOf(fresh.connection, sql).filter((name) => !present.has(name));
    if (missing.length === 0) return undefined;
    const named = missing.slice(0, NAMES_MAX).map((name) => printable(name));
    const more = missing.length > NAMES_MAX ? ` and ${missing.length - NAMES_MAX} more` : '';
    return `the database lacks ${named.join(', ')}${more}, which "initial" creates`;
  };
  try {
    return { columns: gapText(COLUMNS), definitions: gapText(DEFINITIONS) };
  } finally {
    fresh.close();
  }
}
