/**
 * Divides the keys of a database among its copies, so that all drives seek, and the page cache
 * holds each row once. Any copy can serve any key. Pure.
 */
import type { StoredTable } from '../db/engine/types.js';

/** A smaller database is soon in memory, and one copy serves it with fewer messages. */
const MIN_RANGE_BYTES = 64 * 1024 * 1024;
/** With several, a busy bucket is spread too. */
const RANGES_PER_COPY = 4;

export class KeyRanges {
  #starts: readonly string[] = [];

  divide(tables: readonly StoredTable[], copies: number): void {
    const totalBytes = tables.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    const rangeBytes = Math.max(MIN_RANGE_BYTES, totalBytes / (RANGES_PER_COPY * copies));
    const starts: string[] = [];
    let bytesBefore = 0;
    for (const { firstKey, sizeBytes } of tables.toSorted((a, b) =>
      a.firstKey < b.firstKey ? -1 : 1,
    )) {
      if (bytesBefore >= rangeBytes * (starts.length + 1)) starts.push(firstKey);
      bytesBefore += sizeBytes;
    }
    this.#starts = starts;
  }

  /** The number of the range that has this key. */
  rangeOf(key: string): number {
    return this.#starts.findLastIndex((start) => start <= key) + 1;
  }
}
