/** hsync and lease recovery (spec: O-60 to O-66). */
import * as v from 'valibot';
import type { Commands } from '../../db/definition.js';
import { numberKey } from '../../db/keys.js';
import type { Transaction } from '../../db/types.js';
import type { BlockRef } from '../../model/blocks.js';
import { StoreError } from '../../model/errors.js';
import type { Caller, WrittenData } from '../../rpc/api/om-api.js';
import type { Empty } from '../../rpc/control/service.js';
import { DEFAULT_OM_SETTINGS, type OmSettings } from '../settings.js';
import {
  beginRecovery,
  closeOpenKey,
  extendOpenKey,
  requireOpenKey,
} from '../state/allocations.js';
import { findBucket, requireBucket, withinQuota } from '../state/buckets.js';
import { checkDefaultEncryption } from '../state/ciphers.js';
import { blocksOf } from '../state/content.js';
import { checkParent, findSlot, type Slot } from '../state/entries.js';
import { noteChange } from '../state/events.js';
import { withVersion, writeKey } from '../state/key-writes.js';
import { quoted } from '../state/limits.js';
import { noteRights } from '../state/noted-rights.js';
import {
  growFile,
  type SyncedFile,
  setBlocks,
  syncBlocks,
  writableFile,
} from '../state/synced-files.js';
import { isRecovering, leaseError, openIdOf, syncedRowOf } from '../state/synced-rows.js';
import { type Bucket, type KeyRow, OPEN_KEYS } from '../state/tables.js';
import { updateVersion } from '../state/versions.js';
import { compact } from './attributes.js';
import { fields, type PreparedCommand, type SomeCommands } from './method-types.js';
import { conditions, flag, keyRef, writtenData } from './schemas.js';

export function syncCommands(settings: OmSettings): SomeCommands<'syncFile' | 'recoverLease'> {
  const recoverLease: PreparedCommand<'recoverLease', number> = {
    since: 2,
    parse: fields({ ...keyRef, force: flag }),
    prepare: () => settings.leaseSoftLimitMs ?? DEFAULT_OM_SETTINGS.leaseSoftLimitMs,
    apply: (tx, args, { timeMs, prepared: softLimitMs }) =>
      withVersion(tx, requireBucket(tx, args), args, async ({ key }, row) => {
        if (row.kind === 'directory') {
          throw new StoreError('NoSuchKey', `${quoted(key)} is a directory: name a file`);
        }
        const openId = await openIdOf(tx, row);
        if (openId === undefined) return {};
        const { expiresMs, validMs } = await requireOpenKey(tx, openId);
        const waitMs = expiresMs - validMs + softLimitMs - timeMs;
        if (waitMs > 0 && !args.force && !(await isRecovering(tx, openId))) {
          const what = `the writer of ${quoted(key)} was active a moment ago`;
          throw leaseError('fresh', `${what}: try again in ${Math.ceil(waitMs / 1000)} s`);
        }
        await beginRecovery(tx, openId);
        return { openId };
      }),
  };
  return { syncFile, recoverLease };
}

const syncFile: PreparedCommand<'syncFile', undefined> = {
  since: 2,
  parse: fields({
    ...keyRef,
    conditions,
    data: v.pipe(
      writtenData,
      v.check(({ openId }) => openId !== undefined, 'expected an open key'),
    ),
  }),
  async apply(tx, args, { timeMs }) {
    const { key, data } = args;
    const openId = data.openId as number;
    const open = await requireOpenKey(tx, openId);
    const { file, parentId, intent } = open;
    const bucket = requireBucket(tx, args);
    // An open key has no `file` if it was logged at level 1.
    if (file === undefined) {
      const what = `${quoted(key)} was opened before the upgrade of the OM was finished`;
      throw new StoreError('NotSupported', `${what}: close it, and open it again for hsync`);
    }
    if (parentId === undefined || file.key !== key) {
      const message = `${quoted(key)} was not opened as this file: sync no part of an upload`;
      throw new StoreError('InvalidArgument', message);
    }
    await checkParent(tx, bucket, key, parentId);
    await withinQuota(tx, bucket, async () => {
      if (open.synced === undefined) {
        checkSyncable(bucket);
        const { owner = bucket.owner, attributes } = intent ?? {};
        const conditions = args.conditions ?? intent?.conditions;
        const write = { key, conditions, event: 'ObjectCreated:Put', by: {} } as const;
        await writeKey(
          tx,
          bucket,
          write,
          { owner, size: 0, attrs: compact(attributes), openId },
          timeMs,
        );
        const { rowKey, row } = (await findSlot(tx, bucket, key)) as Slot & { row: KeyRow };
        tx.put(OPEN_KEYS, numberKey(openId), { ...open, synced: { id: row.id, rowKey } });
      }
      await syncBlocks(tx, await writableFile(tx, bucket, { key, openId, timeMs }), data, timeMs);
    });
    await extendOpenKey(tx, openId, [], timeMs);
    return {};
  },
};

function checkSyncable(bucket: Bucket): void {
  checkDefaultEncryption(bucket, false);
  if (bucket.objectLock === undefined) return;
  const what = `the bucket ${bucket.name} has object lock, and a locked version must not grow`;
  throw new StoreError('NotSupported', `${what}: use hsync in another bucket`);
}

/** The writer's last commit of a synced file. */
export async function closeByWriter(
  tx: Transaction,
  bucket: Bucket,
  args: Caller & { readonly key: string; readonly data: WrittenData },
  { etag, attrs, timeMs }: Pick<KeyRow, 'etag' | 'attrs'> & { readonly timeMs: number },
): Promise<KeyRow> {
  const { key, data } = args;
  const file = await writableFile(tx, bucket, { key, openId: data.openId as number, timeMs });
  const row = await withinQuota(tx, bucket, () => setBlocks(tx, file, data.blocks, timeMs));
  const whole = { ...row, etag: etag ?? row.etag, attrs: compact({ ...row.attrs, ...attrs }) };
  if (attrs !== undefined) await noteRights(tx, file.slot, whole);
  return await close(tx, { ...file, row: whole }, args, timeMs);
}

async function close(
  tx: Transaction,
  { slot, row }: SyncedFile,
  by: Caller,
  timeMs: number,
): Promise<KeyRow> {
  const { openId: _, ...closed } = row;
  await updateVersion(tx, slot, closed);
  const change = { key: slot.key, row: closed, by: { ...by, owner: row.owner }, timeMs };
  noteChange(tx, slot.bucket, { ...change, name: 'ObjectCreated:Put' });
  return closed;
}

export interface SyncedFileCommands {
  /**
   * Stores what the datanodes say of the last block. `key` is the file's present path. `isFinal`
   * ends its recovery. It does nothing if the file has changed so that this is out of date.
   */
  settleFile(args: { openId: number; key: string; block?: BlockRef; isFinal: boolean }): Empty;
}

export const settleFile: Commands<SyncedFileCommands>['settleFile'] = {
  since: 2,
  parse: (args) => args as Parameters<SyncedFileCommands['settleFile']>[0],
  async apply(tx, { openId, key, block, isFinal }, { timeMs }) {
    const { file: opened, synced } = (await tx.load(OPEN_KEYS, numberKey(openId))) ?? {};
    if (opened === undefined || synced === undefined) return {};
    const row = await syncedRowOf(tx, openId);
    const bucket = findBucket(tx, opened.volume, opened.bucket);
    const slot = bucket && (await findSlot(tx, bucket, key));
    if (row !== undefined && slot?.rowKey === synced.rowKey) {
      const file = { openId, slot, row };
      const grown = block === undefined ? row : await growFile(tx, file, block, timeMs);
      const isLast = (await blocksOf(tx, grown.data)).at(-1)?.[1] === block?.localId;
      if (isFinal && isLast) await close(tx, { ...file, row: grown }, {}, timeMs);
    }
    if (isFinal) await closeOpenKey(tx, openId);
    return {};
  },
};
