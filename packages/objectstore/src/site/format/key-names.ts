/** Says to which objects some rows belong, for messages. */
import { numberKey, numberOfKey, textOfKey } from '../../db/keys.js';
import { bucketText } from '../../om/site/left-out.js';
import { SAVED, type SavedRow } from '../../om/state/snapshot-tables.js';
import {
  BUCKETS,
  type Bucket,
  HISTORY,
  ID_LENGTH,
  KEYS,
  type KeyRow,
  LIST_PAGES,
  nameInGroup,
  PARTS,
} from '../../om/state/tables.js';
import type { Row } from './contents.js';

/** A message names at most this many objects. */
export const MAX_NAMED_KEYS = 20;

export type Scan = (prefixes: readonly string[]) => AsyncIterable<Row>;

/** The same keys, with the key of a row that uses a list in place of each page of that list. */
export async function ownersOf(keys: readonly string[], scan: Scan): Promise<string[]> {
  const isPage = (key: string): boolean => key.startsWith(LIST_PAGES.prefix);
  const listOf = (key: string): number => numberOfKey(key, LIST_PAGES.prefix.length);
  const lists = new Set(keys.filter(isPage).map(listOf));
  const owners = keys.filter((key) => !isPage(key));
  if (lists.size === 0) return owners;
  for await (const [key, row] of scan([HISTORY, KEYS, PARTS, SAVED].map(({ prefix }) => prefix))) {
    const holder = key.startsWith(SAVED.prefix) ? (row as SavedRow | undefined)?.row : row;
    if (lists.delete((holder as KeyRow | undefined)?.data as number)) owners.push(key);
    if (lists.size === 0) break;
  }
  return [...owners, ...keys.filter((key) => isPage(key) && lists.has(listOf(key)))];
}

/** `BUCKET/KEY` for each row. A file in a directory has `...` in place of its bucket and path. */
export async function nameRows(keys: readonly string[], scan: Scan): Promise<string[]> {
  const buckets = new Map<string, string>();
  for await (const [, row] of scan([BUCKETS.prefix])) {
    if (row !== undefined) buckets.set(numberKey((row as Bucket).id), bucketText(row as Bucket));
  }
  const path = (rowKey: string, name = rowKey.slice(ID_LENGTH)): string =>
    `${buckets.get(rowKey.slice(0, ID_LENGTH)) ?? '...'}/${textOfKey(name)}`;
  const names = keys.map((key) => {
    const rowKey = key.slice(key.indexOf('/') + 1);
    if (key.startsWith(KEYS.prefix)) return path(rowKey);
    if (key.startsWith(HISTORY.prefix)) return `${path(rowKey, nameInGroup(rowKey))} (old version)`;
    if (key.startsWith(SAVED.prefix)) return `${path(rowKey.slice(2 * ID_LENGTH))} (in a snapshot)`;
    if (key.startsWith(PARTS.prefix)) return 'a part of an unfinished upload';
    return 'an object that is being deleted';
  });
  return [...new Set(names)];
}
