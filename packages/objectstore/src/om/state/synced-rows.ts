/** The tie between the open key of a synced file and its version (spec: O-60). */
import { numberKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import type { LeaseRefusal } from '../../rpc/api/ozone-api.js';
import { HISTORY, historyKey, KEYS, type KeyRow, OPEN_KEYS, RECOVERING } from './tables.js';

/** Undefined unless the open key is synced, and its version exists and is still open. */
export async function syncedRowOf(reader: Reader, openId: number): Promise<KeyRow | undefined> {
  const { synced, file } = (await reader.load(OPEN_KEYS, numberKey(openId))) ?? {};
  if (synced === undefined || file === undefined) return undefined;
  const current = await reader.load(KEYS, synced.rowKey);
  const row =
    current?.id === synced.id
      ? current
      : await reader.load(HISTORY, historyKey(file.bucketId, file.key, synced.id));
  return row?.openId === openId ? row : undefined;
}

/** The open key of a version, if it is open. */
export async function openIdOf(
  reader: Reader,
  { id, openId }: KeyRow,
): Promise<number | undefined> {
  return openId !== undefined && (await syncedRowOf(reader, openId))?.id === id
    ? openId
    : undefined;
}

export async function isRecovering(reader: Reader, openId: number): Promise<boolean> {
  return (await reader.load(RECOVERING, numberKey(openId))) !== undefined;
}

export async function refuseIfRecovering(reader: Reader, openId: number): Promise<void> {
  if (!(await isRecovering(reader, openId))) return;
  throw leaseError('recovering', 'the lease of this file is being recovered: write another file');
}

export function leaseError(lease: LeaseRefusal, message: string): StoreError {
  return new StoreError('PreconditionFailed', message, { details: { lease } });
}
