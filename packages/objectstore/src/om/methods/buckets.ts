import * as v from 'valibot';
import { numberKey } from '../../db/keys.js';
import type { Reader, Transaction } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import type { BucketName, VolumeInfo } from '../../model/namespace.js';
import { dropSchedule, noteSchedule } from '../snapshots/schedule.js';
import { inherit } from '../state/acls.js';
import {
  addUsage,
  bucketInfo,
  changeBucket,
  countBuckets,
  endOfLinks,
  noteRevision,
  requireBucket,
  requireBucketOrLink,
  requireCaller,
  requireVolume,
  usageOf,
} from '../state/buckets.js';
import { addGarbage } from '../state/content.js';
import { addCount, admit, nextId } from '../state/counters.js';
import { hasChildren } from '../state/entries.js';
import { checkNotImporting } from '../state/imports.js';
import { checkName, MAX_PREFIX_ACLS } from '../state/limits.js';
import { brokenLink } from '../state/links.js';
import { withRuleLinks } from '../state/rule-links.js';
import { RESTORED } from '../state/snapshot-tables.js';
import { BUCKETS, childKey, HISTORY, PREFIX_ACLS, UPLOADS } from '../state/tables.js';
import { checkSettings, levelOfSettings, prepareSettings } from './bucket-settings.js';
import { fields, pageOf, type SomeCommands, type SomeQueries } from './method-types.js';
import {
  bucketRef,
  bucketSettings,
  caller,
  listOf,
  name,
  owner,
  pageArgs,
  pairs,
  text,
} from './schemas.js';

export const bucketCommands: SomeCommands<'createBucket' | 'deleteBucket' | 'updateBucket'> = {
  createBucket: {
    parse: fields({
      volume: name,
      bucket: name,
      owner,
      layout: v.picklist(['flat', 'directories']),
      location: v.optional(text(256)),
      metadata: v.optional(pairs),
      settings: v.optional(bucketSettings),
      ...caller,
    }),
    since: ({ settings }) => levelOfSettings(settings),
    prepare: ({ bucket, settings }) => prepareSettings(bucket, settings),
    async apply(tx, { bucket: name, metadata = [], settings, ...rest }, context) {
      const { timeMs, level, prepared } = context;
      const { accessKeyId: _id, accessKeySerial: _serial, ...named } = rest;
      // The older release does not know the caller, and stores it with the other arguments.
      const chosen = level >= 2 ? named : rest;
      if (level >= 2) requireCaller(tx, rest);
      const { id, volumeId } = await admitBucket(
        tx,
        { volume: chosen.volume, bucket: name },
        level,
      );
      const acl = inherit(chosen.owner, requireVolume(tx, chosen.volume).acl);
      const bucket = {
        ...chosen,
        name,
        id,
        volumeId,
        createdMs: timeMs,
        metadata,
        ...settings,
        ...acl,
      };
      checkSettings(tx, bucket, settings ?? {}, prepared);
      await noteSchedule(tx, rest, undefined, bucket);
      tx.put(BUCKETS, childKey(volumeId, name), bucket);
      return await bucketInfo(tx, bucket);
    },
  },
  deleteBucket: {
    parse: fields(bucketRef),
    async apply(tx, ref) {
      const bucket = requireBucketOrLink(tx, ref);
      if (bucket.source !== undefined) noteRevision(tx);
      if (bucket.snapshotCount) {
        const message = `the bucket ${bucket.name} has snapshots: delete them first`;
        throw new StoreError('BucketHasSnapshots', message);
      }
      const range = { prefix: numberKey(bucket.id) };
      if ((await hasChildren(tx, bucket.id)) || (await tx.scan(HISTORY, range).next())) {
        const contents = bucket.layout === 'flat' ? 'keys and versions' : 'files and directories';
        const message = `the bucket ${bucket.name} is not empty: delete its ${contents} first`;
        const lock = '. It has object lock, so a version stays until its retention and hold end';
        throw new StoreError('BucketNotEmpty', bucket.objectLock ? message + lock : message);
      }
      if (await tx.scan(UPLOADS, range).next()) addGarbage(tx, bucket.id, 'uploads');
      const prefixAcls = bucket.prefixAcls
        ? await tx.scan(PREFIX_ACLS, range).take(MAX_PREFIX_ACLS)
        : [];
      for (const [rowKey] of prefixAcls) tx.delete(PREFIX_ACLS, rowKey);
      await addUsage(tx, bucket, { bytes: -(await usageOf(tx, bucket.id)).bytes, keys: 0 });
      tx.delete(BUCKETS, childKey(bucket.volumeId, bucket.name));
      await dropSchedule(tx, bucket);
      if (bucket.lastSnapshotId !== undefined) tx.delete(RESTORED, numberKey(bucket.id));
      addCount(tx, 'buckets', -1);
      return {};
    },
  },
  updateBucket: {
    parse: fields({
      ...bucketRef,
      set: v.optional(bucketSettings),
      unset: v.optional(listOf(v.keyof(bucketSettings), 16)),
    }),
    since: ({ set, unset }) =>
      Math.max(unset?.includes('snapshotSchedule') ? 2 : 1, levelOfSettings(set)),
    prepare: ({ bucket, set }) => prepareSettings(bucket, set),
    async apply(tx, { set, unset = [], ...ref }, { prepared, level }) {
      const before = requireBucket(tx, ref);
      // The leader has read the policy with the name in the request.
      if (set?.policy !== undefined && before.name !== ref.bucket) {
        const what = `${ref.bucket} is a link, and a policy names the real bucket`;
        const message = `${what}: set it on /${before.volume}/${before.name}`;
        throw new StoreError('NotSupported', message);
      }
      const kept = { ...before };
      for (const setting of unset) delete kept[setting];
      if (set?.isPublic !== undefined) delete kept.grants;
      if (set?.isEncrypted !== undefined || !kept.isEncrypted) delete kept.encryptionRule;
      const bucket = { ...kept, ...set };
      if (before.objectLock !== undefined && bucket.objectLock === undefined) {
        throw new StoreError(
          'InvalidArgument',
          'object lock cannot be turned off: remove its default',
        );
      }
      if (before.versioning !== undefined && bucket.versioning === undefined) {
        throw new StoreError('InvalidArgument', 'versioning cannot be unset: suspend it instead');
      }
      checkSettings(tx, bucket, set ?? {}, prepared);
      await noteSchedule(tx, ref, before, bucket);
      changeBucket(tx, level >= 4 ? withRuleLinks(before, bucket, ref) : bucket, level);
      return {};
    },
  },
};

export const bucketQueries: SomeQueries<'getBucket' | 'listBuckets'> = {
  getBucket: {
    parse: fields(bucketRef),
    async run(reader, ref) {
      const row = requireBucketOrLink(reader, ref);
      const end = endOfLinks(reader, row);
      if (end.kind === 'loop' || end.kind === 'too-long') throw brokenLink(row, end);
      return await bucketInfo(reader, row);
    },
  },
  listBuckets: {
    parse: fields({ volume: name, owner: v.optional(owner), ...pageArgs }),
    run(reader, { volume, owner, prefix = '', after = '', limit }) {
      const { id } = requireVolume(reader, volume);
      const range = { prefix: childKey(id, prefix), from: `${childKey(id, after)}\0` };
      return pageOf(reader.scan(BUCKETS, range), limit, async (row) => {
        const bucket = await bucketInfo(reader, row);
        return (owner ?? bucket.owner) === bucket.owner ? bucket : undefined;
      });
    },
  },
};

/** Checks that a bucket or a link may get this name, counts it, and gives it an id. */
export async function admitBucket(
  tx: Transaction,
  { volume, bucket: name }: BucketName,
  level: number,
) {
  checkName('bucket', name);
  const parent = requireVolume(tx, volume);
  const existing = tx.get(BUCKETS, childKey(parent.id, name));
  if (existing !== undefined) {
    const what = existing.source ? 'link' : 'bucket';
    throw new StoreError('BucketExists', `the ${what} ${name} exists: choose another name`, {
      details: { owner: existing.owner, ...(existing.source && { isLink: true }) },
    });
  }
  checkNotImporting(tx, volume, name);
  if (level >= 2) await checkBucketQuota(tx, parent);
  admit(tx, 'buckets');
  return { id: nextId(tx), volumeId: parent.id };
}

async function checkBucketQuota(reader: Reader, { id, name, quota }: VolumeInfo): Promise<void> {
  const most = quota.keys;
  if (most === undefined || (await countBuckets(reader, id, most)) < most) return;
  const what = `this would exceed the quota of ${most} buckets of the volume ${name}`;
  throw new StoreError('QuotaExceeded', `${what}: delete a bucket, or use another volume`);
}
