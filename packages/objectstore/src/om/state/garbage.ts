/** Takes apart, in bounded steps, what was too large to free in the entry that deleted it. */

import { numberKey, numberOfKey } from '../../db/keys.js';
import { readEach } from '../../db/load-many.js';
import type { Table, Transaction } from '../../db/types.js';
import { addGarbage, BLOCKS_PER_ROW, releaseBlocks, releaseContent } from './content.js';
import { addCount } from './counters.js';
import { prefetchContent } from './prefetch.js';
import { dropPlace, dropSavedRows, epochOfGarbage, saveKeyRow } from './saved-rows.js';
import { PLACES, placeKey } from './snapshot-tables.js';
import {
  type Epoch,
  EVENTS,
  GARBAGE,
  type GarbageRow,
  KEYS,
  type KeyRow,
  LIST_PAGES,
  PARTS,
  UPLOADS,
  USAGE,
} from './tables.js';

/** A cursor costs about as much as this many rows. */
const CURSOR_ROWS = 10;

/** Removes about `budget` rows of garbage. */
export async function collectGarbage(tx: Transaction, timeMs: number, budget: number) {
  let left = budget;
  for (const [key, garbage] of await tx.scan(GARBAGE).take(Math.ceil(budget / CURSOR_ROWS))) {
    if (left <= 0) return;
    left -= CURSOR_ROWS + (await collect(tx, numberOfKey(key), garbage, { timeMs, budget: left }));
  }
}

/** Works on one item of garbage, and returns the rows that it removed. */
export async function collect(
  tx: Transaction,
  id: number,
  { kind, from = '', at }: GarbageRow,
  { timeMs, budget }: { readonly timeMs: number; readonly budget: number },
): Promise<number> {
  const prefix = numberKey(id);

  function continueAt(next: string | undefined): void {
    if (next !== undefined) tx.put(GARBAGE, prefix, { kind, from: next, ...(at && { at }) });
    else {
      tx.delete(GARBAGE, prefix);
      addCount(tx, 'garbage', -1);
    }
  }

  async function drain<Row>(
    rows: Table<Row>,
    weight: number,
    free: (row: Row, key: string) => Promise<void> | void,
    prefetch?: (row: Row) => Promise<unknown>,
  ) {
    const limit = Math.ceil(budget / weight);
    const entries = await tx.scan(rows, { prefix, from }).take(limit + 1);
    const next = entries.length > limit ? entries.pop() : undefined;
    if (prefetch) await readEach(entries, ([, row]) => prefetch(row));
    for (const [key, row] of entries) {
      tx.delete(rows, key);
      await free(row, key);
    }
    continueAt(next?.[0]);
    return entries.length * weight;
  }

  const prefetch = ({ data }: Pick<KeyRow, 'data'>) => prefetchContent(tx, data);
  switch (kind) {
    case 'directory': {
      tx.delete(USAGE, prefix);
      const epoch = at && (await epochOfGarbage(tx, at));
      await dropPlace(tx, epoch, id);
      return drain(KEYS, 1, (row, key) => removeChild(tx, { row, key, epoch, timeMs }), prefetch);
    }
    case 'snapshot': {
      const range = { id, bucketId: at?.bucketId ?? 0, end: at?.epoch ?? 0, from };
      return dropSavedRows(tx, range, { limit: budget, timeMs }).then(({ rows, next }) => {
        continueAt(next);
        return rows;
      });
    }
    case 'list':
      return drain(LIST_PAGES, BLOCKS_PER_ROW, (blocks) => releaseBlocks(tx, blocks, timeMs));
    case 'parts':
      return drain(PARTS, 1, (part) => releaseContent(tx, part.data, timeMs), prefetch);
    case 'events':
      return drain(EVENTS, 1, () => undefined);
    case 'uploads':
      return drain(UPLOADS, 1, (upload) => {
        addGarbage(tx, upload.id, 'parts');
        addCount(tx, 'multipartUploads', -1);
      });
  }
}

/** For a row of a deleted directory, which the snapshots up to `epoch` still see. */
async function removeChild(
  tx: Transaction,
  {
    row,
    key,
    epoch,
    timeMs,
  }: { row: KeyRow; key: string; epoch: Epoch | undefined; timeMs: number },
): Promise<void> {
  if (epoch !== undefined) await saveKeyRow(tx, epoch, key, () => row, true);
  if (row.kind !== 'directory') {
    await dropPlace(tx, epoch, row.id);
    await releaseContent(tx, row.data, timeMs);
  } else if (!key.endsWith('/')) {
    // The place lets `fsck` name the keys that snapshots hold in this directory.
    if (epoch !== undefined) tx.put(PLACES, placeKey(row.id), key);
    addGarbage(tx, row.id, 'directory', epoch);
  }
}
