/** The commands that hand out blocks. */
import * as v from 'valibot';
import type { Reader, Transaction } from '../../db/types.js';
import type { AllocatedBlock, Exclusions } from '../../model/blocks.js';
import type { WriteWish } from '../../rpc/api/coding-api.js';
import type { BlockLease, Conditions, OmCommands } from '../../rpc/api/om-api.js';
import { count, writeWish as wish } from '../../rpc/control/parse.js';
import type { ArgsOf } from '../../rpc/control/service.js';
import type { OmSettings } from '../settings.js';
import { closeOpenKey, createLease, createOpenKey, extendOpenKey } from '../state/allocations.js';
import { requireBucket } from '../state/buckets.js';
import { cannotDecrypt, checkDefaultEncryption } from '../state/ciphers.js';
import {
  checkedSlot,
  keyExists,
  makeSlot,
  namesDirectory,
  noParent,
  notAFile,
  parentIdOf,
} from '../state/entries.js';
import { checkConditions } from '../state/key-writes.js';
import { MAX_BLOCKS_PER_CALL } from '../state/limits.js';
import { requireUpload } from '../state/uploads.js';
import { fields, type PreparedCommand, type SomeCommands } from './method-types.js';
import {
  attributes,
  between,
  conditions,
  etag,
  exclusions,
  flag,
  keyRef,
  optionalName,
  owner,
} from './schemas.js';

/** Gives out block ids that nobody else has had. */
export interface BlockSupply {
  /** Spread over the writable containers. */
  blocks(count: number, exclude?: Exclusions, wish?: WriteWish): Promise<AllocatedBlock[]>;
  /** The first of `count` consecutive blocks in one container. */
  range(count: number, exclude?: Exclusions, wish?: WriteWish): Promise<AllocatedBlock>;
}

const blockCount = between(0, MAX_BLOCKS_PER_CALL);
const target = v.object({
  ...keyRef,
  uploadId: optionalName,
  file: v.optional(v.object({ overwrite: v.boolean(), parents: v.boolean() })),
});

export function allocationCommands(
  supply: BlockSupply,
  settings: OmSettings,
): SomeCommands<'openKey' | 'allocateBlocks' | 'abortKey' | 'leaseBlocks'> {
  const openKey: PreparedCommand<'openKey', { blocks: AllocatedBlock[]; validMs: number }> = {
    parse: fields({
      blockCount,
      exclude: exclusions,
      wish,
      target: v.optional(target),
      isLongLived: flag,
      intent: v.optional(v.object({ owner, etag: v.optional(etag), attributes, conditions })),
    }),
    prepare: async ({ blockCount, exclude, wish, isLongLived }) => ({
      blocks: await supply.blocks(blockCount, exclude, wish),
      validMs: isLongLived ? settings.longLivedOpenKeyMs : settings.openKeyMs,
    }),
    async apply(
      tx,
      { target, intent, isLongLived },
      { timeMs, level, prepared: { blocks, validMs } },
    ) {
      if (target !== undefined) await checkTarget(tx, target, intent?.conditions);
      const isPinned = level >= 2 && target && isLongLived;
      const parent = isPinned ? await makeParent(tx, target, intent?.owner, timeMs) : {};
      const openId = createOpenKey(tx, validMs, timeMs, { intent, ...parent });
      await extendOpenKey(tx, openId, blocks, timeMs);
      return { openId, blocks, validMs };
    },
  };
  const allocateBlocks: PreparedCommand<'allocateBlocks', AllocatedBlock[]> = {
    parse: fields({ openId: count, blockCount, exclude: exclusions, wish }),
    prepare: ({ blockCount, exclude, wish }) => supply.blocks(blockCount, exclude, wish),
    async apply(tx, { openId }, { timeMs, prepared: blocks }) {
      await extendOpenKey(tx, openId, blocks, timeMs);
      return { blocks };
    },
  };
  const abortKey: PreparedCommand<'abortKey', undefined> = {
    parse: fields({ openId: count }),
    async apply(tx, { openId }) {
      await closeOpenKey(tx, openId);
      return {};
    },
  };
  const leaseBlocks: PreparedCommand<'leaseBlocks', Omit<BlockLease, 'leaseId'>> = {
    parse: fields({ count: between(1, MAX_BLOCKS_PER_CALL), exclude: exclusions, wish }),
    async prepare({ count, exclude, wish }) {
      const { containerId, localId, pipeline } = await supply.range(count, exclude, wish);
      return { containerId, pipeline, firstLocalId: localId, count, validMs: settings.leaseMs };
    },
    apply: (tx, _args, { timeMs, prepared: lease }) => ({
      leaseId: createLease(tx, lease, timeMs + lease.validMs),
      ...lease,
    }),
  };
  return { openKey, allocateBlocks, abortKey, leaseBlocks };
}

type Target = NonNullable<ArgsOf<OmCommands, 'openKey'>['target']>;

/**
 * Creates the parents of a file when it is opened, and not when it is committed. Otherwise a slow
 * task of a failed job would bring back its deleted directory, or add its output to the next run's.
 */
async function makeParent(
  tx: Transaction,
  target: Target,
  owner: string | undefined,
  timeMs: number,
) {
  const bucket = requireBucket(tx, target);
  const { volume, name, id: bucketId } = bucket;
  const file = { volume, bucket: name, bucketId, key: target.key, openedMs: timeMs };
  if (target.uploadId !== undefined || namesDirectory(bucket, target.key)) return { file };
  const slot = await makeSlot(tx, bucket, target.key, { owner: owner ?? bucket.owner, timeMs });
  return { file, parentId: parentIdOf(slot) };
}

async function checkTarget(
  reader: Reader,
  target: Target,
  conditions: Conditions | undefined,
): Promise<void> {
  const { key, uploadId, file } = target;
  const bucket = requireBucket(reader, target);
  if (uploadId !== undefined) {
    if ((await requireUpload(reader, bucket, { key, uploadId })).cipher)
      throw cannotDecrypt('the upload');
    return;
  }
  // Its commit creates the directory.
  if (file === undefined && namesDirectory(bucket, key)) return;
  checkDefaultEncryption(bucket, false);
  const slot = await checkedSlot(reader, bucket, key);
  if (slot?.row?.kind === 'directory') throw notAFile(key);
  if (slot === undefined && file?.parents === false) throw noParent(key);
  if (slot?.row !== undefined && file?.overwrite === false) throw keyExists(key);
  checkConditions({ key, row: slot?.row }, conditions);
}
