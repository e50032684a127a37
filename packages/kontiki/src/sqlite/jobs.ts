/**
 * The work that reads or syncs a whole database. It runs in threads, on connections of their own.
 */
import type { TermIndex } from '../protocol/term-index.js';
import { type DigestMethod, digestOf } from './digest.js';
import type { Connection, Driver } from './driver.js';
import { readHeader } from './own-tables.js';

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

  digest(method: string): string {
    const { version } = readHeader(this.#connection, this.#path);
    return digestOf(this.#connection, method as DigestMethod, version, this.#throwIfAborted);
  }

  close(): void {
    this.#connection.close();
  }
}
