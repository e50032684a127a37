/** Which block of this store is which block at the target. */

import { numberOfKey } from '../../db/keys.js';
import { readEach } from '../../db/load-many.js';
import type { Reader, Transaction } from '../../db/types.js';
import {
  BLOCK_NAMES,
  COPIED,
  type CopiedRow,
  type Place,
  SITE_ROLE,
} from '../state/site-tables.js';
import { BLOCKS, ID_LENGTH, pairKey, type StoredBlock } from '../state/tables.js';

export const blockKeyOf = (block: readonly [number, number, ...unknown[]]): string =>
  pairKey(block[0], block[1]);

/**
 * The name of a block that is sent for the first time. `tag` is random. The name has the block's
 * id, so the store that has given the name needs no row to find the block again.
 */
export function newBlockName(tag: string, [containerId, localId, length]: StoredBlock): string {
  return [tag, ...[containerId, localId, length].map((one) => one.toString(36))].join('.');
}

function keyInName(name: string): string {
  const [containerId = 0, localId = 0] = name
    .split('.')
    .slice(1)
    .map((one) => Number.parseInt(one, 36));
  return pairKey(containerId, localId);
}

/** The block of this store that has this name, if it is in use and is not lost. */
export async function findCopied(
  reader: Reader,
  name: string,
): Promise<{ readonly block: StoredBlock; readonly place: Place } | undefined> {
  const key = (await reader.load(BLOCK_NAMES, name)) ?? keyInName(name);
  const copied = await reader.load(COPIED, key);
  if (copied?.[0][0] !== name) return undefined;
  const row = await reader.load(BLOCKS, key);
  if (!Array.isArray(row) || row[2]) return undefined;
  const [place, ...rest] = copied;
  return { block: [numberOfKey(key), numberOfKey(key, ID_LENGTH), place[3], ...rest], place };
}

async function dropName(tx: Transaction, key: string, [[name]]: CopiedRow): Promise<void> {
  if (keyInName(name) === key) return;
  // The same bytes may have been fetched again, after this block was freed.
  if ((await tx.load(BLOCK_NAMES, name)) === key) tx.delete(BLOCK_NAMES, name);
}

export async function setPlace(tx: Transaction, block: StoredBlock, place: Place): Promise<void> {
  const key = blockKeyOf(block);
  const [, , , ...rest] = block;
  const former = await tx.load(COPIED, key);
  if (former !== undefined) await dropName(tx, key, former);
  tx.put(COPIED, key, [place, ...rest]);
  if (keyInName(place[0]) !== key) tx.put(BLOCK_NAMES, place[0], key);
}

/** The places of these blocks, in a store that has ever had a copy. */
export async function loadPlaces(reader: Reader, keys: readonly string[]) {
  if (reader.get(SITE_ROLE, '') === undefined) return [];
  return await readEach(keys, async (key) => [key, await reader.load(COPIED, key)] as const);
}

/** For blocks that the OM forgets. */
export async function forgetPlaces(tx: Transaction, keys: readonly string[]): Promise<void> {
  for (const [key, place] of await loadPlaces(tx, keys)) {
    if (place === undefined) continue;
    tx.delete(COPIED, key);
    await dropName(tx, key, place);
  }
}
