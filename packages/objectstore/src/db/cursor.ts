import { loopSize } from '../common/loop-size.js';
import type { StoredCursor } from './engine/types.js';
import type { Cursor, Entry } from './types.js';

/** A change that is not yet on disk. An undefined row is a deletion. */
export interface Change {
  readonly row: unknown;
}

/** Pending changes in key order. */
export interface ChangeIndex {
  getPairOrNextHigher(key: string): [string, Change] | undefined;
}

export interface DecodingCursor extends StoredCursor {
  decode(key: string, record: string): unknown;
}

const FIRST_BATCH = loopSize(8, 1);
const MAX_BATCH = loopSize(1024, 4);

/** Merges stored rows with pending changes. Batches grow while they are used, not skipped. */
export class MergingCursor<Row> implements Cursor<Row> {
  readonly #stored: DecodingCursor;
  readonly #changes: ChangeIndex;
  readonly #prefix: string;
  readonly #end: string;
  #batch: [string, string][] = [];
  #position = 0;
  #batchSize = FIRST_BATCH;
  #isExhausted = false;
  /** The first pending change that has not been passed. */
  #change: [string, Change] | undefined;
  /** No key below this one is returned any more. */
  #from: string;

  constructor(
    stored: DecodingCursor,
    changes: ChangeIndex,
    range: { readonly tablePrefix: string; readonly from: string; readonly end: string },
  ) {
    this.#stored = stored;
    this.#changes = changes;
    this.#prefix = range.tablePrefix;
    this.#end = range.end;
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
    if (target >= this.#end) this.#isExhausted = true;
    else this.#stored.seek(target);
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
    const change = this.#changes.getPairOrNextHigher(from);
    this.#change = change !== undefined && change[0] < this.#end ? change : undefined;
  }

  async #fill(wanted = 0): Promise<void> {
    this.#batch = await this.#stored.next(Math.min(MAX_BATCH, Math.max(wanted, this.#batchSize)));
    this.#position = 0;
    this.#isExhausted = this.#batch.length === 0;
    this.#batchSize = Math.min(MAX_BATCH, this.#batchSize * 4);
  }
}
