/** Open keys and leases: they hold blocks from their allocation until a commit, or their expiry. */

import { numberKey, numberOfKey } from '../../db/keys.js';
import { readEach } from '../../db/load-many.js';
import type { Transaction } from '../../db/types.js';
import type { BlockId } from '../../model/blocks.js';
import { StoreError } from '../../model/errors.js';
import { assertRule } from '../../model/rules.js';
import type { WrittenData } from '../../rpc/api/om-api.js';
import { freeBlocks, NEVER_COMMITTED, storeContent } from './content.js';
import { addCount, admit, nextId } from './counters.js';
import { MAX_BLOCKS_PER_OPEN_KEY } from './limits.js';
import { isRecovering, refuseIfRecovering, syncedRowOf } from './synced-rows.js';
import {
  ALLOCATIONS,
  BLOCKS,
  type Content,
  DEADLINES,
  ID_LENGTH,
  LEASES,
  type LeaseRow,
  OPEN_KEYS,
  type OpenKeyRow,
  pairKey,
  RECEIPTS,
  RECOVERING,
  type StoredBlock,
  type StoredBlockId,
} from './tables.js';

/** How long the commit of an open key can be repeated. */
export const RECEIPT_MS = 60 * 60_000;

export function createOpenKey(
  tx: Transaction,
  validMs: number,
  timeMs: number,
  purpose: Pick<OpenKeyRow, 'intent' | 'parentId' | 'file'>,
): number {
  admit(tx, 'openKeys');
  const openId = nextId(tx);
  const expiresMs = timeMs + validMs;
  tx.put(OPEN_KEYS, numberKey(openId), {
    expiresMs,
    validMs,
    allocations: 0,
    blocks: 0,
    ...purpose,
  });
  setDeadline(tx, expiresMs, openId, 'openKey');
  return openId;
}

/** Adds blocks to an open key, and renews it. */
export async function extendOpenKey(
  tx: Transaction,
  openId: number,
  added: readonly BlockId[],
  timeMs: number,
): Promise<void> {
  const open = await requireOpenKey(tx, openId);
  if (open.synced !== undefined) await refuseIfRecovering(tx, openId);
  const blocks = open.blocks + added.length;
  if (blocks > MAX_BLOCKS_PER_OPEN_KEY) {
    const what = `an upload can allocate ${MAX_BLOCKS_PER_OPEN_KEY} blocks`;
    throw new StoreError('LimitExceeded', `${what}: split the data over several keys`);
  }
  const ids = added.map(({ containerId, localId }): StoredBlockId => [containerId, localId]);
  await readEach(ids, (id) => tx.load(BLOCKS, pairKey(...id)));
  for (const id of ids) {
    const key = pairKey(...id);
    assertRule(
      (await tx.load(BLOCKS, key)) === undefined,
      'O-15',
      'a block id would get a second holder',
    );
    tx.put(BLOCKS, key, { openId });
  }
  let { allocations } = open;
  if (ids.length > 0) tx.put(ALLOCATIONS, pairKey(openId, allocations++), ids);
  const expiresMs = Math.max(open.expiresMs, timeMs + open.validMs);
  clearDeadline(tx, open.expiresMs, openId);
  setDeadline(tx, expiresMs, openId, 'openKey');
  tx.put(OPEN_KEYS, numberKey(openId), { ...open, expiresMs, allocations, blocks });
}

/** Takes a synced file from its writer. The leader closes it once it knows its length (O-64). */
export async function beginRecovery(tx: Transaction, openId: number): Promise<void> {
  if (await isRecovering(tx, openId)) return;
  clearDeadline(tx, (await requireOpenKey(tx, openId)).expiresMs, openId);
  tx.put(RECOVERING, numberKey(openId), true);
}

/**
 * Frees the blocks that an open key still holds, and returns their number. That of a synced file
 * stays for as long as the file is open.
 */
export async function closeOpenKey(tx: Transaction, openId: number): Promise<number> {
  const open = await tx.load(OPEN_KEYS, numberKey(openId));
  if (open === undefined || (await syncedRowOf(tx, openId)) !== undefined) return 0;
  const unused: StoredBlockId[] = [];
  for (let number = 0; number < open.allocations; number++) {
    for (const id of (await tx.load(ALLOCATIONS, pairKey(openId, number))) ?? []) {
      if (await isHeldBy(tx, openId, pairKey(...id))) unused.push(id);
    }
    tx.delete(ALLOCATIONS, pairKey(openId, number));
  }
  freeBlocks(tx, unused, NEVER_COMMITTED);
  tx.delete(OPEN_KEYS, numberKey(openId));
  if (open.synced !== undefined && (await isRecovering(tx, openId)))
    tx.delete(RECOVERING, numberKey(openId));
  else clearDeadline(tx, open.expiresMs, openId);
  addCount(tx, 'openKeys', -1);
  return unused.length;
}

export function createLease(
  tx: Transaction,
  { containerId, firstLocalId, count }: Omit<LeaseRow, 'spent'>,
  expiresMs: number,
): number {
  admit(tx, 'leases');
  const leaseId = nextId(tx);
  const spent = new Array<number>(Math.ceil(count / 32)).fill(0);
  tx.put(LEASES, numberKey(leaseId), { containerId, firstLocalId, count, spent });
  setDeadline(tx, expiresMs, leaseId, 'lease');
  return leaseId;
}

export function unusedBlocks(lease: LeaseRow): StoredBlockId[] {
  const blocks: StoredBlockId[] = [];
  for (let offset = 0; offset < lease.count; offset++) {
    if (!isUsed(lease, offset)) blocks.push([lease.containerId, lease.firstLocalId + offset]);
  }
  return blocks;
}

interface DataCommit {
  readonly data: WrittenData;
  readonly target: readonly unknown[];
  readonly timeMs: number;
  readonly level: number;
}

/**
 * Runs `commit` with the blocks of `data` as its content, unless their open key was committed to
 * the same `target` before: then it returns the result of that commit.
 */
export async function commitData<Result>(
  tx: Transaction,
  { data, target, timeMs, level }: DataCommit,
  commit: (claim: () => Promise<Content | undefined>) => Promise<Result>,
): Promise<Result> {
  const { openId } = data;
  const claim = async (): Promise<Content | undefined> =>
    storeContent(tx, await claimBlocks(tx, data, level));
  if (openId === undefined) return await commit(claim);
  const receipt = await tx.load(RECEIPTS, numberKey(openId));
  const targetText = JSON.stringify(target);
  if (receipt?.target === targetText) return receipt.result as Result;
  const result = await commit(claim);
  await closeOpenKey(tx, openId);
  tx.put(RECEIPTS, numberKey(openId), { target: targetText, result });
  setDeadline(tx, timeMs + RECEIPT_MS, openId, 'receipt');
  return result;
}

/** Frees those blocks of a refused commit that its open key or lease holds. */
export async function discardData(
  tx: Transaction,
  { openId, leaseId, blocks }: WrittenData,
): Promise<void> {
  if (openId !== undefined) await closeOpenKey(tx, openId);
  if (leaseId === undefined) return;
  for (const block of blocks) {
    if (await useLeased(tx, leaseId, block)) {
      freeBlocks(tx, [[block.containerId, block.localId]], NEVER_COMMITTED);
    }
  }
}

/**
 * Ends what is overdue, within about `budget` rows. Returns the number of open keys among it. With
 * `beyondMs` it ends instead what is due after that time, which only a wrong clock can have set.
 */
export async function expireOverdue(
  tx: Transaction,
  timeMs: number,
  budget: number,
  beyondMs?: number,
) {
  const range = beyondMs === undefined ? { to: numberKey(timeMs) } : { from: numberKey(beyondMs) };
  let openKeys = 0;
  let rows = 0;
  for (const [key, kind] of await tx.scan(DEADLINES, range).take(budget)) {
    if (rows++ >= budget) break;
    const id = numberOfKey(key, ID_LENGTH);
    if (kind === 'openKey') {
      // It may be from before the settings were lowered.
      const validMs = (await tx.load(OPEN_KEYS, numberKey(id)))?.validMs ?? 0;
      if (beyondMs !== undefined && numberOfKey(key) - validMs <= timeMs) continue;
      if ((await syncedRowOf(tx, id)) === undefined) rows += await closeOpenKey(tx, id);
      else await beginRecovery(tx, id);
      openKeys++;
      continue;
    }
    clearDeadline(tx, numberOfKey(key), id);
    if (kind === 'lease') rows += await closeLease(tx, id);
    else tx.delete(RECEIPTS, numberKey(id));
  }
  return openKeys;
}

async function closeLease(tx: Transaction, leaseId: number): Promise<number> {
  const lease = await tx.load(LEASES, numberKey(leaseId));
  if (lease === undefined) return 0;
  const unused = unusedBlocks(lease);
  freeBlocks(tx, unused, NEVER_COMMITTED);
  tx.delete(LEASES, numberKey(leaseId));
  addCount(tx, 'leases', -1);
  return unused.length;
}

/** Gives each block one reference. An empty block stays with its holder, which frees it. */
export async function claimBlocks(
  tx: Transaction,
  data: WrittenData,
  level: number,
): Promise<StoredBlock[]> {
  const { openId, leaseId, blocks } = data;
  if (openId !== undefined) await requireOpenKey(tx, openId);
  const claimed: StoredBlock[] = [];
  for (const block of blocks) {
    const { containerId, localId, length, commitSequenceId, digest } = block;
    if (length === 0) continue;
    const key = pairKey(containerId, localId);
    const isHeld =
      leaseId === undefined ? await isHeldBy(tx, openId, key) : await useLeased(tx, leaseId, block);
    if (!isHeld) {
      if (leaseId !== undefined && !(await tx.load(LEASES, numberKey(leaseId)))) throw expired();
      throw new StoreError(
        'InvalidArgument',
        `the block ${containerId}/${localId} was not allocated for this upload, or is committed ` +
          'already: write the data again',
      );
    }
    tx.put(BLOCKS, key, [length, 1]);
    const stored = [containerId, localId, length, commitSequenceId] as const;
    claimed.push(digest === undefined || level < 2 ? stored : [...stored, digest]);
  }
  return claimed;
}

/** Takes a block out of a lease. False if the lease does not hold it. */
export async function useLeased(
  tx: Transaction,
  leaseId: number,
  { containerId, localId }: BlockId,
): Promise<boolean> {
  const lease = await tx.load(LEASES, numberKey(leaseId));
  if (lease?.containerId !== containerId) return false;
  const offset = localId - lease.firstLocalId;
  if (offset < 0 || offset >= lease.count || isUsed(lease, offset)) return false;
  const word = offset >> 5;
  const spent = lease.spent.with(word, (lease.spent[word] ?? 0) | (1 << (offset & 31)));
  const { firstLocalId, count } = lease;
  tx.put(LEASES, numberKey(leaseId), { containerId, firstLocalId, count, spent });
  return true;
}

function isUsed({ spent }: LeaseRow, offset: number): boolean {
  return ((spent[offset >> 5] ?? 0) & (1 << (offset & 31))) !== 0;
}

async function isHeldBy(
  tx: Transaction,
  openId: number | undefined,
  blockKey: string,
): Promise<boolean> {
  const row = await tx.load(BLOCKS, blockKey);
  return typeof row === 'object' && 'openId' in row && row.openId === openId;
}

export async function requireOpenKey(tx: Transaction, openId: number): Promise<OpenKeyRow> {
  const open = await tx.load(OPEN_KEYS, numberKey(openId));
  if (open === undefined) throw expired();
  return open;
}

function expired(): StoreError {
  const message =
    'the upload has expired or was closed: start it again. If it is a file whose lease was ' +
    'recovered, that file has all that was synced, so go on in a new one';
  return new StoreError('UploadExpired', message);
}

function setDeadline(
  tx: Transaction,
  timeMs: number,
  id: number,
  kind: 'openKey' | 'lease' | 'receipt',
): void {
  tx.put(DEADLINES, pairKey(timeMs, id), kind);
  addCount(tx, 'deadlines', 1);
}

function clearDeadline(tx: Transaction, timeMs: number, id: number): void {
  tx.delete(DEADLINES, pairKey(timeMs, id));
  addCount(tx, 'deadlines', -1);
}
