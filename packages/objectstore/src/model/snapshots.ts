/**
 * A snapshot is a named, read-only state of the current keys and the directories of one bucket. It
 * holds no noncurrent versions, delete markers, unfinished uploads or settings.
 *
 * While a bucket has snapshots (`BucketInfo.snapshotCount`), `.snapshot/` is reserved in it:
 * - The ordinary lookups and listings serve `.snapshot/NAME/key`. Their replies keep the prefix.
 * - A listing of `.snapshot/` with the delimiter `/` gives the snapshots as common prefixes. No
 *   listing of a shorter prefix shows them.
 * - Writes and deletions there fail as `ReadOnlySnapshot`.
 * - `decideAccess` judges a read by the original key or prefix.
 *
 * In a flat bucket without snapshots such names are ordinary keys, and while it has any of those,
 * it cannot get a snapshot.
 */

export const SNAPSHOT_DIRECTORY = '.snapshot';
export const SNAPSHOT_ROOT = `${SNAPSHOT_DIRECTORY}/`;

export const MAX_SNAPSHOTS_PER_BUCKET = 1000;
export const MAX_SNAPSHOTS = 100_000;
/** The most that a schedule keeps, which leaves capacity for other snapshots. */
export const MAX_SCHEDULED_SNAPSHOTS = 900;
export const MIN_SNAPSHOT_INTERVAL_MS = 60_000;

/** A snapshot, which keeps the keys of a bucket as they were at one time. */
export interface SnapshotInfo {
  /** It follows the rules of bucket names. */
  readonly name: string;
  /** Unique in the store. It grows with each snapshot, and a rename keeps it. */
  readonly id: number;
  /** Of the real bucket, also if a link was named. */
  readonly volume: string;
  /** The name of the real bucket, also if a link was named. */
  readonly bucket: string;
  /** When it was taken, in milliseconds since the epoch. */
  readonly createdMs: number;
  /** Who took it. A schedule deletes only its own, and a renamed one becomes `manual`. */
  readonly origin: 'manual' | 'schedule' | 'restore';
  /** The bucket's usage at that time, which also counts noncurrent versions. */
  readonly keyCount: number;
  /** The bucket's `usedBytes` at that time, not the space that the snapshot adds. */
  readonly usedBytes: number;
}

/** A bucket's setting. One snapshot is taken at once, and then one after each interval. */
export interface SnapshotSchedule {
  /** At least a minute. */
  readonly intervalMs: number;
  /** How many of the schedule's snapshots stay, 1 to 900. The oldest go first. */
  readonly keep: number;
}

/**
 * One difference between two states of a bucket. Keys lack the snapshot's prefix, and directories
 * have no slash at the end. A directory that was renamed or deleted is one entry, whatever it held.
 */
export interface SnapshotChange {
  /** What has happened to the key between the older state and the newer one. */
  readonly type: 'create' | 'modify' | 'delete' | 'rename';
  /** The name in the older state for `delete` and `rename`; otherwise that in the newer one. */
  readonly key: string;
  /** The new name, for `rename`. */
  readonly to?: string;
  /** Present if `key` names a directory. */
  readonly isDirectory?: true;
  /** In the newer state, unless it was deleted. */
  readonly size: number;
}

/** The progress of a bucket's latest restore. */
export interface RestoreInfo {
  /** Identifies this restore. It is the id of `undoSnapshot`. */
  readonly id: number;
  /** The name of the snapshot whose state is put back. */
  readonly snapshot: string;
  /** Empty for the whole bucket. */
  readonly prefix: string;
  /** The snapshot that was taken first. Restoring it undoes this restore. */
  readonly undoSnapshot: string;
  /** When the restore began, in milliseconds since the epoch. */
  readonly startedMs: number;
  /** Absent while it runs. */
  readonly finishedMs?: number;
  /** Keys that were put back. */
  readonly restored: number;
  /** Keys that the snapshot lacks, and that were deleted or got a delete marker. */
  readonly deleted: number;
  /** Names left alone: open, changed since the restore began, or blocked by such a key. */
  readonly skipped: number;
}

/** What stands before the keys of a snapshot. */
export function snapshotPrefix(name: string): string {
  return `${SNAPSHOT_ROOT}${name}/`;
}

/** Splits `.snapshot/NAME/key`. The key is empty for `.snapshot/NAME/` and `.snapshot/NAME`. */
export function parseSnapshotPath(path: string): { name: string; key: string } | undefined {
  if (!path.startsWith(SNAPSHOT_ROOT)) return undefined;
  const end = path.indexOf('/', SNAPSHOT_ROOT.length);
  if (end < 0) return { name: path.slice(SNAPSHOT_ROOT.length), key: '' };
  return { name: path.slice(SNAPSHOT_ROOT.length, end), key: path.slice(end + 1) };
}

/** Whether this bucket takes a key or a prefix for a path into its snapshots. */
export function isSnapshotPath(bucket: { readonly snapshotCount?: number }, path: string): boolean {
  return Boolean(bucket.snapshotCount) && path.startsWith(SNAPSHOT_ROOT);
}
