/**
 * How a standby gets from one point to the next (spec: O-205). It fetches the blocks, and stages
 * the rows that differ, while it still answers from the point that it has. Then it moves the staged
 * rows into place. A block always has a holder on that way: `FETCHED`, `STAGED`, and then its row.
 */
import { loopSize } from '../../common/loop-size.js';
import { readEach } from '../../db/load-many.js';
import type { Entry, Reader, Table, Transaction } from '../../db/types.js';
import type { WrittenData } from '../../rpc/api/om-api.js';
import { claimBlocks, closeOpenKey } from '../state/allocations.js';
import { noteRevision } from '../state/buckets.js';
import { releaseBlocks, retainContent } from '../state/content.js';
import { countersOf } from '../state/counters.js';
import {
  APPLYING,
  type ApplyingRow,
  FETCHED,
  type Place,
  SITE,
  type SiteRow,
  STAGED,
} from '../state/site-tables.js';
import { BLOCKS, COUNTERS } from '../state/tables.js';
import { blocksIn, EVERY_ROW } from './carried.js';
import { blockKeyOf, setPlace } from './copied.js';

/** The rows of one step, where each block that a row names counts as another row. */
const STEP_ROWS = loopSize(2000, 6);

/** The whole key of a row, and its entry in `STAGED`. Without an entry, the row stays as it is. */
export type StagedChange = readonly [key: string, staged?: { readonly row?: unknown }];

/** A block without a place has an id and no bytes, like any block that a store has lost. */
export async function adoptBlocks(
  tx: Transaction,
  blocks: readonly (readonly [WrittenData, Place | 'lacking' | 'lost'])[],
  level: number,
): Promise<void> {
  for (const [data, origin] of blocks) {
    for (const block of await claimBlocks(tx, data, level)) {
      const key = blockKeyOf(block);
      tx.put(FETCHED, key, block);
      if (origin === 'lost') tx.put(BLOCKS, key, [block[2], 1, true]);
      else if (origin !== 'lacking') await setPlace(tx, block, origin);
    }
    if (data.openId !== undefined) await closeOpenKey(tx, data.openId);
  }
}

export function prefetchRows(reader: Reader, changes: readonly StagedChange[]): Promise<unknown> {
  return readEach(changes, ([key, staged]) => {
    const blocks = blocksIn(key, staged?.row).map(blockKeyOf);
    const loads = blocks.flatMap((one) => [reader.load(BLOCKS, one), reader.load(FETCHED, one)]);
    return Promise.all([reader.load(STAGED, key), ...loads]);
  });
}

export async function stageRows(
  tx: Transaction,
  changes: readonly StagedChange[],
  timeMs: number,
): Promise<void> {
  // All references are taken first, because a block may move from one of these rows to another.
  for (const block of changes.flatMap(([key, staged]) => blocksIn(key, staged?.row))) {
    const key = blockKeyOf(block);
    if ((await tx.load(FETCHED, key)) === undefined) await retainContent(tx, block);
    else tx.delete(FETCHED, key);
  }
  for (const [key, staged] of changes) {
    await releaseBlocks(tx, blocksIn(key, (await tx.load(STAGED, key))?.row), timeMs);
    if (staged === undefined) tx.delete(STAGED, key);
    else tx.put(STAGED, key, staged);
  }
}

/** Works on the first rows of a table, and returns the key at which the next step continues. */
async function step<Row>(
  tx: Transaction,
  [table, from]: readonly [Table<Row>, string],
  work: (entry: Entry<Row>) => Promise<number>,
  prefetch?: (key: string) => Promise<unknown>,
): Promise<string | undefined> {
  const page = await tx.scan(table, { from }).take(STEP_ROWS / 2 + 1);
  if (prefetch) await readEach(page, ([key]) => prefetch(key));
  let weight = 0;
  for (const [at, entry] of page.entries()) {
    if (weight >= STEP_ROWS || at === STEP_ROWS / 2) return entry[0];
    tx.delete(table, entry[0]);
    weight += 1 + (await work(entry));
  }
  return undefined;
}

/** One step. Returns whether the store is at the point now. */
export async function applyStaged(
  tx: Transaction,
  site: SiteRow,
  applying: ApplyingRow,
  timeMs: number,
): Promise<boolean> {
  const formerBlocks = async (key: string) => blocksIn(key, await tx.load(EVERY_ROW, key));
  const from = await step(
    tx,
    [STAGED, applying.from],
    async ([key, { row }]) => {
      const former = await formerBlocks(key);
      if (row === undefined) tx.delete(EVERY_ROW, key);
      else tx.put(EVERY_ROW, key, row);
      await releaseBlocks(tx, former, timeMs);
      return former.length + blocksIn(key, row).length;
    },
    formerBlocks,
  );
  if (from !== undefined) {
    tx.put(APPLYING, '', { ...applying, from });
    return false;
  }
  const { point, counters } = applying;
  const own = countersOf(tx);
  tx.put(COUNTERS, '', { ...own, ...counters, lastId: Math.max(own.lastId, counters.lastId) });
  tx.put(SITE, '', { ...site, applied: point, hasOwnRows: undefined, settings: point.settings });
  tx.delete(APPLYING, '');
  noteRevision(tx);
  return true;
}

/** One step. Returns whether nothing is staged or fetched any more. */
export async function dropLeftovers(tx: Transaction, timeMs: number): Promise<boolean> {
  const staged = await step(tx, [STAGED, ''], async ([key, { row }]) => {
    const blocks = blocksIn(key, row);
    await releaseBlocks(tx, blocks, timeMs);
    return blocks.length;
  });
  const fetched = await step(tx, [FETCHED, ''], async ([, block]) => {
    await releaseBlocks(tx, [block], timeMs);
    return 1;
  });
  return staged === undefined && fetched === undefined;
}
