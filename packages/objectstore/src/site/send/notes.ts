/** The list of the rows that have changed. */
import { loadMany } from '../../db/load-many.js';
import { EVERY_ROW } from '../../om/site/carried.js';
import { CHANGED, NOTES } from '../../om/state/site-tables.js';
import type { Row } from '../format/contents.js';
import { indexOf, pagesOf, type Read, type Session } from '../session.js';

/** The rows that have changed after a log entry, in the order of their keys. */
export async function* changedPages(read: Read, afterIndex: number): AsyncGenerator<Row[]> {
  for await (const page of pagesOf(read, CHANGED)) {
    const keys = page.filter(([, index]) => index > afterIndex).map(([key]) => key);
    const rows = await read((reader) => loadMany(reader, EVERY_ROW, keys));
    yield keys.map((key, at) => [key, rows[at]]);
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
