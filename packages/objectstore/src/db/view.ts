import { type Change, MergingCursor } from './cursor.js';
import type { StoredRows, StoredSnapshot } from './engine/types.js';
import { endOfPrefix } from './keys.js';
import type { ChangeTree, PendingChanges } from './pending.js';
import { decodeRecord } from './records.js';
import type { Cursor, Range, Table, Transaction } from './types.js';

/** What a view uses of its database. */
export interface ViewSource {
  readonly directory: string;
  readonly rows: StoredRows;
  readonly pending: PendingChanges;
  /**
   * Decoded rows of the tables that are cached, and `ABSENT` for recent misses in any table.
   * Pending changes hide it, and their flush removes what they outdate.
   */
  readonly cache: Map<string, unknown>;
  /** Translates an error of the engine, and stops the database. */
  failed(error: unknown): Error;
}

const MAX_CACHED_ROWS = 1024;
const ABSENT = Symbol('absent');

/**
 * A reader or a transaction. Until its first scan it reads the live state, which cannot change
 * while its user runs; the first scan pins the state for the rest of its life.
 */
export class View implements Transaction {
  readonly changes = new Map<string, Change>();
  readonly #source: ViewSource;
  #pinned: { pending: ChangeTree; snapshot: StoredSnapshot } | undefined;

  constructor(source: ViewSource) {
    this.#source = source;
  }

  get<Row>(table: Table<Row>, key: string): Row | undefined {
    const { pending, cache } = this.#source;
    const fullKey = table.prefix + key;
    const pinned = this.#pinned;
    const change = this.changes.get(fullKey) ?? (pinned?.pending ?? pending).get(fullKey);
    if (change !== undefined) return change.row as Row | undefined;
    if (pinned !== undefined) return this.#stored(fullKey);
    const cached = cache.get(fullKey);
    if (cached !== undefined) return cached === ABSENT ? undefined : (cached as Row);
    const row = this.#stored<Row>(fullKey);
    if (row !== undefined && !table.isCached) return row;
    if (cache.size >= MAX_CACHED_ROWS) cache.clear();
    cache.set(fullKey, row === undefined ? ABSENT : row);
    return row;
  }

  #stored<Row>(fullKey: string): Row | undefined {
    const { rows, directory } = this.#source;
    try {
      const record = (this.#pinned?.snapshot ?? rows).get(fullKey);
      return record === undefined ? undefined : (decodeRecord(fullKey, record, directory) as Row);
    } catch (error) {
      throw this.#source.failed(error);
    }
  }

  scan<Row>(table: Table<Row>, range: Range = {}): Cursor<Row> {
    const { rows, pending, directory } = this.#source;
    const fail = (error: unknown): never => {
      throw this.#source.failed(error);
    };
    const start = table.prefix + (range.prefix ?? '');
    const from = maximum(start, table.prefix + (range.from ?? ''));
    const limit = range.to === undefined ? undefined : table.prefix + range.to;
    const end = limit !== undefined && limit < endOfPrefix(start) ? limit : endOfPrefix(start);

    this.#pinned ??= { pending: pending.sorted(), snapshot: rows.snapshot() };
    const changes = this.#pinned.pending.clone();
    for (const [key, change] of this.changes)
      if (key >= from && key < end) changes.set(key, change);
    const cursor = this.#pinned.snapshot.scan({ from, end, isBulk: range.isBulk === true });
    const stored = {
      next: (count: number) => cursor.next(count).catch(fail),
      seek: (key: string) => cursor.seek(key),
      decode(key: string, record: string): unknown {
        try {
          return decodeRecord(key, record, directory);
        } catch (error) {
          return fail(error);
        }
      },
    };
    return new MergingCursor(stored, changes, { tablePrefix: table.prefix, from, end });
  }

  put<Row>(table: Table<Row>, key: string, row: Row): void {
    this.changes.set(table.prefix + key, { row });
  }

  delete<Row>(table: Table<Row>, key: string): void {
    this.changes.set(table.prefix + key, { row: undefined });
  }

  /** Releases the cursors in the background. */
  close(): void {
    this.#pinned?.snapshot.close().catch((error) => this.#source.failed(error));
  }
}

const maximum = (a: string, b: string): string => (a > b ? a : b);
