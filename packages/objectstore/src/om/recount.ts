/**
 * Makes the reference counts of an OM agree with its keys again, after a restore has lost some of
 * its rows (spec: O-137a). Otherwise a block whose count was lost would pass for leaked, and a
 * repair would delete it although its key is intact.
 *
 * The counts of all blocks do not fit into memory. So a first pass sums the differences in groups,
 * and a second one counts only the blocks and lists of the groups whose sum is not 0.
 */

import { loopSize } from '../common/loop-size.js';
import type { Database } from '../db/database.js';
import { numberKey, numberOfKey } from '../db/keys.js';
import type { Entry, Table } from '../db/types.js';
import { crc32c } from '../model/crc.js';
import { blocksIn } from './site/carried.js';
import { addCount } from './state/counters.js';
import { FETCHED, STAGED } from './state/site-tables.js';
import { SAVED } from './state/snapshot-tables.js';
import {
  BLOCKS,
  type Content,
  FREED,
  GARBAGE,
  HISTORY,
  INLINE,
  KEYS,
  LIST_INDEXES,
  LIST_PAGES,
  LIST_PARTS,
  LISTS,
  PART_PAGES,
  PARTS,
  pairKey,
} from './state/tables.js';

const PAGE_ROWS = loopSize(4096, 7);
const GROUPS = 2 ** 20;
/** The keys of these tables begin with the id of a list, which needs each of their rows. */
const LIST_CONTENTS = [LIST_PAGES, LIST_PARTS, LIST_INDEXES, PART_PAGES, INLINE];

const keyOf = (content: Content): string =>
  typeof content === 'number' ? numberKey(content) : pairKey(content[0], content[1]);

async function forEach<Row>(om: Database, table: Table<Row>, use: (entry: Entry<Row>) => void) {
  for await (const page of om.pages(table, { prefix: '' }, PAGE_ROWS)) page.forEach(use);
}

type Visit = (content: Content, table: Table<unknown>, key: string) => void;

async function forEachReference(om: Database, visit: Visit): Promise<void> {
  for (const table of [KEYS, HISTORY, PARTS] as Table<{ data?: Content | undefined }>[]) {
    await forEach(om, table, ([key, { data }]) => data !== undefined && visit(data, table, key));
  }
  await forEach(
    om,
    SAVED,
    ([key, { row }]) => row?.data !== undefined && visit(row.data, SAVED, key),
  );
  await forEach(om, LIST_PAGES, ([key, blocks]) => {
    for (const block of blocks) visit(block, LIST_PAGES, key);
  });
  await forEach(om, FETCHED, ([key, block]) => visit(block, FETCHED, key));
  await forEach(om, STAGED, ([key, { row }]) => {
    for (const block of blocksIn(key, row)) visit(block, STAGED, key);
  });
}

async function forEachCount(om: Database, visit: (key: string, count: number) => void) {
  await forEach(om, LISTS, ([key, { references }]) => visit(key, references));
  await forEach(om, BLOCKS, ([key, row]) => Array.isArray(row) && visit(key, row[1]));
}

/** By key: each block and list whose count may be wrong, with the references that it really has. */
async function findSuspects(om: Database) {
  const sums = new Int32Array(GROUPS);
  const add = (key: string, count: number): void => {
    const hash = crc32c(key);
    sums[hash % GROUPS] = (sums[hash % GROUPS] as number) + Math.imul(crc32c(`${hash}`) | 1, count);
  };
  await forEachReference(om, (content) => add(keyOf(content), 1));
  await forEachCount(om, (key, count) => add(key, -count));
  const isSuspect = (key: string): boolean => sums[crc32c(key) % GROUPS] !== 0;
  const suspects = new Map<string, { content?: Content; count: number }>();
  await forEachCount(om, (key) => isSuspect(key) && suspects.set(key, { count: 0 }));
  await forEachReference(om, (content) => {
    const key = keyOf(content);
    if (isSuspect(key)) suspects.set(key, { content, count: (suspects.get(key)?.count ?? 0) + 1 });
  });
  return suspects;
}

/**
 * `missing` are the stored keys of the rows that are lost. Returns those of the rows that had to
 * be dropped, because their list of blocks is incomplete.
 */
export async function recountReferences(
  om: Database,
  missing: Iterable<string>,
): Promise<string[]> {
  const broken = new Set<string>();
  for (const key of missing) {
    const table = LIST_CONTENTS.find(({ prefix }) => key.startsWith(prefix));
    if (table !== undefined) broken.add(numberKey(numberOfKey(key, table.prefix.length)));
  }
  const revived = new Set<string>();
  for (const [key, { content, count }] of await findSuspects(om)) {
    if (key.length === numberKey(0).length) {
      if (!(await setListCount(om, key, count))) broken.add(key);
    } else {
      const row = await om.load(BLOCKS, key);
      if (row === 'freed') revived.add(key);
      om.write((tx) => {
        // `fsck` then reports the block as leaked, and it stays until a repair is confirmed.
        if (typeof content !== 'object') tx.delete(BLOCKS, key);
        else if (Array.isArray(row) && row[2]) tx.put(BLOCKS, key, [row[0], count, true]);
        else tx.put(BLOCKS, key, [Array.isArray(row) ? row[0] : content[2], count]);
      });
    }
    await om.capacity();
  }
  await cancelDeletions(om, revived);
  return await dropUsersOf(om, broken);
}

/** False if the list is in use, and cannot be made whole. An unused one keeps its blocks. */
async function setListCount(om: Database, key: string, references: number): Promise<boolean> {
  if (references === 0) return true;
  let blocks = (await om.load(LISTS, key))?.blocks;
  if (blocks === undefined) {
    blocks = (await om.all(LIST_PAGES, key)).reduce((sum, [, page]) => sum + page.length, 0);
    const isEmpty = blocks === 0 && (await om.load(INLINE, key)) === undefined;
    if (isEmpty || (await om.load(GARBAGE, key)) !== undefined) return false;
  }
  om.write((tx) => tx.put(LISTS, key, { references, blocks }));
  return true;
}

/** An outdated key may use a block that its lost successor had freed. */
async function cancelDeletions(om: Database, blocks: ReadonlySet<string>): Promise<void> {
  if (blocks.size === 0) return;
  await forEach(om, FREED, ([key, ids]) => {
    const left = ids.filter((id) => !blocks.has(pairKey(...id)));
    if (left.length === ids.length) return;
    om.write((tx) => {
      if (left.length === 0) tx.delete(FREED, key);
      else tx.put(FREED, key, left);
      addCount(tx, 'freedBlocks', left.length - ids.length);
    });
  });
}

/** Such a key could neither be read nor deleted, and would stop `fsck`. */
async function dropUsersOf(om: Database, lists: ReadonlySet<string>): Promise<string[]> {
  const dropped: string[] = [];
  if (lists.size === 0) return dropped;
  await forEachReference(om, (content, table, key) => {
    if (!lists.has(keyOf(content))) return;
    om.write((tx) => tx.delete(table, key));
    dropped.push(table.prefix + key);
  });
  return dropped;
}
