/**
 * SQLite changes most properties of a column only by building a new table and dropping the old one.
 * With foreign keys on, that drop first deletes all rows, and with them those that refer to them.
 */
import { InvalidArgumentError } from '../common/errors.js';
import { printable } from '../common/printable.js';
import type { Connection, Row } from './driver.js';
import { normalized } from './sql-text.js';

const REFERRING = `
  SELECT t.name, k.on_delete FROM sqlite_schema t, pragma_foreign_key_list(t.name) k
  WHERE t.type = 'table' AND k."table" = ? COLLATE NOCASE AND t.name <> ? COLLATE NOCASE
  ORDER BY k.on_delete IN ('NO ACTION', 'RESTRICT'), t.name`;
const DEFINITION =
  "SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND name = ? COLLATE NOCASE";

/** Another table that refers to `table`, if any, and whether a deletion would change its rows. */
export function referrerOf(
  connection: Connection,
  table: string,
): { readonly name: string; readonly isChanged: boolean } | undefined {
  const row = connection.prepare(REFERRING).get(table, table);
  if (row === undefined) return undefined;
  const isChanged = !['NO ACTION', 'RESTRICT'].includes(String(row['on_delete']));
  return { name: String(row['name']), isChanged };
}

/** The counters of AUTOINCREMENT, which `DROP TABLE` deletes. */
export function sequencesOf(connection: Connection): Row[] {
  if (connection.prepare(DEFINITION).get('sqlite_sequence') === undefined) return [];
  return connection.prepare('SELECT name, seq FROM sqlite_sequence ORDER BY name').all();
}

/** Raises the counters of the tables that have these names now, and still have AUTOINCREMENT. */
export function restoreSequences(connection: Connection, before: readonly Row[]): void {
  for (const { name = null, seq = null } of before) {
    const table = connection.prepare(DEFINITION).get(name);
    if (!normalized(String(table?.['sql'])).includes('"autoincrement"')) continue;
    const values = [seq, table?.['name'] ?? null];
    const raise = 'UPDATE sqlite_sequence SET seq = max(seq, ?) WHERE name = ?';
    if (Number(connection.prepare(raise).run(...values).changes) === 0)
      connection.prepare('INSERT INTO sqlite_sequence (seq, name) VALUES (?, ?)').run(...values);
  }
}

/** For the end of a migration without foreign keys. Throws InvalidArgumentError. */
export function requireForeignKeys(connection: Connection, dropped: Iterable<string> = []): void {
  for (const table of dropped) {
    const isGone = connection.prepare(DEFINITION).get(table) === undefined;
    const referrer = isGone ? referrerOf(connection, table) : undefined;
    if (referrer === undefined) continue;
    throw new InvalidArgumentError(
      printable(
        `afterwards ${referrer.name} refers to ${table}, which was dropped. To rebuild a table, ` +
          'create the new one under another name, drop the old one, and then rename the new one',
      ),
    );
  }
  const orphan = connection.prepare('SELECT * FROM pragma_foreign_key_check').get();
  if (orphan === undefined) return;
  throw new InvalidArgumentError(
    printable(
      `a row of ${orphan['table']} refers to a row that ${orphan['parent']} does not have. ` +
        'Foreign keys are off, so no ON DELETE action runs: delete or correct such rows yourself',
    ),
  );
}
