/** Finds volumes and buckets, and keeps their usage. */
import { numberKey, textKey } from '../../db/keys.js';
import { levelOf } from '../../db/levels.js';
import type { Reader, Transaction } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { type BucketInfo, type Quota, S3_VOLUME, type VolumeInfo } from '../../model/namespace.js';
import type { BucketRef, Caller } from '../../rpc/api/om-api.js';
import { MAX_COUNTS, quoted } from './limits.js';
import { brokenLink, followLinks, type LinkEnd } from './links.js';
import {
  ACCESS_KEYS,
  BUCKETS,
  type Bucket,
  childKey,
  REVISION,
  STORE_USAGE,
  USAGE,
  type Usage,
  VOLUMES,
} from './tables.js';

export const S3_VOLUME_INFO: VolumeInfo = {
  name: S3_VOLUME,
  id: 1,
  owner: 'admin',
  createdMs: 0,
  metadata: [],
  quota: {},
};
/** The id under which the usage of the whole store is kept. */
export const STORE_ID = 0;
const UNUSED: Usage = { bytes: 0, keys: 0 };

export function findVolume(reader: Reader, name: string): VolumeInfo | undefined {
  return reader.get(VOLUMES, textKey(name)) ?? (name === S3_VOLUME ? S3_VOLUME_INFO : undefined);
}

export function requireVolume(reader: Reader, name: string): VolumeInfo {
  const volume = findVolume(reader, name);
  if (volume !== undefined) return volume;
  throw new StoreError(
    'NoSuchVolume',
    `there is no volume ${quoted(name)}: check the name, or create it`,
  );
}

/** A bucket or a link. */
export function findBucket(reader: Reader, volume: string, name: string): Bucket | undefined {
  const volumeId = findVolume(reader, volume)?.id;
  return volumeId === undefined ? undefined : reader.get(BUCKETS, childKey(volumeId, name));
}

export const revisionOf = (reader: Reader): number => reader.get(REVISION, '') ?? 0;

/** Stores the changed settings of a bucket. */
export function changeBucket(tx: Transaction, bucket: Bucket, level: number): void {
  tx.put(BUCKETS, childKey(bucket.volumeId, bucket.name), bucket);
  if (level >= 2) noteRevision(tx);
}

export function noteRevision(tx: Transaction): void {
  tx.put(REVISION, '', revisionOf(tx) + 1);
}

/** Refuses a call that was authorized by settings that may have changed since (spec: O-36). */
export function requireRevision(reader: Reader, revision: number | undefined): void {
  if (revision === undefined || revision === revisionOf(reader)) return;
  throw new StoreError('PreconditionFailed', 'a bucket has changed meanwhile: try again');
}

export function endOfLinks(reader: Reader, row: Bucket): LinkEnd {
  return followLinks(row, ({ volume, bucket }) => findBucket(reader, volume, bucket));
}

/** The real bucket, if the name is a link. */
export function requireBucket(reader: Reader, ref: BucketRef): Bucket {
  const row = requireBucketOrLink(reader, ref);
  if (row.source === undefined) return row;
  const end = endOfLinks(reader, row);
  if (end.kind === 'bucket') return end.real;
  throw brokenLink(row, end);
}

/** The row with that name. A `bucketId` must be that of the bucket to which it leads. */
export function requireBucketOrLink(reader: Reader, ref: BucketRef): Bucket {
  requireCaller(reader, ref);
  const row = reader.get(BUCKETS, childKey(requireVolume(reader, ref.volume).id, ref.bucket));
  const end = row?.source && endOfLinks(reader, row);
  const id = end?.kind === 'bucket' ? end.real.id : row?.id;
  if (row !== undefined && (ref.bucketId ?? id) === id) return row;
  const what = `the volume ${ref.volume} has no bucket ${quoted(ref.bucket)}`;
  throw new StoreError('NoSuchBucket', `${what}: check the name, or create it`);
}

/** Refuses a call whose access key was revoked, also if another key has its id by now. */
export function requireCaller(reader: Reader, { accessKeyId: id, accessKeySerial }: Caller): void {
  if (id === undefined) return;
  const key = reader.get(ACCESS_KEYS, textKey(id));
  const serial = key?.serial ?? 0;
  if (key !== undefined && (accessKeySerial ?? serial) === serial) return;
  // A result is stored, so at level 1 it must be that of the older release.
  throw noSuchAccessKey(id, levelOf(reader) >= 2 ? { details: { isCaller: true } } : {});
}

export function noSuchAccessKey(id: string, options: { details?: { isCaller: true } } = {}) {
  const message = `the access key ${quoted(id)} does not exist or was revoked: check its id`;
  return new StoreError('NoSuchAccessKey', message, options);
}

/** The number of buckets in a volume, counted up to `most`. */
export async function countBuckets(
  reader: Reader,
  volumeId: number,
  most: number = MAX_COUNTS.buckets,
) {
  const cursor = reader.scan(BUCKETS, { prefix: numberKey(volumeId) });
  let count = 0;
  while (count < most && (await cursor.next()) !== undefined) count++;
  return count;
}

/** A link shows the real bucket under its own name. Without its usage, it looks empty. */
export async function bucketInfo(
  reader: Reader,
  row: Bucket,
  withUsage = true,
): Promise<BucketInfo> {
  const { source, volume, name, createdMs } = row;
  const end = source && endOfLinks(reader, row);
  const shown = end?.kind === 'bucket' ? end.real : row;
  const info = ownInfo(shown, withUsage ? await usageOf(reader, shown.id) : UNUSED);
  if (source === undefined) return info;
  if (end?.kind !== 'bucket') return { ...info, link: { source } };
  const { real, s3Name } = end;
  const link = {
    source,
    real: { volume: real.volume, bucket: real.name },
    ...(s3Name && { s3Name }),
  };
  return { ...info, volume, name, createdMs, link };
}

/** A bucket that was created at level 1 has the `Caller` in its row. */
function ownInfo(row: Bucket & Caller, { bytes, keys }: Usage): BucketInfo {
  const {
    volumeId,
    accessKeyId,
    accessKeySerial,
    source,
    acl,
    prefixAcls,
    hasDirectoryDefaults,
    lastSnapshotId,
    hasImportedIds,
    ruleLinks,
    ...bucket
  } = row;
  return Object.assign(bucket, { usedBytes: bytes, keyCount: keys });
}

export function storeUsageOf(reader: Pick<Reader, 'get'>): Usage {
  return reader.get(STORE_USAGE, '') ?? UNUSED;
}

export async function usageOf(reader: Reader, id: number): Promise<Usage> {
  return (await reader.load(USAGE, numberKey(id))) ?? UNUSED;
}

/** Adds to the usage of the store, of a bucket and its volume, and of some of its directories. */
export async function addUsage(
  tx: Transaction,
  bucket: Bucket,
  delta: Usage,
  directoryIds: readonly number[] = [],
): Promise<void> {
  for (const id of [STORE_ID, bucket.volumeId, bucket.id, ...directoryIds]) {
    const key = numberKey(id);
    const before = (await tx.load(USAGE, key)) ?? UNUSED;
    const usage = { bytes: before.bytes + delta.bytes, keys: before.keys + delta.keys };
    if (usage.bytes === 0 && usage.keys === 0) tx.delete(USAGE, key);
    else tx.put(USAGE, key, usage);
  }
}

/** Refuses `change` if it raises the usage of the bucket, to above its quota or its volume's. */
export async function withinQuota<Result>(
  tx: Transaction,
  bucket: Bucket,
  change: () => Promise<Result>,
): Promise<Result> {
  const volume = requireVolume(tx, bucket.volume);
  if (!hasLimit(bucket.quota) && !hasLimit(volume.quota)) return await change();
  const before = await usageOf(tx, bucket.id);
  const result = await change();
  const after = await usageOf(tx, bucket.id);
  for (const unit of ['bytes', 'keys'] as const) {
    if (after[unit] <= before[unit]) continue;
    await checkQuota(tx, 'bucket', bucket, unit);
    // From level 2, the `keys` of a volume's quota limit its buckets.
    if (unit === 'bytes' || levelOf(tx) < 2) await checkQuota(tx, 'volume', volume, unit);
  }
  return result;
}

const hasLimit = (quota: Quota | undefined): boolean => (quota?.bytes ?? quota?.keys) !== undefined;

async function checkQuota(
  reader: Reader,
  kind: string,
  { id, name, quota }: { id: number; name: string; quota?: Quota },
  unit: keyof Usage,
): Promise<void> {
  const limit = quota?.[unit];
  if (limit === undefined || (await usageOf(reader, id))[unit] <= limit) return;
  const what = `this would exceed the quota of ${limit} ${unit} of the ${kind} ${name}`;
  throw new StoreError('QuotaExceeded', `${what}: delete keys, or raise the quota`);
}
