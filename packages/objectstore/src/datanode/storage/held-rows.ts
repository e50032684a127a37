/**
 * The rows of one container that are in memory, for steps that must not wait between a read and a
 * write. An open container has them all the time, and any other for the length of such a step.
 */
import { loopSize } from '../../common/loop-size.js';
import type { Database } from '../../db/database.js';
import { numberKey, numberOfKey } from '../../db/keys.js';
import { readEach } from '../../db/load-many.js';
import type { Table, Transaction } from '../../db/types.js';
import { assertRule } from '../../model/rules.js';

const PAGE_ROWS = loopSize(1024, 3);
/** In place of a row of which only the existence is kept. */
const STORED = Symbol('stored');

/** Those of one table, by their ids. Every change of them must pass through `set`. */
export class HeldRows<Row> {
  readonly #index: Database;
  readonly #table: Table<Row>;
  /** The start of the keys of the container's rows. */
  readonly #prefix: string;
  #resident: Map<number, Row | typeof STORED> | undefined;
  #keeps: 'rows' | 'ids' = 'rows';
  /** What each running `hold` has loaded, or has seen change. */
  #holds: Map<number, Row | undefined>[] = [];

  constructor(index: Database, table: Table<Row>, containerId: number) {
    this.#index = index;
    this.#table = table;
    this.#prefix = numberKey(containerId);
  }

  /** Keeps all rows from now on, or their ids. `loadResident` adds those that exist already. */
  beginResidence(keeps: 'rows' | 'ids'): void {
    this.#resident = new Map();
    this.#keeps = keeps;
  }

  /** Before the container is used. */
  async loadResident(): Promise<void> {
    const prefix = this.#prefix;
    for await (const page of this.#index.pages(this.#table, { prefix }, PAGE_ROWS)) {
      for (const [key, row] of page) this.#keep(numberOfKey(key, prefix.length), row);
    }
  }

  endResidence(): void {
    this.#resident = undefined;
  }

  /** How many rows or ids are kept all the time. */
  get residentCount(): number {
    return this.#resident?.size ?? 0;
  }

  has(id: number): boolean {
    return this.#resident?.has(id) ?? this.get(id) !== undefined;
  }

  get(id: number): Row | undefined {
    if (this.#isResident(id)) return this.#resident?.get(id) as Row | undefined;
    const held = this.#holds.findLast((rows) => rows.has(id));
    assertRule(held !== undefined, 'O-130', 'a row of the block index is read before its load');
    return held.get(id);
  }

  set(tx: Transaction, id: number, row: Row | undefined): void {
    if (row === undefined) tx.delete(this.#table, this.#keyOf(id));
    else tx.put(this.#table, this.#keyOf(id), row);
    this.#keep(id, row);
    for (const held of this.#holds) held.set(id, row);
  }

  /** `get` has these rows until `body` has finished. It begins at once if they are in memory. */
  async hold<Result>(ids: readonly number[], body: () => Result): Promise<Awaited<Result>> {
    const held = new Map<number, Row | undefined>();
    const missing: number[] = [];
    for (const id of ids) {
      if (this.#isResident(id)) held.set(id, this.get(id));
      else missing.push(id);
    }
    this.#holds.push(held);
    try {
      if (missing.length > 0) {
        const load = (id: number) => this.#index.load(this.#table, this.#keyOf(id));
        const [first] = missing as [number];
        const rows = missing.length === 1 ? [await load(first)] : await readEach(missing, load);
        for (const [n, id] of missing.entries()) if (!held.has(id)) held.set(id, rows[n]);
      }
      const result = body();
      return (result instanceof Promise ? await result : result) as Awaited<Result>;
    } finally {
      this.#holds = this.#holds.filter((other) => other !== held);
    }
  }

  #keyOf(id: number): string {
    return this.#prefix + numberKey(id);
  }

  #isResident(id: number): boolean {
    return this.#resident !== undefined && this.#resident.get(id) !== STORED;
  }

  #keep(id: number, row: Row | undefined): void {
    if (row === undefined) this.#resident?.delete(id);
    else this.#resident?.set(id, this.#keeps === 'rows' ? row : STORED);
  }
}
