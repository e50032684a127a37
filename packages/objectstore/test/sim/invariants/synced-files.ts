/** A reader gets all that was synced, and a closed file never changes (O-60 to O-64). */
import { isStoreError } from '#src/model/errors.js';
import { S3_VOLUME } from '#src/model/namespace.js';
import type { Run } from '../run.js';
import type { Client } from '../workload/client.js';

const NAME = 'synced files';
export const SYNC_REF = { volume: S3_VOLUME, bucket: 'synced' };

export interface SyncedFile {
  readonly key: string;
  /** All that its writer may write. */
  readonly bytes: Buffer;
  readonly startedMs: number;
  /** Those of all blocks that its writer has used. */
  readonly containerIds: Set<number>;
  /** What the writer was told is durable. */
  syncedBytes: number;
  /** Its size when it was first seen closed. */
  closedBytes?: number;
  closedMs?: number;
  mayBeDeleted?: true;
}

/** The ledger does not follow these blocks, so any fault in their containers may have hit them. */
function mayBeLost({ tolerance }: Run, { containerIds }: SyncedFile): boolean {
  return [...containerIds].some((id) => tolerance.wasHarmed(id) || tolerance.isInDoubt(id));
}

/** A file that may be open changes until the OM closes it, which a restore may undo as well. */
function mayBeUndone({ tolerance, nowMs }: Run, { startedMs, closedMs }: SyncedFile): boolean {
  return tolerance.mayBeUndone({ startedMs, endedMs: closedMs ?? nowMs });
}

/** Reads the file and judges its bytes. True if it is still open. */
export async function checkFile(run: Run, { cluster }: Client, file: SyncedFile): Promise<boolean> {
  const { key, bytes, syncedBytes, closedBytes } = file;
  const fail = (what: string): void => {
    if (!mayBeLost(run, file) && !mayBeUndone(run, file)) run.fail(NAME, `${key} ${what}`);
  };
  const found = await cluster.om
    .call('getKey', { ...SYNC_REF, key, withBlocks: true })
    .catch((error) => {
      // Its writer may have failed before it made the bucket.
      if (!isStoreError(error, 'NoSuchKey', 'NoSuchBucket')) throw error;
    });
  if (found === undefined) {
    if (syncedBytes > 0 && !file.mayBeDeleted) fail('was synced, and is gone');
    return false;
  }
  const { size, openId } = found;
  if (size < syncedBytes) fail(`has ${size} bytes, and ${syncedBytes} were synced`);
  if (size !== (closedBytes ?? size)) fail(`was closed with ${closedBytes} bytes, and has ${size}`);
  if (openId === undefined) {
    file.closedBytes = size;
    file.closedMs ??= run.nowMs;
  }
  const parts: Buffer[] = [];
  for await (const part of cluster.data.read(found.blocks)) parts.push(Buffer.from(part));
  if (!Buffer.concat(parts).equals(bytes.subarray(0, size))) {
    run.fail('right bytes', `${key} has other bytes than were written`);
  }
  run.reach('synced file read');
  return openId !== undefined;
}

/** After the faults, each file must be closed and whole. It is then deleted. */
export async function unsettledFile(run: Run, client: Client): Promise<string | undefined> {
  for (let file = run.syncedFiles[0]; file !== undefined; file = run.syncedFiles[0]) {
    const isCertain = !mayBeLost(run, file) && !mayBeUndone(run, file);
    if (isCertain && (await checkFile(run, client, file))) return `${file.key} is still open`;
    file.mayBeDeleted = true;
    await client.store.createBucket(SYNC_REF.bucket, { ifMissing: true });
    await client.cluster.om.call('deleteKeys', { ...SYNC_REF, keys: [{ key: file.key }] });
    run.syncedFiles.shift();
  }
  return undefined;
}
