/** The list of the rows that have changed. */
import { loopSize } from '../../common/loop-size.js';
import { numberKey } from '../../db/keys.js';
import { loadMany } from '../../db/load-many.js';
import { BLOCK_PREFIXES, EVERY_ROW, prefixOf } from '../../om/site/carried.js';
import { idInKey } from '../../om/site/left-out.js';
import { CHANGED, type LastPoint, NOTES } from '../../om/state/site-tables.js';
import { INLINE, LISTS } from '../../om/state/tables.js';
import type { Row } from '../format/contents.js';
import { indexOf, PAGE_ROWS, pagesOf, type Read, type Session } from '../session.js';

/** A row that changes again after this many others is listed again, which does no harm. */
const KEYS_AT_ONCE = loopSize(20_000, 30);
/** One row of `CHANGED` can have thousands of keys. */
const NOTES_AT_ONCE = loopSize(100, 4);
/** Each small upload adds a row to these tables, and deletes it a moment later. */
const SHORT_LIVED = [INLINE.prefix, LISTS.prefix];

/** The wanted keys that were noted after a log entry, in batches and in the order of the log. */
async function* notedKeys(read: Read, afterIndex: number, isWanted: (key: string) => boolean) {
  let keys = new Set<string>();
  const range = { from: numberKey(afterIndex + 1) };
  for await (const page of pagesOf(read, CHANGED, range, NOTES_AT_ONCE)) {
    for (const [, noted] of page) for (const key of noted) if (isWanted(key)) keys.add(key);
    if (keys.size < KEYS_AT_ONCE) continue;
    yield [...keys];
    keys = new Set();
  }
  yield [...keys];
}

async function* loaded(read: Read, all: readonly string[]): AsyncGenerator<Row[]> {
  for (let at = 0; at < all.length; at += PAGE_ROWS) {
    const keys = all.slice(at, at + PAGE_ROWS);
    const rows = await read((reader) => loadMany(reader, EVERY_ROW, keys));
    yield keys.map((key, place) => [key, rows[place]]);
  }
}

/** The changed rows that can name blocks. In the order of the log, those blocks are neighbours. */
export async function* changedBlockPages(read: Read, afterIndex: number): AsyncGenerator<Row[]> {
  const isWanted = (key: string): boolean => BLOCK_PREFIXES.includes(prefixOf(key));
  for await (const keys of notedKeys(read, afterIndex, isWanted)) yield* loaded(read, keys);
}

/** The rows that have changed since a point, in runs that are each in the order of their keys. */
export async function* changedPages(read: Read, since: LastPoint): AsyncGenerator<Row[]> {
  const isShortLived = (key: string): boolean =>
    SHORT_LIVED.includes(prefixOf(key)) && idInKey(key) > since.lastId;
  let hasShortLived = false;
  const isWanted = (key: string): boolean => {
    if (!isShortLived(key)) return true;
    hasShortLived = true;
    return false;
  };
  for await (const keys of notedKeys(read, since.index, isWanted)) yield* loaded(read, keys.sort());
  // The former point has none of these rows, so only those that still exist are needed.
  for (const prefix of hasShortLived ? SHORT_LIVED : []) {
    yield* pagesOf(read, EVERY_ROW, { prefix, from: prefix + numberKey(since.lastId + 1) });
  }
}

export async function dropNotes(session: Session, upToIndex: number): Promise<void> {
  if (!(await session.host.read((reader) => reader.scan(CHANGED).next()))) return;
  for (let from: string | undefined = ''; from !== undefined; ) {
    from = (await session.log('dropNotes', { upToIndex, from })).next as string | undefined;
    if (from !== undefined) await session.step();
  }
}

/** A list that has grown too long was given up, and only takes space. */
export async function dropUnusedNotes(session: Session): Promise<void> {
  const upToIndex = session.host.read((rows) => (rows.get(NOTES, '') ? -1 : indexOf(rows)));
  if (upToIndex >= 0) await dropNotes(session, upToIndex);
}
