/**
 * The work that reads or syncs a whole database. It runs in threads, on connections of their own.
 */
import { createHash } from 'node:crypto';
import type { TermIndex } from '../protocol/term-index.js';
import { type Connection, type Driver, quoted, type Row } from './driver.js';
import { readHeader } from './own-tables.js';

/** SQLite's statistics and Kontiki's replies differ between members. */
const isLocal = (name: unknown): boolean => /^(_kontiki_|sqlite_(?!sequence$))/.test(String(name));

export class Jobs {
  readonly #driver: Driver;
  readonly #path: string;
  readonly #connection: Connection;
  readonly #throwIfAborted: () => void;

  constructor(driver: Driver, path: string, throwIfAborted: () => void) {
    this.#driver = driver;
    this.#path = path;
    this.#throwIfAborted = throwIfAborted;
    this.#connection = driver.open(path);
    this.#connection.exec(
      'PRAGMA wal_autocheckpoint = 0; PRAGMA journal_size_limit = 0; PRAGMA cache_size = -2048',
    );
  }

  /** Moves the pages of the write-ahead log into the database. Commands can go on. */
  checkpoint(): void {
    this.#connection.exec('PRAGMA wal_checkpoint(PASSIVE)');
  }

  /** The first write after a complete checkpoint empties the write-ahead log, with an fsync. */
  restartLog(): void {
    this.checkpoint();
    this.#connection.exec('UPDATE _kontiki_state SET checkpoints = checkpoints + 1');
  }

  /** From now on this connection sees the database as it is at this moment. */
  beginRead(): TermIndex {
    this.#connection.exec('BEGIN');
    return readHeader(this.#connection, this.#path).position;
  }

  /** SQLite has no checksums, so this checks the structure of the copy before it can spread. */
  async copy(target: string): Promise<TermIndex> {
    this.beginRead();
    await this.#connection.backup(target, this.#throwIfAborted);
    this.#connection.exec('COMMIT');
    const copy = this.#driver.open(target);
    try {
      // A CHECK may read the clock.
      copy.exec('PRAGMA ignore_check_constraints = ON');
      const verdict = copy.prepare('PRAGMA quick_check(1)').get()?.['quick_check'];
      if (verdict === 'ok') return readHeader(copy, target).position;
      throw Object.assign(new Error(String(verdict)), { code: 'SQLITE_CORRUPT' });
    } finally {
      copy.close();
    }
  }

  /**
   * Hashes the names in the schema and the rows of all ordinary tables. The rows' hashes are added
   * up, so the order of a scan does not matter. What a virtual table stores depends on when
   * transactions have ended, so it is left out.
   */
  digest(): string {
    const connection = this.#connection;
    const hash = createHash('sha256').update(String(readHeader(connection, this.#path).version));
    for (const { name } of connection
      .prepare('SELECT name FROM sqlite_schema ORDER BY name')
      .all()) {
      if (!isLocal(name)) hash.update(quoted(name));
    }
    const list =
      "SELECT name, wr FROM pragma_table_list WHERE schema = 'main' AND type = " +
      "'table' ORDER BY name";
    for (const { name = null, wr } of connection.prepare(list).all()) {
      if (isLocal(name)) continue;
      const names = connection
        .prepare('SELECT name FROM pragma_table_info(?)')
        .all(name)
        .map((row) => quoted(row['name']));
      const columns = [...(wr === 0n ? ['_rowid_'] : []), ...names].map(
        (column, i) => `${column} AS c${i}`,
      );
      hash.update(`${names} ${this.#sumOf(`SELECT ${columns} FROM ${quoted(name)}`)}`);
    }
    return `sqlite-1:${hash.digest('base64')}`;
  }

  close(): void {
    this.#connection.close();
  }

  #sumOf(sql: string): Uint32Array {
    const sum = new Uint32Array(4);
    for (const row of this.#connection.prepare(sql).iterate()) {
      this.#throwIfAborted();
      const digest = hashOf(row);
      sum.forEach((word, i) => {
        sum[i] = word + digest.readUInt32BE(4 * i);
      });
    }
    return sum;
  }
}

function hashOf(row: Row): Buffer {
  const hash = createHash('sha1');
  let text = '';
  for (const value of Object.values(row)) {
    if (value instanceof Uint8Array) {
      hash.update(`${text}bytes ${value.length} `).update(value);
      text = '';
    } else text += `${typeof value} ${String(value).length} ${value} `;
  }
  return hash.update(text).digest();
}
