/** Changes the row of a block together with the counts that depend on it. */

import type { Database } from '../../db/database.js';
import { levelOf } from '../../db/levels.js';
import type { Transaction } from '../../db/types.js';
import { idHashOf } from '../../model/blocks.js';
import { HeldRows } from './held-rows.js';
import { RECORD_HEADER_BYTES } from './pack-records.js';
import {
  BLOCKS,
  type ContainerRow,
  FILE_TOTALS_LEVEL,
  type Found,
  OWN_FILE,
  PACKS,
  storedBytesOf,
  TOMBSTONE,
  toBlockRow,
} from './rows.js';

export type Totals = Pick<
  ContainerRow,
  'usedBytes' | 'blockCount' | 'idSum' | 'wholeBytes' | 'fileSum' | 'deadBytes'
>;

export function heldRowsOf(index: Database, id: number) {
  return { blocks: new HeldRows(index, BLOCKS, id), packs: new HeldRows(index, PACKS, id) };
}

export type ContainerRows = ReturnType<typeof heldRowsOf>;

const hashOfPack = (pack: number): number => idHashOf(idHashOf(pack) + 1);

/** A sum over the packs and the files of blocks among these names. */
export function fileSumOf(names: Iterable<string>): number {
  let sum = 0;
  for (const name of names) {
    if (!OWN_FILE.test(name)) continue;
    sum = (sum + (name.endsWith('.pack') ? hashOfPack : idHashOf)(Number.parseInt(name, 10))) >>> 0;
  }
  return sum;
}

/** Stores the block's row and the live bytes of its packs. The caller stores the new totals. */
export function replaceBlock(
  tx: Transaction,
  { blocks, packs }: ContainerRows,
  row: ContainerRow,
  localId: number,
  [before, after]: readonly [Found, Found],
): Totals {
  blocks.set(tx, localId, after === 'deleted' ? TOMBSTONE : after && toBlockRow(after));
  let { usedBytes, blockCount, idSum, wholeBytes, fileSum, deadBytes } = row;
  const hasLevel = (): boolean => levelOf(tx) >= FILE_TOTALS_LEVEL;
  if (blockCount === 0 && hasLevel()) fileSum = 0;
  const countFile = (hash: number): void => {
    if (fileSum !== undefined) fileSum = (fileSum + hash) >>> 0;
  };
  const count = (block: Found, sign: 1 | -1): void => {
    if (typeof block !== 'object') return;
    usedBytes += sign * block.length;
    blockCount += sign;
    if (idSum !== undefined) idSum = (idSum + sign * idHashOf(localId)) >>> 0;
    if (row.shard !== undefined) wholeBytes = (wholeBytes ?? 0) + sign * (block.whole?.length ?? 0);
    if (block.record === undefined && block.length > 0) countFile(sign * idHashOf(localId));
    if (block.record === undefined) return;
    const [pack] = block.record;
    const [liveBytes, min, max] = packs.get(pack) ?? [0, localId, localId];
    const left = liveBytes + sign * (RECORD_HEADER_BYTES + storedBytesOf(block));
    if (liveBytes > 0 !== left > 0) countFile(sign * hashOfPack(pack));
    const isFreed =
      sign < 0 && `${block.record}` !== `${typeof after === 'object' && after.record}`;
    if (isFreed && hasLevel()) deadBytes = (deadBytes ?? 0) + liveBytes - left;
    if (left <= 0) packs.set(tx, pack, undefined);
    else packs.set(tx, pack, [left, Math.min(min, localId), Math.max(max, localId)]);
  };
  count(before, -1);
  count(after, 1);
  return { usedBytes, blockCount, idSum, wholeBytes, fileSum, deadBytes };
}
