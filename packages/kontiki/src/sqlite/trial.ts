/**
 * The leader tries a command or migration out, to learn whether it fits on the disks of all
 * members. They could not decide that while they apply it, because their pages and disks differ.
 */
import { statSync, truncateSync } from 'node:fs';
import { dirname } from '../storage/paths.js';
import { type Statement, sqliteCodeOf } from './driver.js';
import { CACHE_BYTES } from './own-tables.js';
import type { Pages } from './pages.js';
import type { Session } from './session.js';
import { sampleSpace } from './space-sampler.js';
import type { WriteLimits } from './write-meter.js';

const PAGES_MAX = 4_294_967_294;
/** With less free space, a file that cannot be created or mapped stands for a full disk too. */
const FULL_BYTES = 1024 * 1024;

/** What the work of a trial takes. Both are infinite if it has run out of space. */
export interface Cost {
  /** By how much the pages that are in use have grown. Negative after a deletion. */
  readonly grownBytes: number;
  /** The free space that a member needs to apply the work and to checkpoint it. */
  readonly neededBytes: number;
}

export interface TrialOptions {
  readonly limits: WriteLimits;
  /** How much the file may grow. */
  readonly growthBytes: number;
  /** Whether `neededBytes` includes journals and temporary files. That takes a thread. */
  readonly isSampled: boolean;
}

/**
 * Runs work in a transaction of its own, which is rolled back. So a full disk loses no other
 * command here, and is no failure of the member.
 */
export class Trials {
  readonly #session: Session;
  readonly #pages: Pages;
  readonly #path: string;
  /** The data version changes whenever another connection commits, such as the checkpointer's. */
  readonly #dataVersion: Statement;
  #size = { totalBytes: 0, usedBytes: 0 };
  #hasForeignKeys = true;

  constructor(session: Session, pages: Pages, path: string) {
    this.#session = session;
    this.#pages = pages;
    this.#path = path;
    this.#dataVersion = session.connection.prepare('PRAGMA data_version');
  }

  /** Call it within `run`, when the changes are complete and before they are undone. */
  noteSize(): void {
    const { totalBytes, unusedBytes } = this.#pages;
    this.#size = { totalBytes, usedBytes: totalBytes - unusedBytes };
  }

  /** For a migration within `run`. SQLite changes this setting only between transactions. */
  turnOffForeignKeys(): void {
    this.#hasForeignKeys = false;
    this.#exec('ROLLBACK; PRAGMA foreign_keys = OFF; BEGIN IMMEDIATE');
  }

  /** No transaction may be open. Throws what `work` throws, unless the space has run out. */
  run(options: TrialOptions, work: () => void): Cost {
    return this.#session.observe(options.limits, () => {
      this.#exec('BEGIN IMMEDIATE');
      const before = this.#session.must(() => this.#logState());
      try {
        return this.#measure(options, work);
      } finally {
        this.#undo(before);
      }
    });
  }

  #measure({ growthBytes, isSampled }: TrialOptions, work: () => void): Cost {
    const session = this.#session;
    this.noteSize();
    const before = this.#size;
    const pages = Math.ceil((before.totalBytes + growthBytes) / this.#pages.pageBytes);
    this.#exec(`PRAGMA max_page_count = ${Math.min(PAGES_MAX, pages)}`);
    const endSample = isSampled ? sampleSpace(dirname(this.#path)) : undefined;
    try {
      work();
    } catch (error) {
      const code = sqliteCodeOf(session.failure) ?? '';
      const isFull = (endSample?.().leastBytes ?? 0) < FULL_BYTES;
      if (code !== 'SQLITE_FULL' && !(isFull && /^SQLITE_(IOERR|CANTOPEN)$/.test(code)))
        throw error;
      session.failure = undefined;
      return { grownBytes: Number.POSITIVE_INFINITY, neededBytes: Number.POSITIVE_INFINITY };
    }
    const peakBytes = endSample?.().peakBytes ?? 0;
    const grownBytes = this.#size.usedBytes - before.usedBytes;
    // The pages in the cache reach the write-ahead log only with the commit.
    const cachedBytes = Math.min(CACHE_BYTES, Math.max(peakBytes, grownBytes));
    const fileBytes = Math.max(0, this.#size.totalBytes - before.totalBytes);
    return { grownBytes, neededBytes: Math.max(peakBytes + cachedBytes, grownBytes) + fileBytes };
  }

  #undo(before: { readonly version: unknown; readonly bytes: number }): void {
    const session = this.#session;
    if (session.connection.isInTransaction) this.#exec('ROLLBACK');
    this.#exec(`PRAGMA max_page_count = ${PAGES_MAX}`);
    if (!this.#hasForeignKeys) this.#exec('PRAGMA foreign_keys = ON');
    this.#hasForeignKeys = true;
    if (session.must(() => this.#logState()).bytes <= before.bytes) return;
    // SQLite leaves the pages of the trial in the write-ahead log, where they may fill the disk.
    // They follow every committed page, unless another connection has committed meanwhile.
    this.#exec('BEGIN IMMEDIATE');
    session.must(() => {
      if (this.#logState().version === before.version)
        truncateSync(`${this.#path}-wal`, before.bytes);
    });
    this.#exec('ROLLBACK');
  }

  #logState(): { readonly version: unknown; readonly bytes: number } {
    const version = this.#dataVersion.get()?.['data_version'];
    return { version, bytes: statSync(`${this.#path}-wal`).size };
  }

  #exec(sql: string): void {
    this.#session.must(() => this.#session.connection.exec(sql));
  }
}
