import { InFlightMap } from 'kontiki/internal';
import { loopSize } from '../common/loop-size.js';
import { RecentlyUsed } from '../common/recently-used.js';
import { pagerOf } from './engine/pages.js';
import type { Batch, StoredRows } from './engine/types.js';
import { endOfPrefix } from './keys.js';
import { type Change, newTree } from './pending.js';
import { type StoredContext, StoredState } from './stored-state.js';
import type { ResidentTable } from './types.js';

const CACHE_BYTES = 16 * 1024 * 1024;
const PAGE_ROWS = loopSize(1024, 5);

interface Cached extends Change {
  /** The row is the same in all states from this one on. */
  readonly since: number;
  readonly characters: number;
}

const tableOf = (key: string): string => key.slice(0, key.indexOf('/'));

/** The rows on disk, and what of them is in memory: resident tables, recent rows and absences. */
export class FlushedRows {
  #current: StoredState;
  readonly #context: StoredContext;
  readonly #rows: StoredRows;
  /** The prefix of the resident keys, by the name of their table. */
  readonly #resident = new Map<string, string>();
  readonly #cache: RecentlyUsed<Cached>;
  /** A flush takes out the keys that it changes, so that a late fetch does not reach the cache. */
  readonly #loading = new InFlightMap<
    string,
    { readonly since: number; readonly row: Promise<unknown> }
  >();

  constructor(context: StoredContext, rows: StoredRows, cacheBytes = CACHE_BYTES) {
    this.#context = context;
    this.#rows = rows;
    this.#current = new StoredState(context, 0, rows.snapshot(), newTree());
    // A decoded row takes about twice the space of its text.
    this.#cache = new RecentlyUsed(cacheBytes, ({ characters }) => 2 * characters, context.timers);
  }

  get current(): StoredState {
    return this.#current;
  }

  /** Before the first write. */
  async keep({ prefix }: ResidentTable<unknown>): Promise<void> {
    const state = this.#current;
    const next = pagerOf(state, { from: prefix, end: endOfPrefix(prefix) });
    for (let page = await next(PAGE_ROWS); page.length > 0; page = await next(PAGE_ROWS)) {
      for (const [key, record] of page) state.resident.set(key, state.decode(key, record));
    }
    this.#resident.set(tableOf(prefix), prefix);
  }

  /** Undefined if the row must be loaded. */
  peek(state: StoredState, key: string): Change | undefined {
    const recalled = state.recallResident(key);
    if (recalled !== undefined) return recalled;
    if (this.#isResident(key)) return state.findResident(key);
    const cached = this.#cache.get(key);
    return cached !== undefined && cached.since <= state.number ? cached : undefined;
  }

  load(state: StoredState, key: string): Promise<unknown> {
    const since = state.number;
    const running = this.#loading.get(key);
    if (running !== undefined && running.since <= since) return running.row;
    const loading: Promise<unknown> = state.fetch(key).then((record) => {
      const row = state.decode(key, record);
      if (this.#loading.get(key)?.row !== loading) return row;
      this.#loading.delete(key);
      this.#cache.set(key, { row, since, characters: record?.length ?? 0 });
      return row;
    });
    if (state === this.#current) this.#loading.set(key, { since, row: loading });
    return loading;
  }

  /** The engine has stored `batch`, which has the records of `changes`. */
  advance(changes: ReadonlyMap<string, Change>, batch: Batch): void {
    const before = this.#current;
    const since = before.number + 1;
    const resident = before.resident.clone();
    for (const [key, { row }] of changes) {
      this.#loading.delete(key);
      const characters = batch.get(key)?.length ?? 0;
      if (!this.#isResident(key)) this.#cache.set(key, { row, since, characters });
      else if (row === undefined) resident.delete(key);
      else resident.set(key, row);
    }
    this.#current = new StoredState(this.#context, since, this.#rows.snapshot(), resident);
    before.release();
  }

  close(): Promise<void> {
    this.#cache.clear();
    return this.#rows.close();
  }

  #isResident(key: string): boolean {
    const prefix = this.#resident.get(tableOf(key));
    return prefix !== undefined && key.startsWith(prefix);
  }
}
