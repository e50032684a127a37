import { crc32, crc32c } from '../../model/crc.js';
import { endOfPrefix } from '../keys.js';
import type { Digest, StoredRange, StoredRow, StoredRows, StoredSnapshot } from './types.js';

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

export const NEW_DIGEST: Digest = { sums: [0, 0], from: '' };

/** Adds the next rows, at most `count`, to a digest that is not at its end. */
export async function digestPage(
  snapshot: StoredSnapshot,
  before: Digest,
  count: number,
): Promise<Digest> {
  if (snapshot.digest !== undefined) return await snapshot.digest(before, count);
  const { from = '', sums } = before;
  const { rows, isLast } = await snapshot.scan({ ...EVERYTHING, from }, count);
  const bytes = Buffer.from(
    rows.map(([key, record]) => `${key.length} ${key}${record}\n`).join(''),
  );
  return {
    sums: bytes.length === 0 ? sums : [crc32(bytes, sums[0]), crc32c(bytes, sums[1])],
    from: isLast ? undefined : `${rows.at(-1)?.[0]}\0`,
  };
}
