/** Kontiki's own tables in the database, format 1. */
import type { TermIndex } from '../protocol/term-index.js';
import { StorageCorruptedError, UnsupportedFormatError } from '../storage/errors.js';
import type { Connection } from './driver.js';

export const DATABASE_FILE = 'state.sqlite';
const FORMAT = 1;
export const CACHE_BYTES = 16 * 1024 * 1024;

const SCHEMA = `
  BEGIN;
  CREATE TABLE _kontiki_state (
    format INTEGER NOT NULL, log_term INTEGER NOT NULL, log_index INTEGER NOT NULL,
    version INTEGER NOT NULL, now_ms INTEGER NOT NULL, checkpoints INTEGER NOT NULL);
  INSERT INTO _kontiki_state VALUES (${FORMAT}, 0, -1, 0, 0, 0);
  CREATE TABLE _kontiki_replies (
    period INTEGER, client BLOB, last_call INTEGER, first_call INTEGER NOT NULL,
    replies BLOB NOT NULL);
  CREATE INDEX _kontiki_calls ON _kontiki_replies (period, client, last_call, first_call);
  COMMIT`;

/** The one row of `_kontiki_state`. */
export interface Header {
  readonly position: TermIndex;
  /** That of the definition; 0 before the first command. */
  readonly version: number;
  readonly nowMs: number;
}

export const WRITE_HEADER =
  'UPDATE _kontiki_state SET log_term = ?, log_index = ?, version = ?, now_ms = ?';

/** Throws UnsupportedFormatError and StorageCorruptedError. */
export function readHeader(connection: Connection, path: string): Header {
  const isOurs = connection
    .prepare("SELECT 1 FROM sqlite_schema WHERE name = '_kontiki_state'")
    .get();
  const row = isOurs && connection.prepare('SELECT * FROM _kontiki_state').get();
  if (row === undefined)
    throw new StorageCorruptedError(
      path,
      undefined,
      'it has no log position, so Kontiki did not write it',
    );
  const read = (name: string): number => Number(row[name]);
  if (read('format') !== FORMAT) throw new UnsupportedFormatError(path, read('format'), FORMAT);
  return {
    position: { term: read('log_term'), index: read('log_index') },
    version: read('version'),
    nowMs: read('now_ms'),
  };
}

export function createTables(connection: Connection): void {
  connection.exec(SCHEMA);
}

/** Prepares a new or an existing database. One that is refused is not changed. */
export function openTables(connection: Connection, path: string): Header {
  const isNew = connection.prepare('SELECT 1 FROM sqlite_schema').get() === undefined;
  if (isNew) connection.exec('PRAGMA auto_vacuum = INCREMENTAL');
  else readHeader(connection, path);
  connection.exec(
    `PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0;
     PRAGMA cache_size = -${CACHE_BYTES / 1024}`,
  );
  if (isNew) createTables(connection);
  return readHeader(connection, path);
}
