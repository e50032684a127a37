/** Work on a database that no server has open. */
import { existsSync } from 'node:fs';
import { InvalidArgumentError, messageOf } from '../common/errors.js';
import { printable } from '../common/printable.js';
import type { TermIndex } from '../protocol/term-index.js';
import { StorageCorruptedError } from '../storage/errors.js';
import { dirname } from '../storage/paths.js';
import { digestOf } from './digest.js';
import { type Connection, type Driver, quoted } from './driver.js';
import { createTables, readHeader, WRITE_HEADER } from './own-tables.js';
import { isSequenceExhausted, ROWID_TEXT, tableWithHighestRowid } from './rowid-limit.js';
import { parseSql } from './sql-text.js';
import { offerDirectory } from './temporary-files.js';

function using<Result>(connection: Connection, work: (connection: Connection) => Result): Result {
  try {
    return work(connection);
  } finally {
    connection.close();
  }
}

/** Writes a copy without unused pages, which can shrink later. It keeps all rowids. */
function writeCompactCopy(driver: Driver, source: Connection, target: string): void {
  const withdraw = offerDirectory(driver, dirname(target));
  try {
    // In any other mode, this would change the source.
    if (source.prepare('PRAGMA auto_vacuum').get()?.['auto_vacuum'] === 0n)
      source.exec('PRAGMA auto_vacuum = INCREMENTAL');
    source.prepare('VACUUM INTO ?').run(target);
  } finally {
    withdraw();
  }
  using(driver.open(target), (copy) => copy.exec('PRAGMA auto_vacuum = INCREMENTAL'));
}

const inSchema = (name: unknown, problem: string): string =>
  `in ${name}, ${problem}. Take that out of the schema in a copy of the file, and import the copy`;

/** Why a group cannot have this database, if it cannot. */
function obstacleIn(connection: Connection): string | undefined {
  const verdict = connection.prepare('PRAGMA integrity_check(1)').get()?.['integrity_check'];
  if (verdict !== 'ok') return `it is corrupt: ${verdict}`;
  const schema = connection.prepare('SELECT name, sql FROM sqlite_schema WHERE sql NOT NULL').all();
  if (schema.some(({ name }) => name === '_kontiki_state'))
    return 'it is the state of a group already: use `kontiki storage backup` and `restore`';
  for (const { name, sql } of schema) {
    try {
      const [statement] = parseSql(String(sql));
      if (statement?.nondeterminism !== undefined) return inSchema(name, statement.nondeterminism);
    } catch (error) {
      return inSchema(name, messageOf(error));
    }
  }
  const orphan = connection.prepare('SELECT * FROM pragma_foreign_key_check').get();
  if (orphan !== undefined)
    return `a row of ${orphan['table']} refers to a row that ${orphan['parent']} does not have`;
  const full = isSequenceExhausted(connection)
    ? 'sqlite_sequence'
    : tableWithHighestRowid(connection);
  return full === undefined ? undefined : `in ${quoted(full)}, ${ROWID_TEXT}`;
}

/**
 * Makes `target` a state of `version` with the content of `file`, which is only read. Returns the
 * digest of that state. Throws InvalidArgumentError.
 */
export function importDatabase(
  driver: Driver,
  file: string,
  target: string,
  { version, position }: { readonly version: number; readonly position: TermIndex },
): string {
  try {
    if (!existsSync(file)) throw new Error('it does not exist');
    using(driver.open(file, true), (source) => writeCompactCopy(driver, source, target));
    return using(driver.open(target), (copy) => {
      const obstacle = obstacleIn(copy);
      if (obstacle !== undefined) throw new Error(obstacle);
      createTables(copy);
      copy.prepare(WRITE_HEADER).run(position.term, position.index, version, 0);
      return digestOf(copy, 'sqlite-2', version);
    });
  } catch (cause) {
    const text = `${file} cannot be imported: ${messageOf(cause)}`;
    throw new InvalidArgumentError(printable(text), { cause });
  }
}

/**
 * Writes a compact copy of a member's database to `target`, and compares it with the original,
 * which has no write-ahead log afterwards. Throws StorageCorruptedError if they differ.
 */
export function compactDatabase(driver: Driver, path: string, target: string): void {
  const summaryOf = (connection: Connection): string => {
    const header = readHeader(connection, path);
    return JSON.stringify([header, digestOf(connection, 'sqlite-2', header.version)]);
  };
  const before = using(driver.open(path), (source) => {
    const summary = summaryOf(source);
    // This fails while another program has the file open, whose log would outlive the file.
    const mode = source.prepare('PRAGMA journal_mode = DELETE').get()?.['journal_mode'];
    if (mode !== 'delete') throw new InvalidArgumentError(`another program has ${path} open`);
    writeCompactCopy(driver, source, target);
    return summary;
  });
  if (using(driver.open(target, true), summaryOf) !== before)
    throw new StorageCorruptedError(path, undefined, 'its compact copy has other rows');
}
