import { type Connection, quoted } from './driver.js';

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
        WHEN NEW._rowid_ = 9223372036854775807
        BEGIN SELECT RAISE(ABORT, 'a rowid must be below 9223372036854775807'); END`);
    }
  }
}
