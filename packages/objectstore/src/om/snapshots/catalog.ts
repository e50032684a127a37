/** Which snapshots a bucket has. Each change here is a few small writes. */
import { numberKey } from '../../db/keys.js';
import type { Reader, Transaction } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import {
  MAX_SNAPSHOTS,
  MAX_SNAPSHOTS_PER_BUCKET,
  SNAPSHOT_DIRECTORY,
  SNAPSHOT_ROOT,
  type SnapshotInfo,
} from '../../model/snapshots.js';
import type { Caller } from '../../rpc/api/om-api.js';
import { noteRevision, requireCaller, usageOf } from '../state/buckets.js';
import { addGarbage } from '../state/content.js';
import { countersOf, nextId } from '../state/counters.js';
import { effectiveKey, requireKey } from '../state/identities.js';
import { checkName, quoted } from '../state/limits.js';
import {
  RESTORES,
  SNAPSHOT_COUNTS,
  SNAPSHOT_IDS,
  SNAPSHOTS,
  type SnapshotCounts,
  snapshotCountsOf,
  snapshotIdsOf,
} from '../state/snapshot-tables.js';
import { BUCKETS, type Bucket, childKey, HISTORY, KEYS } from '../state/tables.js';

export async function findSnapshot(reader: Reader, bucket: Bucket, name: string) {
  return await reader.load(SNAPSHOTS, childKey(bucket.id, name));
}

export async function requireSnapshot(
  reader: Reader,
  bucket: Bucket,
  name: string,
): Promise<SnapshotInfo> {
  const snapshot = await findSnapshot(reader, bucket, name);
  if (snapshot !== undefined) return snapshot;
  const message = `the bucket ${bucket.name} has no snapshot ${quoted(name)}: list its snapshots`;
  throw new StoreError('NoSuchSnapshot', message);
}

/** By name. */
export async function allSnapshots(reader: Reader, bucket: Bucket): Promise<SnapshotInfo[]> {
  const cursor = reader.scan(SNAPSHOTS, { prefix: numberKey(bucket.id) });
  return (await cursor.take(MAX_SNAPSHOTS_PER_BUCKET)).map(([, snapshot]) => snapshot);
}

export function requireAdministrator(reader: Reader, caller: Caller, what: string): void {
  requireCaller(reader, caller);
  const { accessKeyId: id } = caller;
  if (id === undefined) return;
  const { isAdmin, limitPolicy } = effectiveKey(reader, requireKey(reader, id));
  if (isAdmin && limitPolicy === undefined) return;
  throw new StoreError('AccessDenied', `only administrators may ${what}: use their access key`);
}

/** Returns the new value. */
export function addSnapshotCount(tx: Transaction, name: keyof SnapshotCounts, delta: number) {
  const counts = snapshotCountsOf(tx);
  tx.put(SNAPSHOT_COUNTS, '', { ...counts, [name]: counts[name] + delta });
  return counts[name] + delta;
}

const NAME_STARTS = { manual: 's', schedule: 'auto-', restore: 'before-restore-' } as const;

export async function takeSnapshot(
  tx: Transaction,
  bucket: Bucket,
  wish: { name?: string | undefined; origin: SnapshotInfo['origin']; timeMs: number },
): Promise<SnapshotInfo> {
  const { origin, timeMs } = wish;
  const name = wish.name ?? (await freeName(tx, bucket, NAME_STARTS[origin], timeMs));
  await checkNewName(tx, bucket, name);
  const ids = await snapshotIdsOf(tx, bucket.id);
  if (ids.length === 0) await checkRootIsFree(tx, bucket);
  const isFull = ids.length >= MAX_SNAPSHOTS_PER_BUCKET;
  if (isFull || addSnapshotCount(tx, 'snapshots', 1) > MAX_SNAPSHOTS) {
    const what = isFull
      ? `the bucket ${bucket.name} has its limit of ${MAX_SNAPSHOTS_PER_BUCKET}`
      : `the store has its limit of ${MAX_SNAPSHOTS}`;
    throw new StoreError('LimitExceeded', `${what} snapshots: delete some`);
  }
  const { keys: keyCount, bytes: usedBytes } = await usageOf(tx, bucket.id);
  const snapshot = {
    name,
    id: nextId(tx),
    volume: bucket.volume,
    bucket: bucket.name,
    createdMs: timeMs,
    origin,
    keyCount,
    usedBytes,
  };
  tx.put(SNAPSHOTS, childKey(bucket.id, name), snapshot);
  storeIds(tx, bucket, [...ids, snapshot.id]);
  return snapshot;
}

export async function renameSnapshot(
  tx: Transaction,
  bucket: Bucket,
  old: SnapshotInfo,
  name: string,
) {
  await checkUnused(tx, bucket, old);
  await checkNewName(tx, bucket, name);
  const snapshot: SnapshotInfo = { ...old, name, origin: 'manual' };
  tx.delete(SNAPSHOTS, childKey(bucket.id, old.name));
  tx.put(SNAPSHOTS, childKey(bucket.id, name), snapshot);
  return snapshot;
}

export async function removeSnapshot(
  tx: Transaction,
  bucket: Bucket,
  snapshot: SnapshotInfo,
): Promise<void> {
  await checkUnused(tx, bucket, snapshot);
  const kept = (await snapshotIdsOf(tx, bucket.id)).filter((id) => id !== snapshot.id);
  const end = kept.find((id) => id > snapshot.id) ?? countersOf(tx).lastId + 1;
  tx.delete(SNAPSHOTS, childKey(bucket.id, snapshot.name));
  storeIds(tx, bucket, kept);
  addSnapshotCount(tx, 'snapshots', -1);
  addGarbage(tx, snapshot.id, 'snapshot', { bucketId: bucket.id, epoch: end });
}

export async function isUsedByRestore(
  reader: Reader,
  bucket: Bucket,
  { id }: SnapshotInfo,
): Promise<boolean> {
  const restore = await reader.load(RESTORES, numberKey(bucket.id));
  return id === restore?.snapshotId || id === restore?.info.id;
}

async function checkUnused(reader: Reader, bucket: Bucket, snapshot: SnapshotInfo): Promise<void> {
  if (!(await isUsedByRestore(reader, bucket, snapshot))) return;
  const message = `a running restore needs the snapshot ${snapshot.name}: wait until it ends`;
  throw new StoreError('RestoreInProgress', message);
}

function storeIds(tx: Transaction, bucket: Bucket, ids: readonly number[]): void {
  if (ids.length === 0) tx.delete(SNAPSHOT_IDS, numberKey(bucket.id));
  else tx.put(SNAPSHOT_IDS, numberKey(bucket.id), ids);
  const { snapshotCount: _, ...rest } = bucket;
  tx.put(BUCKETS, childKey(bucket.volumeId, bucket.name), {
    ...rest,
    ...(ids.length > 0 && { snapshotCount: ids.length }),
    lastSnapshotId: ids.at(-1) ?? 0,
  });
  // The first snapshot and the last change what `.snapshot/` means.
  if (ids.length <= 1) noteRevision(tx);
}

async function checkNewName(reader: Reader, bucket: Bucket, name: string): Promise<void> {
  checkName('snapshot', name);
  if ((await findSnapshot(reader, bucket, name)) === undefined) return;
  throw new StoreError('SnapshotExists', `the snapshot ${name} exists: choose another name`);
}

/** The time is in UTC, as `yyyyMMdd-HHmmss.SSS`. */
async function freeName(
  reader: Reader,
  bucket: Bucket,
  start: string,
  timeMs: number,
): Promise<string> {
  const time = new Date(timeMs).toISOString().replace(/[-:Z+]/g, '');
  for (let attempt = 0; ; attempt++) {
    const name = `${start}${time.replace('T', '-')}${attempt === 0 ? '' : `-${attempt}`}`;
    if ((await findSnapshot(reader, bucket, name)) === undefined) return name;
  }
}

/** The first snapshot would hide the bucket's own keys under `.snapshot/`. */
async function checkRootIsFree(reader: Reader, bucket: Bucket): Promise<void> {
  const range = { prefix: childKey(bucket.id, SNAPSHOT_ROOT) };
  const isTaken =
    bucket.layout === 'flat'
      ? ((await reader.scan(KEYS, range).next()) ?? (await reader.scan(HISTORY, range).next()))
      : await reader.load(KEYS, childKey(bucket.id, SNAPSHOT_DIRECTORY));
  if (isTaken === undefined) return;
  throw new StoreError(
    'KeyExists',
    `the bucket ${bucket.name} has keys or versions under ${SNAPSHOT_ROOT}, where its snapshots ` +
      'would appear: move or delete them first',
  );
}
