/** What `--except` does to the rows of a point. `om/site/left-out.ts` has the design. */
import { isDeepStrictEqual } from 'node:util';
import { parseBucket } from '../../client/paths.js';
import { numberKey, numberOfKey } from '../../db/keys.js';
import { readEach } from '../../db/load-many.js';
import type { Reader } from '../../db/types.js';
import { withNextStep } from '../../model/errors.js';
import { prefixOf } from '../../om/site/carried.js';
import {
  BY_LIST,
  bucketText,
  canBeLeftOut,
  hasRows,
  idInKey,
  isOfLeftOutBucket,
  leftOutCount,
} from '../../om/site/left-out.js';
import { findBucket, STORE_ID, usageOf } from '../../om/state/buckets.js';
import { LEFT_OUT, type LeftOutBucket, type LeftOutRow } from '../../om/state/site-tables.js';
import * as snapshots from '../../om/state/snapshot-tables.js';
import * as tables from '../../om/state/tables.js';
import type { Row } from '../format/contents.js';
import type { Read, Session } from '../session.js';

function bucketNamed(reader: Reader, name: string): tables.Bucket | undefined {
  const { volume, bucket } = parseBucket(name);
  return findBucket(reader, volume, bucket);
}

/** The names in one spelling and order. A name in `former` may be that of a deleted bucket. */
export function checkedNames(reader: Reader, names: readonly string[], former: readonly string[]) {
  const checked = names.map((name) => {
    const bucket = bucketNamed(reader, name);
    if (bucket && canBeLeftOut(bucket)) return bucketText(bucket);
    if (former.includes(name)) return name;
    if (bucket === undefined) {
      const next = 'Check the name, or create the bucket first';
      throw withNextStep('NoSuchBucket', `there is no bucket ${name} to leave out`, next);
    }
    const [problem, next] = bucket.source
      ? [`${name} is a link`, 'Leave out the bucket to which it leads']
      : [`${name} has directories`, 'Only a flat bucket can be left out'];
    throw withNextStep('InvalidArgument', problem, next);
  });
  return [...new Set(checked)].sort();
}

const exists = (reader: Reader, { id, volumeId, name }: LeftOutBucket): boolean =>
  reader.get(tables.BUCKETS, tables.childKey(volumeId, name))?.id === id;

/** Resolves when the buckets with these names are left out, and no others. */
export async function leaveOut(session: Session, names: readonly string[]): Promise<void> {
  const { read } = session.host;
  const buckets = read((reader) => {
    const wanted = names.flatMap((name) => bucketNamed(reader, name) ?? []).filter(canBeLeftOut);
    const present = reader.get(LEFT_OUT, '')?.buckets ?? [];
    // A deleted bucket stays listed, because a change costs a base.
    const relevant = present.filter((one) => names.length === 0 || exists(reader, one));
    const [ids, presentIds] = [wanted, relevant].map((all) => new Set(all.map(({ id }) => id)));
    if (isDeepStrictEqual(ids, presentIds)) return undefined;
    return wanted.map(({ id, volumeId, name }) => ({ id, volumeId, name }));
  });
  if (buckets !== undefined) await session.log('setLeftOut', { buckets });
  while (read((rows) => rows.get(LEFT_OUT, '')?.from) !== undefined) {
    await session.log('countLeftOut', {});
    await session.step();
  }
}

/** The name of a left-out bucket that has any content, which is in no point. */
export async function findLeftOutContent(reader: Reader): Promise<string | undefined> {
  for (const bucket of reader.get(LEFT_OUT, '')?.buckets ?? []) {
    if (exists(reader, bucket) && (await hasRows(reader, bucket))) return bucket.name;
  }
  return undefined;
}

/** How many rows that are not left out hold this list. */
async function referencesOf(reader: Reader, id: number): Promise<number> {
  const [list, count] = await Promise.all([
    reader.load(tables.LISTS, numberKey(id)),
    leftOutCount(reader, id),
  ]);
  return (list?.references ?? 0) - count;
}

async function usageWithout(reader: Reader, { buckets }: LeftOutRow, [key, row]: Row) {
  let { bytes, keys } = row as tables.Usage;
  for (const { id, volumeId } of buckets) {
    if (![STORE_ID, volumeId].includes(idInKey(key))) continue;
    const own = await usageOf(reader, id);
    [bytes, keys] = [bytes - own.bytes, keys - own.keys];
  }
  return bytes === 0 && keys === 0 ? undefined : { bytes, keys };
}

async function inlineTotalWithout(reader: Reader): Promise<number | undefined> {
  let total = 0;
  const cursor = reader.scan(tables.INLINE, { isBulk: true });
  for (let entry = await cursor.next(); entry !== undefined; entry = await cursor.next()) {
    if ((await referencesOf(reader, numberOfKey(entry[0]))) > 0) total += entry[1].length;
  }
  return total === 0 ? undefined : total;
}

async function snapshotCountsWithout(reader: Reader, { buckets }: LeftOutRow) {
  const counts = { ...snapshots.snapshotCountsOf(reader) };
  for (const { id } of buckets) {
    counts.snapshots -= (await snapshots.snapshotIdsOf(reader, id)).length;
    if (await reader.load(snapshots.RESTORES, numberKey(id))) counts.restores--;
  }
  return counts;
}

/** What the row would be if the left-out buckets were empty. */
async function rowWithout(reader: Reader, state: LeftOutRow, [key, row]: Row): Promise<unknown> {
  if (row === undefined || isOfLeftOutBucket(state, key)) return undefined;
  const isLeftOut = (bucketId: number): boolean => state.buckets.some(({ id }) => id === bucketId);
  if (BY_LIST.includes(prefixOf(key))) {
    const references = await referencesOf(reader, idInKey(key));
    if (references <= 0) return undefined;
    return key.startsWith(tables.LISTS.prefix) ? { ...row, references } : row;
  }
  switch (prefixOf(key)) {
    case tables.PARTS.prefix:
      return (await leftOutCount(reader, idInKey(key))) > 0 ? undefined : row;
    case snapshots.PLACES.prefix:
      return isLeftOut(numberOfKey(row as string)) ? undefined : row;
    case tables.USAGE.prefix:
      return await usageWithout(reader, state, [key, row]);
    case tables.INLINE_TOTAL.prefix:
      return await inlineTotalWithout(reader);
    case snapshots.SNAPSHOT_COUNTS.prefix:
      return await snapshotCountsWithout(reader, state);
    case tables.BUCKETS.prefix: {
      const { snapshotCount, lastSnapshotId, ...bucket } = row as tables.Bucket;
      return isLeftOut(bucket.id) ? bucket : row;
    }
    default:
      return row;
  }
}

/** The same pages of rows, with a deletion in place of each row that is left out. */
export async function* withoutLeftOut(read: Read, pages: AsyncIterable<Row[]>) {
  for await (const page of pages) {
    yield await read((reader): Row[] | Promise<Row[]> => {
      const state = reader.get(LEFT_OUT, '');
      if (state === undefined) return page;
      return readEach(page, async (row) => [row[0], await rowWithout(reader, state, row)] as const);
    });
  }
}
