import { endOfPrefix } from '../keys.js';
import type { StoredRange, StoredRow, StoredRows, StoredSnapshot } from './types.js';

export const EVERYTHING: StoredRange = { from: '', end: endOfPrefix(''), isBulk: true };

/** Each call gives the next rows of a range, at most `count`. It gives none only at the end. */
export function pagerOf(
  snapshot: Pick<StoredSnapshot, 'scan'>,
  range: StoredRange,
): (count: number) => Promise<StoredRow[]> {
  let from: string | undefined = range.from;
  return async (count) => {
    if (from === undefined) return [];
    const { rows, isLast } = await snapshot.scan({ ...range, from }, count);
    from = isLast ? undefined : `${rows.at(-1)?.[0]}\0`;
    return rows;
  };
}

export async function withSnapshot<Result>(
  rows: Pick<StoredRows, 'snapshot'>,
  read: (snapshot: StoredSnapshot) => Promise<Result>,
): Promise<Result> {
  const snapshot = rows.snapshot();
  try {
    return await read(snapshot);
  } finally {
    await snapshot.close();
  }
}
