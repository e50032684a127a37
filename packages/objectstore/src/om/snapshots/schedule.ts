/** Takes a bucket's scheduled snapshots, and deletes the oldest of those (spec: O-75 to O-75b). */
import { numberKey } from '../../db/keys.js';
import type { Transaction } from '../../db/types.js';
import type { SnapshotSchedule } from '../../model/snapshots.js';
import type { BucketRef, Caller } from '../../rpc/api/om-api.js';
import { requireBucket } from '../state/buckets.js';
import { SCHEDULES } from '../state/snapshot-tables.js';
import { type Bucket, FROZEN } from '../state/tables.js';
import {
  addSnapshotCount,
  allSnapshots,
  isUsedByRestore,
  removeSnapshot,
  requireAdministrator,
  takeSnapshot,
} from './catalog.js';

/** For a bucket that is created or whose settings change. */
export async function noteSchedule(
  tx: Transaction,
  by: Caller,
  before: Bucket | undefined,
  now: Bucket,
) {
  if (before?.snapshotSchedule === now.snapshotSchedule) return;
  requireAdministrator(tx, by, 'change a schedule of snapshots');
  if (now.snapshotSchedule === undefined) await dropSchedule(tx, now);
  else if (before?.snapshotSchedule === undefined) {
    tx.put(SCHEDULES, numberKey(now.id), { volume: now.volume, bucket: now.name });
    addSnapshotCount(tx, 'schedules', 1);
  }
}

export async function dropSchedule(tx: Transaction, bucket: Bucket): Promise<void> {
  if ((await tx.load(SCHEDULES, numberKey(bucket.id))) === undefined) return;
  tx.delete(SCHEDULES, numberKey(bucket.id));
  addSnapshotCount(tx, 'schedules', -1);
}

/** A clock that was far ahead must not stop the schedule until its date. */
export function isScheduleDue(
  schedule: SnapshotSchedule,
  lastMs: number | undefined,
  nowMs: number,
) {
  return lastMs === undefined || Math.abs(nowMs - lastMs) >= schedule.intervalMs;
}

/** It decides again, so that a repeated command takes no second snapshot. */
export async function runSchedule(tx: Transaction, ref: BucketRef, timeMs: number): Promise<void> {
  const bucket = requireBucket(tx, ref);
  const { snapshotSchedule: schedule } = bucket;
  const lastMs = (await tx.load(SCHEDULES, numberKey(bucket.id)))?.lastMs;
  if (schedule === undefined || !isScheduleDue(schedule, lastMs, timeMs)) return;
  if (tx.get(FROZEN, '') === undefined) {
    const own = (await allSnapshots(tx, bucket)).filter(({ origin }) => origin === 'schedule');
    for (const old of own.sort((a, b) => b.id - a.id).slice(schedule.keep - 1)) {
      if (!(await isUsedByRestore(tx, bucket, old))) await removeSnapshot(tx, bucket, old);
    }
  }
  await takeSnapshot(tx, bucket, { origin: 'schedule', timeMs });
  await noteScheduleRun(tx, bucket.id, timeMs);
}

export async function noteScheduleRun(
  tx: Transaction,
  bucketId: number,
  timeMs: number,
): Promise<void> {
  const row = await tx.load(SCHEDULES, numberKey(bucketId));
  if (row !== undefined) tx.put(SCHEDULES, numberKey(bucketId), { ...row, lastMs: timeMs });
}
