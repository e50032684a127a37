/** Turns the rows of this store into those of a copy, which name no block and no key of its own. */
import { readEach } from '../db/load-many.js';
import type { Reader } from '../db/types.js';
import { blocksIn, mapBlocks } from '../om/site/carried.js';
import { blockKeyOf } from '../om/site/copied.js';
import type { Keyring } from '../om/state/keyring.js';
import { COPIED, type Place } from '../om/state/site-tables.js';
import { BLOCKS, KEYRING, type StoredBlock, type StoreKeyRow } from '../om/state/tables.js';
import type { CopiedBlock, Row } from './format/contents.js';

async function isLost(reader: Reader | undefined, block: StoredBlock): Promise<boolean> {
  const row = await reader?.load(BLOCKS, blockKeyOf(block));
  return Array.isArray(row) && row[2] === true;
}

/** The first of these readers that knows a fitting place decides. The last has the block's row. */
async function exportBlock(
  block: StoredBlock,
  readers: readonly Reader[],
  isUsable: (place: Place) => boolean,
): Promise<CopiedBlock> {
  const [key, length] = [blockKeyOf(block), block[2]];
  for (const reader of readers) {
    const [place] = (await reader.load(COPIED, key)) ?? [];
    if (place !== undefined && place[3] >= length && isUsable(place)) return [length, place];
  }
  return [length, (await isLost(readers.at(-1), block)) ? 'lost' : 'lacking'];
}

export function exportRows(
  rows: readonly Row[],
  keyring: Keyring,
  readers: readonly Reader[],
  isUsable: (place: Place) => boolean,
): Promise<Row[]> {
  return exportWith(rows, keyring, (block) => exportBlock(block, readers, isUsable));
}

/** What a standby has. A lost block differs from the one in the copy, so it is fetched again. */
export function exportOwnRows(rows: readonly Row[], keyring: Keyring, reader: Reader) {
  return exportWith(rows, keyring, async (block) =>
    (await isLost(reader, block)) ? [block[2], 'lost'] : exportBlock(block, [reader], () => true),
  );
}

async function exportWith(
  rows: readonly Row[],
  keyring: Keyring,
  exportOne: (block: StoredBlock) => Promise<CopiedBlock>,
): Promise<Row[]> {
  const blocks = rows.flatMap(([key, row]) => blocksIn(key, row));
  const copied = await readEach(blocks, exportOne);
  let next = 0;
  return rows.map(([key, row]): Row => {
    if (row === undefined) return [key];
    if (key === KEYRING.prefix) return [key, keyring.exported(row as StoreKeyRow[])];
    return [key, mapBlocks(key, row, () => copied[next++])];
  });
}
