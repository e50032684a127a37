/** Changes the row of a block together with the counts that depend on it. */
import type { Database } from '../../db/database.js';
import type { Transaction } from '../../db/types.js';
import { HeldRows } from './held-rows.js';
import { RECORD_HEADER_BYTES } from './pack-records.js';
import {
  BLOCKS,
  type ContainerRow,
  type Found,
  PACKS,
  storedBytesOf,
  TOMBSTONE,
  toBlockRow,
} from './rows.js';

export type Totals = Pick<ContainerRow, 'usedBytes' | 'blockCount' | 'idSum' | 'wholeBytes'>;

export function heldRowsOf(index: Database, id: number) {
  return { blocks: new HeldRows(index, BLOCKS, id), packs: new HeldRows(index, PACKS, id) };
}

export type ContainerRows = ReturnType<typeof heldRowsOf>;

/** Ids are consecutive, so their plain sums would often be equal. */
function hashOf(localId: number): number {
  const mixed = Math.imul((localId >>> 0) ^ Math.floor(localId / 2 ** 32), 0x9e3779b1);
  return Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b) >>> 0;
}

/** Stores the block's row and the live bytes of its packs. The caller stores the new totals. */
export function replaceBlock(
  tx: Transaction,
  { blocks, packs, row }: ContainerRows & { readonly row: ContainerRow },
  localId: number,
  [before, after]: readonly [Found, Found],
): Totals {
  blocks.set(tx, localId, after === 'deleted' ? TOMBSTONE : after && toBlockRow(after));
  let { usedBytes, blockCount, idSum, wholeBytes } = row;
  const count = (block: Found, sign: 1 | -1): void => {
    if (typeof block !== 'object') return;
    usedBytes += sign * block.length;
    blockCount += sign;
    if (idSum !== undefined) idSum = (idSum + sign * hashOf(localId)) >>> 0;
    if (row.shard !== undefined) wholeBytes = (wholeBytes ?? 0) + sign * (block.whole?.length ?? 0);
    if (block.record === undefined) return;
    const [pack] = block.record;
    const [liveBytes, min, max] = packs.get(pack) ?? [0, localId, localId];
    const left = liveBytes + sign * (RECORD_HEADER_BYTES + storedBytesOf(block));
    if (left <= 0) packs.set(tx, pack, undefined);
    else packs.set(tx, pack, [left, Math.min(min, localId), Math.max(max, localId)]);
  };
  count(before, -1);
  count(after, 1);
  return { usedBytes, blockCount, idSum, wholeBytes };
}
