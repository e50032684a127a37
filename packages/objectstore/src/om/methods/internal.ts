/** The commands of the leader's background work. The network cannot call them. */

import type { Commands } from '../../db/definition.js';
import { loadMany } from '../../db/load-many.js';
import type { Transaction } from '../../db/types.js';
import {
  type Expiration,
  expirationOf,
  type LifecycleSubject,
  markerExpirationOf,
  type Noncurrency,
  noncurrentExpirationOf,
} from '../../model/lifecycle.js';
import type { Pairs } from '../../model/namespace.js';
import type { BucketRef } from '../../rpc/api/om-api.js';
import type { Empty } from '../../rpc/control/service.js';
import { blockKeyOf, forgetPlaces, loadPlaces } from '../site/copied.js';
import { expireOverdue } from '../state/allocations.js';
import { requireBucket } from '../state/buckets.js';
import { addCount } from '../state/counters.js';
import { findSlot } from '../state/entries.js';
import { dequeue, noteChange } from '../state/events.js';
import { collectGarbage } from '../state/garbage.js';
import { storeKeysOf } from '../state/keyring.js';
import { protectionOf } from '../state/locks.js';
import { prefetchVersions } from '../state/prefetch.js';
import {
  ACCESS_KEYS,
  BLOCKS,
  type Bucket,
  FREED,
  FROZEN,
  KEYRING,
  type KeyRow,
  PROVIDERS,
  pairKey,
  type StoreKeyRow,
  SWEPT,
  SWEPT_LEVEL,
  type SweptRow,
  TRUSTED_TIME,
  UPLOADS,
  WEBHOOKS,
} from '../state/tables.js';
import { ABANDONED_UPLOADS_LEVEL, judgeUpload } from '../state/upload-expiry.js';
import { type UploadName, uploadKey } from '../state/uploads.js';
import { historyOf, removeVersion, versionById } from '../state/versions.js';
import { deleteKey } from './deletion.js';
import { abortUpload } from './multipart.js';
import { type InternalSnapshotCommands, internalSnapshotCommands } from './snapshots.js';
import { type SyncedFileCommands, settleFile } from './synced-files.js';
import { type TrashArgs, trashCommand } from './trash.js';

/** A version that the lifecycle sweep found due. */
export interface DueVersion {
  readonly key: string;
  readonly id: number;
  /** Absent if it was the newest. */
  readonly noncurrency?: Noncurrency | undefined;
}

export interface InternalCommands extends SyncedFileCommands, InternalSnapshotCommands {
  /** Ends overdue open keys and leases. */
  expireAllocations(args: { budget: number; beyondMs?: number }): { openKeys: number };
  collectGarbage(args: { budget: number }): Empty;
  /** Stores a trusted time, by which a later leader can tell that its clock has jumped. */
  noteTime(args: { timeMs: number }): Empty;
  /** Stores or removes what a lifecycle sweep knows of a prefix. */
  noteSweep(args: { rowKey: string; row?: SweptRow | undefined }): Empty;
  /** Removes rows of `FREED` whose blocks the SCM has accepted. */
  forgetBlocks(args: { rowKeys: readonly string[] }): Empty;
  /** Does nothing unless `keys` are one more than the stored ones, so that a repeat loses none. */
  setStoreKeys(args: { keys: readonly StoreKeyRow[] }): Empty;
  /** Replaces secrets that are stored in the clear. Each pair is a name and the sealed secret. */
  sealSecrets(args: { keys: Pairs; webhooks: Pairs; providers?: Pairs }): Empty;
  /** Removes the events that a webhook has taken. */
  forgetEvents(args: { name: string; id: number; sequences: readonly number[] }): Empty;
  /** Evaluates the rules again, so that a change since the sweep's read is respected. */
  applyLifecycle(
    args: BucketRef & {
      dayMs: number;
      abandonedMs?: number | undefined;
      versions: readonly DueVersion[];
      uploads: readonly UploadName[];
    },
  ): {
    versions: number;
    uploads: number;
    /** From level 5: the positions in `versions`, and then in `uploads`, of those that stay. */
    spared?: readonly number[];
  };
  /** Does what is due for these entries of a user's trash. `deleted` counts checkpoints. */
  emptyTrash(args: TrashArgs): { deleted: number };
}

const trusted = <Args>(args: unknown): Args => args as Args;

export const internalCommands: Commands<InternalCommands> = {
  ...internalSnapshotCommands,
  emptyTrash: trashCommand,
  settleFile,
  expireAllocations: {
    parse: trusted,
    apply: async (tx, { budget, beyondMs }, { timeMs, level }) => ({
      openKeys: await expireOverdue(tx, timeMs, budget, level >= 2 ? beyondMs : undefined),
    }),
  },
  collectGarbage: {
    parse: trusted,
    async apply(tx, { budget }, { timeMs }) {
      await collectGarbage(tx, timeMs, budget);
      return {};
    },
  },
  noteTime: {
    since: 2,
    parse: trusted,
    apply(tx, { timeMs }) {
      tx.put(TRUSTED_TIME, '', timeMs);
      return {};
    },
  },
  noteSweep: {
    since: SWEPT_LEVEL,
    parse: trusted,
    apply(tx, { rowKey, row }) {
      if (row === undefined) tx.delete(SWEPT, rowKey);
      else tx.put(SWEPT, rowKey, row);
      return {};
    },
  },
  forgetBlocks: {
    parse: trusted,
    async prefetch(reader, { rowKeys }) {
      const ids = (await loadMany(reader, FREED, rowKeys)).flatMap((row) => row ?? []);
      await loadPlaces(reader, ids.map(blockKeyOf));
    },
    async apply(tx, { rowKeys }) {
      for (const rowKey of rowKeys) {
        const ids = (await tx.load(FREED, rowKey)) ?? [];
        for (const id of ids) tx.delete(BLOCKS, pairKey(...id));
        await forgetPlaces(tx, ids.map(blockKeyOf));
        tx.delete(FREED, rowKey);
        addCount(tx, 'freedBlocks', -ids.length);
      }
      return {};
    },
  },
  setStoreKeys: {
    since: 2,
    parse: trusted,
    apply(tx, { keys }) {
      if (keys.length === storeKeysOf(tx).length + 1) tx.put(KEYRING, '', keys);
      return {};
    },
  },
  sealSecrets: {
    since: 2,
    parse: trusted,
    apply(tx, { keys, webhooks, providers = [] }) {
      for (const [name, sealedSecret] of providers) {
        const row = tx.get(PROVIDERS, name);
        if (!row?.provider.clientSecret) continue;
        const provider = { ...row.provider, clientSecret: undefined };
        tx.put(PROVIDERS, name, { ...row, provider, sealedSecret });
      }
      for (const [id, sealedSecret] of keys) {
        const row = tx.get(ACCESS_KEYS, id);
        if (row && !row.sealedSecret) tx.put(ACCESS_KEYS, id, { ...row, secret: '', sealedSecret });
      }
      for (const [name, sealedToken] of webhooks) {
        const row = tx.get(WEBHOOKS, name);
        if (row?.token) tx.put(WEBHOOKS, name, { ...row, token: undefined, sealedToken });
      }
      return {};
    },
  },
  forgetEvents: {
    since: 2,
    parse: trusted,
    async apply(tx, { name, id, sequences }) {
      if (tx.get(WEBHOOKS, name)?.id === id) await dequeue(tx, id, sequences, 'delivered');
      return {};
    },
  },
  applyLifecycle: {
    since: ({ abandonedMs }) => (abandonedMs === undefined ? 1 : ABANDONED_UPLOADS_LEVEL),
    parse: trusted,
    prefetch: (reader, args) => prefetchVersions(reader, args, args.versions),
    async apply(tx, args, { timeMs, level }) {
      const bucket = requireBucket(tx, args);
      const clock = { timeMs, dayMs: args.dayMs, abandonedMs: args.abandonedMs };
      const expired = { versions: 0, uploads: 0 };
      if (tx.get(FROZEN, '') === true) return expired;
      const spared: number[] = [];
      for (const [at, version] of args.versions.entries()) {
        if (await expireVersion(tx, bucket, version, clock)) expired.versions++;
        else spared.push(at);
      }
      for (const [at, name] of args.uploads.entries()) {
        const upload = await tx.load(UPLOADS, uploadKey(bucket, name));
        if (upload !== undefined && (await judgeUpload(tx, bucket, upload, clock)).isDue) {
          await abortUpload(tx, bucket, upload);
          expired.uploads++;
        } else spared.push(args.versions.length + at);
      }
      // The result is stored, so it must be that of earlier releases while they are members.
      return level >= 5 && spared.length > 0 ? { ...expired, spared } : expired;
    },
  },
};

export function isDue(expiration: Expiration | undefined, timeMs: number): boolean {
  return expiration !== undefined && expiration.dueMs <= timeMs;
}

/** For a newest delete marker, it assumes that no version is under it. */
export function expirationOfVersion(
  { lifecycle }: Bucket,
  { key, noncurrency }: DueVersion,
  row: KeyRow,
  dayMs: number,
): Expiration | undefined {
  const subject: LifecycleSubject = {
    key,
    size: row.size,
    modifiedMs: row.modifiedMs ?? row.ms,
    tags: row.attrs?.tags,
    isDeleteMarker: row.kind === 'marker',
  };
  if (noncurrency) return noncurrentExpirationOf(lifecycle, subject, noncurrency, dayMs);
  return (subject.isDeleteMarker ? markerExpirationOf : expirationOf)(lifecycle, subject, dayMs);
}

async function expireVersion(
  tx: Transaction,
  bucket: Bucket,
  version: DueVersion,
  { timeMs, dayMs }: { readonly timeMs: number; readonly dayMs: number },
): Promise<boolean> {
  const slot = await findSlot(tx, bucket, version.key);
  const row = slot && (await versionById(tx, slot, version.id));
  if (slot === undefined || row === undefined) return false;
  if (!isDue(expirationOfVersion(bucket, version, row, dayMs), timeMs)) return false;
  const isCurrent = slot.row?.id === row.id;
  if (version.noncurrency === undefined && row.kind !== 'marker') {
    const deleter = { by: {}, owner: bucket.owner, timeMs, safeTimeMs: timeMs };
    const family = 'LifecycleExpiration';
    if (isCurrent) await deleteKey(tx, bucket, { key: slot.key }, { ...deleter, family });
    return isCurrent;
  }
  if (isCurrent || protectionOf(row, timeMs) !== undefined) return false;
  if (row.kind === 'marker') {
    // Removing the newest marker would bring back the version under it.
    const history = slot.row === undefined ? await historyOf(tx, slot, 2) : [];
    const isNewest = history[0]?.id === row.id;
    if (version.noncurrency ? isNewest : !isNewest || history.length > 1) return false;
  }
  await removeVersion(tx, slot, row, timeMs);
  noteChange(tx, bucket, {
    name: 'LifecycleExpiration:Delete',
    key: slot.key,
    row,
    by: {},
    timeMs,
  });
  return true;
}
