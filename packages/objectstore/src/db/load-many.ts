import { loopSize } from '../common/loop-size.js';
import type { Reader, Table } from './types.js';

/** A lone read waits behind no more than this many of each large request. */
const WINDOW = loopSize(64, 3);

/** Runs reads side by side, a bounded number at a time. */
export async function readEach<Item, Result>(
  items: readonly Item[],
  read: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += WINDOW) {
    results.push(
      ...(await Promise.all(items.slice(at, at + WINDOW).map(async (item) => read(item)))),
    );
  }
  return results;
}

export function loadMany<Row>(
  reader: Pick<Reader, 'load'>,
  table: Table<Row>,
  keys: readonly string[],
): Promise<(Row | undefined)[]> {
  return readEach(keys, (key) => reader.load(table, key));
}
