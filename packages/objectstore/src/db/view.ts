import type { ClassicLevel } from 'classic-level';
import { type Change, MergingCursor } from './cursor.js';
import { endOfPrefix } from './keys.js';
import type { ChangeTree, PendingChanges } from './pending.js';
import { decodeRecord } from './records.js';
import type { Cursor, Range, Table, Transaction } from './types.js';

export type Level = ClassicLevel<string, string>;

/** What a view uses of its database. */
export interface ViewSource {
  readonly directory: string;
  readonly level: Level;
  readonly pending: PendingChanges;
  /**
   * Decoded rows of the tables that are cached, and `ABSENT` for recent misses in any table.
   * Pending changes hide it, and their flush removes what they outdate.
   */
  readonly cache: Map<string, unknown>;
  /** Translates an error of LevelDB, and stops the database. */
  failed(error: unknown): Error;
}

const READ_AHEAD_BYTES = 512 * 1024;
const MAX_CACHED_ROWS = 1024;
const ABSENT = Symbol('absent');

/**
 * A reader or a transaction. Until its first scan it reads the live state, which cannot change
 * while its user runs; the first scan pins the state for the rest of its life.
 */
export class View implements Transaction {
  readonly changes = new Map<string, Change>();
  readonly #source: ViewSource;
  #pinned: { pending: ChangeTree; snapshot: ReturnType<Level['snapshot']> } | undefined;
  readonly #iterators: { close(): Promise<void> }[] = [];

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
    const { level, directory } = this.#source;
    const pinned = this.#pinned;
    try {
      const record =
        pinned === undefined
          ? level.getSync(fullKey)
          : level.getSync<string, string>(fullKey, { snapshot: pinned.snapshot });
      return record === undefined ? undefined : (decodeRecord(fullKey, record, directory) as Row);
    } catch (error) {
      throw this.#source.failed(error);
    }
  }

  scan<Row>(table: Table<Row>, range: Range = {}): Cursor<Row> {
    const { level, pending, directory } = this.#source;
    const fail = (error: unknown): never => {
      throw this.#source.failed(error);
    };
    const start = table.prefix + (range.prefix ?? '');
    const from = maximum(start, table.prefix + (range.from ?? ''));
    const limit = range.to === undefined ? undefined : table.prefix + range.to;
    const end = limit !== undefined && limit < endOfPrefix(start) ? limit : endOfPrefix(start);

    this.#pinned ??= { pending: pending.sorted(), snapshot: level.snapshot() };
    const changes = this.#pinned.pending.clone();
    for (const [key, change] of this.changes)
      if (key >= from && key < end) changes.set(key, change);
    const iterator = level.iterator({
      gte: from,
      lt: end,
      snapshot: this.#pinned.snapshot,
      highWaterMarkBytes: READ_AHEAD_BYTES,
    });
    this.#iterators.push(iterator);
    const stored = {
      next: (count: number) => iterator.nextv(count).catch(fail),
      seek: (key: string) => iterator.seek(key),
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
    const snapshot = this.#pinned?.snapshot;
    if (snapshot === undefined) return;
    Promise.all(this.#iterators.map((iterator) => iterator.close()))
      .then(() => snapshot.close())
      .catch((error) => this.#source.failed(error));
  }
}

const maximum = (a: string, b: string): string => (a > b ? a : b);
