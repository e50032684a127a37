import { type Connection, quoted, type Statement } from './driver.js';

const HIGHEST = '9223372036854775807';
export const ROWID_TEXT = `a rowid must be below ${HIGHEST}`;

const UNGUARDED = `
  SELECT name FROM pragma_table_list
  WHERE schema = 'main' AND type = 'table' AND wr = 0
    AND name NOT GLOB 'sqlite_*' AND name NOT GLOB '_kontiki_*'
    AND name NOT IN (SELECT tbl_name FROM sqlite_temp_schema)`;

let triggerCount = 0;

/**
 * After the highest rowid, SQLite chooses random ones, or with AUTOINCREMENT reports a full disk.
 * So one id from a client could split or stop all members. Triggers of this connection refuse it.
 * Call this after each change of the schema.
 */
export function limitRowids(connection: Connection): void {
  for (const { name } of connection.prepare(UNGUARDED).all()) {
    // AUTOINCREMENT also counts a row that is then ignored.
    for (const event of ['BEFORE INSERT', 'AFTER INSERT', 'AFTER UPDATE']) {
      connection.exec(`
        CREATE TEMP TRIGGER _kontiki_rowid_${++triggerCount} ${event} ON main.${quoted(name)}
        WHEN NEW._rowid_ = ${HIGHEST}
        BEGIN SELECT RAISE(ABORT, '${ROWID_TEXT}'); END`);
    }
  }
}

/** The tables in which full-text search and R*Tree keep one row for each of their own. */
const OF_SEARCH = `
  SELECT name FROM pragma_table_list WHERE schema = 'main' AND type = 'shadow' AND wr = 0
    AND (name GLOB '*_content' OR name GLOB '*_docsize' OR name GLOB '*_rowid')`;

/**
 * Virtual tables can have no triggers. So this returns a statement that finds the highest rowid in
 * them, or undefined if the schema has no such table.
 */
export function highestRowidProbe(connection: Connection): Statement | undefined {
  const selects = connection
    .prepare(OF_SEARCH)
    .all()
    .map(({ name }) => `EXISTS (SELECT 1 FROM main.${quoted(name)} WHERE rowid = ${HIGHEST})`);
  return selects.length === 0
    ? undefined
    : connection.prepare(`SELECT 1 WHERE 1 IN (${selects.join(', ')})`);
}

/** Whether AUTOINCREMENT has no id left for some table. Its counters can have no triggers. */
export function isSequenceExhausted(connection: Connection): boolean {
  const exists = "SELECT 1 FROM sqlite_schema WHERE name = 'sqlite_sequence'";
  const exhausted = `SELECT 1 FROM sqlite_sequence WHERE CAST(seq AS INTEGER) = ${HIGHEST}`;
  return [exists, exhausted].every((sql) => connection.prepare(sql).get() !== undefined);
}

/** For a database that was written without these guards. */
export function tableWithHighestRowid(connection: Connection): string | undefined {
  return [UNGUARDED, OF_SEARCH]
    .flatMap((list) => connection.prepare(list).all())
    .map(({ name }) => String(name))
    .find((name) =>
      connection.prepare(`SELECT 1 FROM ${quoted(name)} WHERE _rowid_ = ${HIGHEST}`).get(),
    );
}
