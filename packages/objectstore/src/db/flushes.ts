/**
 * The row that numbers the batches of a database, and lets one copy of it catch up with another.
 */
import { withSnapshot } from './engine/pages.js';
import type { Batch, StoredRows } from './engine/types.js';
import { endOfPrefix, numberOfKey } from './keys.js';
import { decodeRecord, encodeRecord } from './records.js';
import { table } from './types.js';

/**
 * One row, which each flush replaces by the next. LevelDB silently skips a corrupt batch of its
 * log; the row that this batch should have deleted gives it away. In a database that has a second
 * copy on its node, the row lists the other keys of its batch.
 */
export const FLUSHES = table<true | readonly string[]>('_flush');

/** A longer list is left out, and a copy that lacks its batch is then made anew. */
const MAX_LIST_CHARACTERS = 2 * 1024 * 1024;

export interface LastFlush {
  readonly number: number;
  /** The keys that it has changed, its own among them. Undefined if they were not stored. */
  readonly keys: readonly string[] | undefined;
}

const markerOf = (batch: Batch): string | undefined =>
  [...batch.keys()].findLast((key) => key.startsWith(FLUSHES.prefix) && batch.get(key));

/** The number that a batch gives its database. Zero for one that is no flush. */
export function flushNumberOf(batch: Batch): number {
  const marker = markerOf(batch);
  return marker === undefined ? 0 : numberOfKey(marker, FLUSHES.prefix.length);
}

/** The same batch, whose row in `FLUSHES` lists its keys. */
export function withKeyList(batch: Batch): Batch {
  const marker = markerOf(batch);
  if (marker === undefined) return batch;
  const record = encodeRecord(marker, [...batch.keys()]);
  return record.length > MAX_LIST_CHARACTERS ? batch : new Map(batch).set(marker, record);
}

export async function lastFlushOf(rows: StoredRows, where: string): Promise<LastFlush> {
  const range = { from: FLUSHES.prefix, end: endOfPrefix(FLUSHES.prefix) };
  const [found] = (await withSnapshot(rows, (snapshot) => snapshot.scan(range, 1))).rows;
  if (found === undefined) return { number: 0, keys: undefined };
  const row = decodeRecord(...found, where);
  const number = numberOfKey(found[0], FLUSHES.prefix.length);
  return { number, keys: Array.isArray(row) ? row : undefined };
}
