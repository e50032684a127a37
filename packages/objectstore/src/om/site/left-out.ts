/**
 * The flat buckets that a copy leaves out (spec: O-211). A point is that of a store in which those
 * buckets are empty.
 *
 * The key of most rows begins with the id of their bucket. A list of blocks has no bucket, because
 * copies of an object share it, and a part knows only its upload. So every member counts how many
 * left-out rows hold each list and each upload. A point has a list if other rows hold it too.
 */
import { loopSize } from '../../common/loop-size.js';
import { endOfPrefix, numberKey, numberOfKey } from '../../db/keys.js';
import { readEach } from '../../db/load-many.js';
import type { Reader, Table, Transaction } from '../../db/types.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { BLOCKS_PER_ROW } from '../state/content.js';
import {
  LEFT_OUT,
  LEFT_OUT_COUNTS,
  LEFT_OUT_HOLDERS,
  type LeftOutBucket,
  type LeftOutRow,
  NOTES,
  SITE,
} from '../state/site-tables.js';
import * as snapshots from '../state/snapshot-tables.js';
import * as tables from '../state/tables.js';
import { EVERY_ROW, prefixOf } from './carried.js';

const STEP_ROWS = loopSize(1000, 3);
const { INLINE, INLINE_TOTAL, LIST_INDEXES, LIST_PAGES, LIST_PARTS, LISTS, PART_PAGES } = tables;

const prefixesOf = (...all: Table<unknown>[]): string[] => all.map(({ prefix }) => prefix);
/** The tables whose rows hold a list or an upload, and have the id of their bucket. */
const HOLDERS = prefixesOf(tables.HISTORY, tables.KEYS, snapshots.SAVED, tables.UPLOADS);
const BY_BUCKET = new Set([
  ...HOLDERS,
  ...prefixesOf(tables.NULL_VERSIONS, tables.IMPORTED_IDS, tables.USAGE, tables.SWEPT),
  ...prefixesOf(snapshots.SNAPSHOTS, snapshots.SNAPSHOT_IDS, snapshots.EPOCHS),
  ...prefixesOf(snapshots.RESTORES, snapshots.RESTORED),
]);
export const BY_LIST = prefixesOf(INLINE, LIST_INDEXES, LIST_PAGES, LIST_PARTS, LISTS, PART_PAGES);

/** The name by which the settings of a copy know a bucket. */
export const bucketText = ({ volume, name }: tables.Bucket): string =>
  volume === S3_VOLUME ? name : `/${volume}/${name}`;

export const canBeLeftOut = (bucket: tables.Bucket): boolean =>
  bucket.layout === 'flat' && bucket.source === undefined;

/** The first number in the whole key of a row. */
export const idInKey = (key: string): number => numberOfKey(key, key.indexOf('/') + 1);

export function isOfLeftOutBucket({ buckets }: LeftOutRow, key: string): boolean {
  if (!BY_BUCKET.has(prefixOf(key))) return false;
  const bucketId = idInKey(key);
  return buckets.some(({ id }) => id === bucketId);
}

/** How many left-out rows hold this list or upload. */
export const leftOutCount = async (reader: Reader, id: number): Promise<number> =>
  (await reader.load(LEFT_OUT_COUNTS, numberKey(id))) ?? 0;

/** The beginnings of the keys of those buckets' objects, versions, saved rows and uploads. */
export const rangesOf = (buckets: readonly LeftOutBucket[]): string[] =>
  buckets.flatMap(({ id }) => HOLDERS.map((prefix) => prefix + numberKey(id)));

const isGarbage = (key: string): boolean => key.startsWith(tables.GARBAGE.prefix);

/** The list or the upload that a row holds. Garbage holds an upload until its parts are gone. */
function heldBy(key: string, row: unknown): number | undefined {
  if (isGarbage(key))
    return (row as tables.GarbageRow | undefined)?.kind === 'parts' ? idInKey(key) : undefined;
  if (key.startsWith(tables.UPLOADS.prefix)) return (row as tables.UploadRow | undefined)?.id;
  const isSaved = key.startsWith(snapshots.SAVED.prefix);
  const holder = isSaved ? (row as snapshots.SavedRow | undefined)?.row : row;
  const data = (holder as tables.KeyRow | undefined)?.data;
  return typeof data === 'number' ? data : undefined;
}

/** Keeps the counts in one transaction, and collects the rows that change for a point. */
class Counts {
  readonly changed = new Set<string>();
  state: LeftOutRow;
  readonly #tx: Transaction;

  constructor(tx: Transaction, state: LeftOutRow) {
    this.#tx = tx;
    this.state = state;
  }

  /** Makes the counts fit the present row with this key. A repetition changes nothing. */
  async refresh(key: string): Promise<void> {
    const tx = this.#tx;
    const isLeftOut =
      key.startsWith(tables.PARTS.prefix) || isGarbage(key)
        ? (await leftOutCount(tx, idInKey(key))) > 0
        : isOfLeftOutBucket(this.state, key);
    const held = isLeftOut ? heldBy(key, await tx.load(EVERY_ROW, key)) : undefined;
    const former = await tx.load(LEFT_OUT_HOLDERS, key);
    if (held === former) return;
    if (held === undefined) tx.delete(LEFT_OUT_HOLDERS, key);
    else tx.put(LEFT_OUT_HOLDERS, key, held);
    if (former !== undefined) await this.#add(key, former, -1);
    if (held !== undefined) await this.#add(key, held, 1);
  }

  /** For a list that may have entered the points, or left them. */
  async noteList(id: number): Promise<void> {
    const key = numberKey(id);
    const list = await this.#tx.load(LISTS, key);
    // The rows of a list that is gone were noted when they were deleted.
    if (list === undefined) return;
    const index = await this.#tx.load(LIST_INDEXES, key);
    for (const { prefix } of [LISTS, INLINE]) this.changed.add(prefix + key);
    // A row that never existed would be sent as a deletion, and many of those cause a base.
    if (index !== undefined) this.changed.add(LIST_INDEXES.prefix + key);
    if (await this.#tx.load(LIST_PARTS, key)) this.changed.add(LIST_PARTS.prefix + key);
    if (list.blocks === 0) this.changed.add(INLINE_TOTAL.prefix);
    for (let page = 0; page * BLOCKS_PER_ROW < list.blocks; page++)
      this.changed.add(LIST_PAGES.prefix + tables.pairKey(id, page));
    for (const page of index?.partPages.keys() ?? [])
      this.changed.add(PART_PAGES.prefix + tables.pairKey(id, page));
  }

  async #add(holder: string, id: number, delta: number): Promise<void> {
    const tx = this.#tx;
    const count = (await leftOutCount(tx, id)) + delta;
    if (count === 0) tx.delete(LEFT_OUT_COUNTS, numberKey(id));
    else tx.put(LEFT_OUT_COUNTS, numberKey(id), count);
    if (isGarbage(holder)) return;
    if (!holder.startsWith(tables.UPLOADS.prefix)) return await this.noteList(id);
    this.state = { ...this.state, uploads: this.state.uploads + delta };
    const parts = tx.scan(EVERY_ROW, { prefix: tables.PARTS.prefix + numberKey(id) });
    const keys = (await parts.take(Number.MAX_SAFE_INTEGER)).map(([key]) => key);
    await readEach(keys, (key) => tx.load(LEFT_OUT_HOLDERS, key));
    for (const key of keys) {
      this.changed.add(key);
      await this.refresh(key);
    }
  }
}

/** For the carried rows that a command has changed. Returns the rows that the next point needs. */
export async function trackLeftOut(
  tx: Transaction,
  state: LeftOutRow,
  keys: ReadonlySet<string>,
): Promise<ReadonlySet<string>> {
  const counts = new Counts(tx, state);
  // Garbage comes first, and so takes over an upload before its own row lets go of it.
  const holders = [...keys].filter(isGarbage);
  for (const key of keys) {
    const isLeftOut = isOfLeftOutBucket(state, key);
    if (!isLeftOut) counts.changed.add(key);
    if (isLeftOut ? HOLDERS.includes(prefixOf(key)) : key.startsWith(tables.PARTS.prefix))
      holders.push(key);
  }
  const lists = [...keys].filter((key) => key.startsWith(LISTS.prefix)).map(idInKey);
  await Promise.all([
    readEach(holders, (key) => tx.load(LEFT_OUT_HOLDERS, key)),
    readEach(lists, (id) => leftOutCount(tx, id)),
  ]);
  for (const key of holders) await counts.refresh(key);
  for (const id of lists) if ((await leftOutCount(tx, id)) > 0) await counts.noteList(id);
  if (counts.state !== state) tx.put(LEFT_OUT, '', counts.state);
  return counts.changed;
}

/**
 * For the changed rows of a command that creates a bucket. One with a left-out name is left out at
 * once, since a base may run for weeks before the next round looks. It has no rows to count.
 */
export async function leaveOutNew(tx: Transaction, keys: ReadonlySet<string>): Promise<void> {
  const key = [...keys].find((one) => one.startsWith(tables.BUCKETS.prefix)) ?? '';
  const bucket = tx.get(tables.BUCKETS, key.slice(tables.BUCKETS.prefix.length));
  const state = tx.get(LEFT_OUT, '') ?? { buckets: [], uploads: 0 };
  const { except = [] } = tx.get(SITE, '')?.settings ?? {};
  if (!bucket || !canBeLeftOut(bucket) || !except.includes(bucketText(bucket))) return;
  const { id, volumeId, name } = bucket;
  const buckets = [{ id, volumeId, name }];
  for (const other of state.buckets) {
    // Its predecessor stays listed while garbage still has rows of it.
    const isReplaced = other.volumeId === volumeId && other.name === name;
    if (!isReplaced || (await hasRows(tx, other))) buckets.push(other);
  }
  tx.put(LEFT_OUT, '', { ...state, buckets });
}

export async function hasRows(reader: Reader, bucket: LeftOutBucket): Promise<boolean> {
  for (const prefix of rangesOf([bucket])) {
    if (await reader.scan(EVERY_ROW, { prefix }).next()) return true;
  }
  return false;
}

/** Leaves out these buckets from now on. The next point is a base, after `countLeftOut`. */
export function setLeftOut(tx: Transaction, buckets: readonly LeftOutBucket[]): void {
  tx.put(LEFT_OUT, '', { buckets, uploads: tx.get(LEFT_OUT, '')?.uploads ?? 0, from: '' });
  tx.delete(NOTES, '');
}

/** One step of counting the rows of new buckets, and of forgetting those of former ones. */
export async function countLeftOut(tx: Transaction): Promise<ReadonlySet<string>> {
  const state = tx.get(LEFT_OUT, '');
  if (state?.from === undefined) return new Set();
  const { buckets, from } = state;
  const ranges = [LEFT_OUT_HOLDERS.prefix, ...rangesOf(buckets)].sort();
  const [prefix = '', nextPrefix] = ranges.filter((one) => endOfPrefix(one) > from);
  const isFormer = prefix === LEFT_OUT_HOLDERS.prefix;
  const page = await tx.scan(EVERY_ROW, { prefix, from, isBulk: true }).take(STEP_ROWS + 1);
  const counts = new Counts(tx, state);
  let next = nextPrefix;
  for (const [at, [key, row]] of page.entries()) {
    if (at === STEP_ROWS || counts.changed.size >= STEP_ROWS) {
      next = key;
      break;
    }
    if (isFormer) await counts.refresh(key.slice(prefix.length));
    else if (heldBy(key, row) !== undefined) await counts.refresh(key);
  }
  if (next === undefined && buckets.length === 0) tx.delete(LEFT_OUT, '');
  else tx.put(LEFT_OUT, '', { ...counts.state, from: next });
  return counts.changed;
}
