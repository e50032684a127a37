/**
 * Content whose bytes are still in the OM (spec: O-34). Its id is that of a block list without
 * blocks, so it is shared, renamed and released as any list is. When its block is committed, the
 * key's row names that block, as if it had been written with it. If the row has moved or was copied
 * meanwhile, the block goes into the list instead.
 */
import { numberKey } from '../../db/keys.js';
import type { Reader, Transaction } from '../../db/types.js';
import type { BlockRef } from '../../model/blocks.js';
import { type InlineBytes, inlineRef } from '../../model/inline.js';
import { nextId } from './counters.js';
import {
  type Content,
  INLINE,
  INLINE_TOTAL,
  type InlineRow,
  KEYS,
  LIST_PAGES,
  LISTS,
  pairKey,
  type StoredBlock,
} from './tables.js';

export function inlineTotalOf(reader: Pick<Reader, 'get'>): number {
  return reader.get(INLINE_TOTAL, '') ?? 0;
}

/** Returns content with one reference. `rowKey` is the place in `KEYS` that it is meant for. */
export function storeInline(
  tx: Transaction,
  bytes: InlineBytes,
  length: number,
  rowKey: string,
): Content {
  const id = nextId(tx);
  tx.put(LISTS, numberKey(id), { references: 1, blocks: 0 });
  tx.put(INLINE, numberKey(id), { base64: bytes.base64, digest: bytes.digest, length, rowKey });
  tx.put(INLINE_TOTAL, '', inlineTotalOf(tx) + length);
  return id;
}

export async function inlineRefOf(
  reader: Reader,
  content: Content | undefined,
): Promise<BlockRef | undefined> {
  const row =
    typeof content === 'number' ? await reader.load(INLINE, numberKey(content)) : undefined;
  return (
    row && inlineRef(content as number, row.length, { base64: row.base64, digest: row.digest })
  );
}

/** Forgets the bytes of a list, if it has any (spec: O-34b). */
export async function dropInline(tx: Transaction, id: number): Promise<void> {
  const row = await tx.load(INLINE, numberKey(id));
  if (row === undefined) return;
  tx.delete(INLINE, numberKey(id));
  const total = inlineTotalOf(tx) - row.length;
  if (total === 0) tx.delete(INLINE_TOTAL, '');
  else tx.put(INLINE_TOTAL, '', total);
}

/** Replaces inline bytes by a block with the same bytes, and takes over its one reference. */
export async function replaceInline(
  tx: Transaction,
  id: number,
  { rowKey }: InlineRow,
  block: StoredBlock,
): Promise<void> {
  const { references = 0 } = (await tx.load(LISTS, numberKey(id))) ?? {};
  const row = await tx.load(KEYS, rowKey);
  await dropInline(tx, id);
  if (references === 1 && row?.data === id) {
    tx.put(KEYS, rowKey, { ...row, data: block });
    tx.delete(LISTS, numberKey(id));
  } else {
    tx.put(LIST_PAGES, pairKey(id, 0), [block]);
    tx.put(LISTS, numberKey(id), { references, blocks: 1 });
  }
}
