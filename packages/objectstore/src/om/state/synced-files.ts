/** Changes the version of a file that is visible while it is written (spec: O-60 to O-66). */
import type { Transaction } from '../../db/types.js';
import type { BlockId, BlockRef } from '../../model/blocks.js';
import { StoreError } from '../../model/errors.js';
import type { WrittenData } from '../../rpc/api/om-api.js';
import { claimBlocks } from './allocations.js';
import { addUsage } from './buckets.js';
import { blocksOf, releaseContent, retainGrown, storeContent } from './content.js';
import { nextId } from './counters.js';
import { findSlot, type Slot } from './entries.js';
import { blockRefOf, opaqueEtag } from './key-rows.js';
import { quoted } from './limits.js';
import { lockedError, protectionOf } from './locks.js';
import { refuseIfRecovering } from './synced-rows.js';
import { type Bucket, type KeyRow, pairKey, type StoredBlock } from './tables.js';
import { updateVersion } from './versions.js';

export interface SyncedFile {
  readonly openId: number;
  readonly slot: Slot;
  readonly row: KeyRow;
}

const keyOf = ({ containerId, localId }: BlockId): string => pairKey(containerId, localId);

/** The file, if its writer may still change it. */
export async function writableFile(
  tx: Transaction,
  bucket: Bucket,
  { key, openId, timeMs }: { key: string; openId: number; timeMs: number },
): Promise<SyncedFile> {
  await refuseIfRecovering(tx, openId);
  const slot = await findSlot(tx, bucket, key);
  if (slot?.row?.openId !== openId) {
    const what = `${quoted(key)} was deleted or overwritten while it was open`;
    throw new StoreError('NoSuchKey', `${what}: write the file again`);
  }
  const protection = protectionOf(slot.row, timeMs);
  if (protection !== undefined) throw lockedError(protection);
  return { openId, slot, row: slot.row };
}

/** Gives the file these blocks: its own, at any length, or new ones of its open key. */
export async function setBlocks(
  tx: Transaction,
  { openId, slot, row }: SyncedFile,
  blocks: WrittenData['blocks'],
  timeMs: number,
): Promise<KeyRow> {
  const own = new Set((await blocksOf(tx, row.data)).map((block) => keyOf(blockRefOf(block))));
  const stored: StoredBlock[] = [];
  for (const block of blocks) {
    const { containerId, localId, length, commitSequenceId } = block;
    if (length === 0) continue;
    // A digest would hold only until the block grows.
    const entry = [containerId, localId, length, commitSequenceId] as const;
    if (own.delete(keyOf(block))) await retainGrown(tx, entry);
    else await claimBlocks(tx, { openId, size: length, blocks: [block] }, 2);
    stored.push(entry);
  }
  const size = stored.reduce((sum, [, , length]) => sum + length, 0);
  const data = storeContent(tx, stored);
  const changed = { ...row, data, size, etag: opaqueEtag(nextId(tx)), modifiedMs: timeMs };
  await addUsage(tx, slot.bucket, { bytes: size - row.size, keys: 0 }, slot.parents);
  await updateVersion(tx, slot, changed);
  // Only now, because a snapshot may have taken a reference to the old content.
  await releaseContent(tx, row.data, timeMs);
  return changed;
}

/** Lengthens the last block. News of another block, or of fewer bytes, is out of date. */
export async function growFile(
  tx: Transaction,
  file: SyncedFile,
  block: BlockRef,
  timeMs: number,
): Promise<KeyRow> {
  const blocks = (await blocksOf(tx, file.row.data)).map(blockRefOf);
  const last = blocks.pop();
  const isLonger = last !== undefined && keyOf(last) === keyOf(block) && block.length > last.length;
  return isLonger ? await setBlocks(tx, file, [...blocks, block], timeMs) : file.row;
}

/** A sync that ends in a block which the file has can only make it longer. */
export async function syncBlocks(
  tx: Transaction,
  file: SyncedFile,
  data: WrittenData,
  timeMs: number,
) {
  const last = data.blocks.findLast(({ length }) => length > 0);
  if (last === undefined) return;
  const isKnown = (await blocksOf(tx, file.row.data)).some(
    (one) => keyOf(blockRefOf(one)) === keyOf(last),
  );
  if (isKnown) await growFile(tx, file, last, timeMs);
  else await setBlocks(tx, file, data.blocks, timeMs);
}
