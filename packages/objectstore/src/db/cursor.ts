import { loopSize } from '../common/loop-size.js';
import type { StoredRange } from './engine/types.js';
import type { Change, Overlay } from './pending.js';
import type { StoredState } from './stored-state.js';
import type { Cursor, Entry } from './types.js';

const FIRST_BATCH = loopSize(8, 1);
const MAX_BATCH = loopSize(1024, 4);

/** Merges stored rows with pending changes. Batches grow while they are used, not skipped. */
export class MergingCursor<Row> implements Cursor<Row> {
  readonly #stored: StoredState;
  readonly #changes: Overlay;
  readonly #prefix: string;
  /** The stored rows that are neither fetched nor skipped. */
  #rest: StoredRange;
  #batch: [string, string][] = [];
  #position = 0;
  #batchSize = FIRST_BATCH;
  #isExhausted = false;
  /** The first pending change that has not been passed. */
  #change: [string, Change] | undefined;
  /** No key below this one is returned any more. */
  #from: string;

  constructor(stored: StoredState, changes: Overlay, tablePrefix: string, range: StoredRange) {
    this.#stored = stored;
    this.#changes = changes;
    this.#prefix = tablePrefix;
    this.#rest = range;
    this.#from = range.from;
    this.#findChange(range.from);
  }

  async next(): Promise<Entry<Row> | undefined> {
    for (;;) {
      const entry = this.#step();
      if (entry !== 'empty') return entry;
      await this.#fill();
    }
  }

  async take(limit: number): Promise<Entry<Row>[]> {
    const entries: Entry<Row>[] = [];
    while (entries.length < limit) {
      const entry = this.#step();
      if (entry === undefined) break;
      if (entry === 'empty') await this.#fill(limit - entries.length);
      else entries.push(entry);
    }
    return entries;
  }

  seek(key: string): void {
    const target = this.#prefix + key;
    if (target <= this.#from) return;
    this.#from = target;
    if (this.#change !== undefined && this.#change[0] < target) this.#findChange(target);
    while ((this.#batch[this.#position]?.[0] ?? target) < target) this.#position++;
    if (this.#position < this.#batch.length || this.#isExhausted) return;
    if (target >= this.#rest.end) this.#isExhausted = true;
    else if (target > this.#rest.from) this.#rest = { ...this.#rest, from: target };
    this.#batchSize = FIRST_BATCH;
  }

  /** The next row, or 'empty' if stored rows must be fetched first. */
  #step(): Entry<Row> | undefined | 'empty' {
    for (;;) {
      const stored = this.#batch[this.#position];
      if (stored === undefined && !this.#isExhausted) return 'empty';
      const change = this.#change;
      if (change !== undefined && (stored === undefined || change[0] <= stored[0])) {
        if (change[0] === stored?.[0]) this.#position++;
        this.#findChange(`${change[0]}\0`);
        if (change[1].row !== undefined) return this.#entry(change[0], change[1].row);
      } else if (stored === undefined) {
        return undefined;
      } else {
        this.#position++;
        return this.#entry(stored[0], this.#stored.decode(stored[0], stored[1]));
      }
    }
  }

  #entry(key: string, row: unknown): Entry<Row> {
    this.#from = key;
    return [key.slice(this.#prefix.length), row as Row];
  }

  #findChange(from: string): void {
    this.#change = this.#changes.first(from, this.#rest.end);
  }

  async #fill(wanted = 0): Promise<void> {
    const count = Math.min(MAX_BATCH, Math.max(wanted, this.#batchSize));
    const { rows, isLast } = await this.#stored.scan(this.#rest, count);
    this.#batch = rows;
    this.#position = 0;
    this.#isExhausted = isLast;
    if (!isLast) this.#rest = { ...this.#rest, from: `${rows.at(-1)?.[0]}\0` };
    this.#batchSize = Math.min(MAX_BATCH, this.#batchSize * 4);
  }
}
