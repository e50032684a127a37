/**
 * The committed blocks of keys and parts, and their reference counts. A single block is named in
 * the key's own row. More form a list, which copies share, so that copying or deleting a key is a
 * small write whatever its size.
 */

import { loopSize } from '../../common/loop-size.js';
import { numberKey } from '../../db/keys.js';
import { levelOf } from '../../db/levels.js';
import { readEach } from '../../db/load-many.js';
import type { Reader, Transaction } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import type { PartInfo } from '../../model/namespace.js';
import { assertRule } from '../../model/rules.js';
import { storedSizeOf } from '../../model/segments.js';
import { addCount, nextId } from './counters.js';
import { dropInline } from './inline.js';
import {
  BLOCKS,
  type Content,
  type Epoch,
  FREED,
  GARBAGE,
  type GarbageRow,
  LIST_INDEXES,
  LIST_PAGES,
  LIST_PARTS,
  LISTS,
  PART_PAGES,
  pairKey,
  type StoredBlock,
  type StoredBlockId,
} from './tables.js';

/** The most blocks in a row of `LIST_PAGES` or `FREED`. */
export const BLOCKS_PER_ROW = loopSize(256, 1);
export const PARTS_PER_ROW = loopSize(64, 1);
/** A longer list is freed in the background. */
const MAX_BLOCKS_FREED_AT_ONCE = 16;
/** Stands for the time at which blocks were freed that no reader can know of. */
export const NEVER_COMMITTED = 0;

/** Takes over the one reference that each of the blocks has. */
export function storeContent(
  tx: Transaction,
  blocks: readonly StoredBlock[],
  parts?: readonly PartInfo[],
): Content | undefined {
  if (blocks.length <= 1 && parts === undefined) return blocks[0];
  const id = nextId(tx);
  tx.put(LISTS, numberKey(id), { references: 1, blocks: blocks.length });
  const isLong = blocks.length > BLOCKS_PER_ROW || (parts?.length ?? 0) > PARTS_PER_ROW;
  if (isLong && levelOf(tx) >= 2) storeIndex(tx, id, blocks, parts ?? []);
  else if (parts !== undefined) tx.put(LIST_PARTS, numberKey(id), parts);
  for (let page = 0; page * BLOCKS_PER_ROW < blocks.length; page++) {
    const start = page * BLOCKS_PER_ROW;
    tx.put(LIST_PAGES, pairKey(id, page), blocks.slice(start, start + BLOCKS_PER_ROW));
  }
  return id;
}

function storeIndex(
  tx: Transaction,
  id: number,
  blocks: readonly StoredBlock[],
  parts: readonly PartInfo[],
): void {
  const blockPages: number[] = [];
  let blockOffset = 0;
  for (const [at, [, , length]] of blocks.entries()) {
    if (at % BLOCKS_PER_ROW === 0) blockPages.push(blockOffset);
    blockOffset += length;
  }
  const partPages: [number, number][] = [];
  let offset = 0;
  let storedOffset = 0;
  for (const [at, { size }] of parts.entries()) {
    if (at % PARTS_PER_ROW === 0) {
      tx.put(PART_PAGES, pairKey(id, partPages.length), parts.slice(at, at + PARTS_PER_ROW));
      partPages.push([offset, storedOffset]);
    }
    offset += size;
    storedOffset += storedSizeOf(size);
  }
  tx.put(LIST_INDEXES, numberKey(id), { blockPages, partPages, partCount: parts.length });
}

async function dropIndex(tx: Transaction, id: number): Promise<void> {
  const index = await tx.load(LIST_INDEXES, numberKey(id));
  if (index === undefined) return;
  for (const page of index.partPages.keys()) tx.delete(PART_PAGES, pairKey(id, page));
  tx.delete(LIST_INDEXES, numberKey(id));
}

export async function pageOfBlocks(
  reader: Reader,
  id: number,
  page: number,
): Promise<readonly StoredBlock[]> {
  return (await reader.load(LIST_PAGES, pairKey(id, page))) ?? missing('block list page');
}

export async function pageOfParts(
  reader: Reader,
  id: number,
  page: number,
): Promise<readonly PartInfo[]> {
  return (await reader.load(PART_PAGES, pairKey(id, page))) ?? missing('list of parts');
}

export async function blocksOf(
  reader: Reader,
  content: Content | undefined,
): Promise<StoredBlock[]> {
  if (typeof content !== 'number') return content === undefined ? [] : [content];
  const count = (await listOf(reader, content)).blocks;
  const blocks: StoredBlock[] = [];
  for (let page = 0; blocks.length < count; page++) {
    blocks.push(...(await pageOfBlocks(reader, content, page)));
  }
  return blocks;
}

export async function partsOf(
  reader: Reader,
  content?: Content,
): Promise<readonly PartInfo[] | undefined> {
  if (typeof content !== 'number') return undefined;
  const pages = (await reader.load(LIST_INDEXES, numberKey(content)))?.partPages;
  if (!pages?.length) return await reader.load(LIST_PARTS, numberKey(content));
  return (await readEach([...pages.keys()], (page) => pageOfParts(reader, content, page))).flat();
}

/** The inverse of `storeContent`, for content that is not shared. */
export async function dissolveContent(
  tx: Transaction,
  content: Content | undefined,
): Promise<StoredBlock[]> {
  const blocks = await blocksOf(tx, content);
  if (typeof content !== 'number') return blocks;
  const isShared = (await listOf(tx, content)).references > 1;
  assertRule(!isShared, 'O-16', `the block list ${content} would be dissolved while it is shared`);
  tx.delete(LISTS, numberKey(content));
  if (blocks.length === 0) await dropInline(tx, content);
  await dropIndex(tx, content);
  for (let page = 0; page * BLOCKS_PER_ROW < blocks.length; page++) {
    tx.delete(LIST_PAGES, pairKey(content, page));
  }
  return blocks;
}

export async function retainContent(tx: Transaction, content: Content | undefined): Promise<void> {
  if (content !== undefined) await addReferences(tx, content, 1);
}

export async function releaseContent(
  tx: Transaction,
  content: Content | undefined,
  timeMs: number,
) {
  if (content === undefined || (await addReferences(tx, content, -1)) > 0) return;
  if (typeof content !== 'number') {
    freeBlocks(tx, [content], timeMs);
    return;
  }
  tx.delete(LIST_PARTS, numberKey(content));
  if ((await listOf(tx, content)).blocks <= MAX_BLOCKS_FREED_AT_ONCE) {
    await releaseBlocks(tx, await dissolveContent(tx, content), timeMs);
  } else {
    tx.delete(LISTS, numberKey(content));
    await dropIndex(tx, content);
    addGarbage(tx, content, 'list');
  }
}

/** Drops the references of a list. The lists that a synced file has had share blocks (O-62). */
export async function releaseBlocks(
  tx: Transaction,
  blocks: readonly StoredBlock[],
  timeMs: number,
) {
  await readEach(blocks, ([containerId, localId]) =>
    tx.load(BLOCKS, pairKey(containerId, localId)),
  );
  const unused: StoredBlock[] = [];
  for (const block of blocks) {
    const row = await tx.load(BLOCKS, pairKey(block[0], block[1]));
    const isShared = typeof row === 'object' && !('openId' in row) && row[1] > 1;
    if (isShared) await addReferences(tx, block, -1);
    else unused.push(block);
  }
  freeBlocks(tx, unused, timeMs);
}

/** One more reference to a committed block, which may have grown. */
export async function retainGrown(tx: Transaction, block: StoredBlock): Promise<void> {
  const references = await addReferences(tx, block, 1);
  tx.put(BLOCKS, pairKey(block[0], block[1]), [block[2], references]);
}

/** Queues blocks for the SCM. The grace period counts from `timeMs`. */
export function freeBlocks(
  tx: Transaction,
  blocks: readonly (StoredBlockId | StoredBlock)[],
  timeMs: number,
): void {
  for (let start = 0; start < blocks.length; start += BLOCKS_PER_ROW) {
    const ids = blocks
      .slice(start, start + BLOCKS_PER_ROW)
      .map(([containerId, localId]): StoredBlockId => [containerId, localId]);
    const keys = ids.map((id) => pairKey(...id));
    for (const key of keys) tx.put(BLOCKS, key, 'freed');
    tx.put(FREED, numberKey(timeMs) + keys[0], ids);
    addCount(tx, 'freedBlocks', ids.length);
  }
}

export function addGarbage(
  tx: Transaction,
  id: number,
  kind: GarbageRow['kind'],
  at?: Epoch,
): void {
  tx.put(GARBAGE, numberKey(id), { kind, ...(at && { at }) });
  addCount(tx, 'garbage', 1);
}

/** Returns the new count. */
async function addReferences(tx: Transaction, content: Content, delta: number): Promise<number> {
  if (typeof content === 'number') {
    const { references, blocks } = await listOf(tx, content);
    assertRule(references > 0, 'O-16', `the block list ${content} is used after its release`);
    tx.put(LISTS, numberKey(content), { references: references + delta, blocks });
    return references + delta;
  }
  const key = pairKey(content[0], content[1]);
  const row = await tx.load(BLOCKS, key);
  if (typeof row !== 'object' || 'openId' in row) return missing('reference count');
  assertRule(row[1] > 0, 'O-16', 'a block is used after its release');
  tx.put(BLOCKS, key, row[2] ? [row[0], row[1] + delta, true] : [row[0], row[1] + delta]);
  return row[1] + delta;
}

async function listOf(reader: Reader, id: number): Promise<{ references: number; blocks: number }> {
  return (await reader.load(LISTS, numberKey(id))) ?? missing('block list');
}

function missing(what: string): never {
  const message = `the OM lacks the ${what} of a key: run \`kontiki-objectstore fsck\``;
  throw new StoreError('Corrupt', message);
}
