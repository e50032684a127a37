import type { Program } from '../typed/program.js';
import type { Connection, Driver } from './driver.js';
import { initialSession } from './session.js';

const COLUMNS = `
  SELECT lower(t.name || '.' || c.name) AS name
  FROM pragma_table_list t, pragma_table_xinfo(t.name) c
  WHERE t.schema = 'main' AND t.type IN ('table', 'virtual') AND t.name NOT GLOB 'sqlite_*'`;

const columnsOf = (connection: Connection): string[] =>
  connection
    .prepare(COLUMNS)
    .all()
    .map((row) => String(row['name']));

/** Names the columns that the `initial` of `program` creates and the database lacks, if any. */
export function missingColumnsText(
  connection: Connection,
  driver: Driver,
  program: Program,
): string | undefined {
  const fresh = initialSession(driver, program);
  try {
    const present = new Set(columnsOf(connection));
    const missing = columnsOf(fresh.connection).filter((name) => !present.has(name));
    if (missing.length === 0) return undefined;
    return `the database lacks ${missing.join(', ')}, which "initial" creates`;
  } finally {
    fresh.close();
  }
}
