/**
 * The OM's methods for bucket snapshots. The commands need level 2, and all follow links. An
 * unknown name is `NoSuchSnapshot`. Where a method is for administrators, a call with the access
 * key of anyone else is `AccessDenied`; a call without an access key is trusted, as everywhere.
 *
 * The schedule is the bucket setting `snapshotSchedule`, which only administrators may change with
 * `updateBucket`. `deleteBucket` fails as `BucketHasSnapshots`, before it looks for keys.
 */
import type { RestoreInfo, SnapshotChange, SnapshotInfo } from '../../model/snapshots.js';
import type { Empty } from '../control/service.js';
import type { BucketRef, Page } from './om-api.js';

export interface SnapshotRef extends BucketRef {
  readonly name: string;
}

export interface SnapshotCommands {
  /**
   * Takes constant time. The default name is made from the time, as in `s20300101-120000.000`.
   * Fails with `SnapshotExists`, `InvalidName` or `LimitExceeded`, and with `KeyExists` if the
   * bucket has keys of its own under `.snapshot/`.
   */
  createSnapshot(args: BucketRef & { name?: string }): SnapshotInfo;
  /** For administrators. Fails with `SnapshotExists`, or with `RestoreInProgress`. */
  renameSnapshot(args: SnapshotRef & { to: string }): SnapshotInfo;
  /**
   * For administrators. The snapshot is gone at once, and what only it held is freed in the
   * background. `RestoreInProgress` if a running restore needs it.
   */
  deleteSnapshot(args: SnapshotRef): Empty;
  /**
   * For administrators. Takes a snapshot, and starts to put back the keys that begin with `prefix`
   * as they were. The leader does that in the background: ask `getRestore` until it has a
   * `finishedMs`. In a bucket with versions it only adds versions and delete markers. A bucket has
   * one restore at a time: `RestoreInProgress`. `diffSnapshots` without `to` is its preview.
   */
  restoreSnapshot(args: SnapshotRef & { prefix?: string }): RestoreInfo;
}

export interface SnapshotQueries {
  getSnapshot(args: SnapshotRef): SnapshotInfo;
  /** By name. `limit` is at most 1,024, so one page can hold all. */
  listSnapshots(
    args: BucketRef & { prefix?: string; after?: string; limit: number },
  ): Page<SnapshotInfo>;
  /**
   * What changed from the snapshot `from` to the later one `to`, or to the present. The other
   * order is `InvalidArgument`. The entries are in no particular order. A page may be short or
   * empty: continue with `token: next` until `next` is absent. `limit` is 1 to 1,024. With
   * `prefix`, only the entries with a name that begins with it, or of a directory above it.
   */
  diffSnapshots(
    args: BucketRef & { from: string; to?: string; prefix?: string; token?: string; limit: number },
  ): { items: readonly SnapshotChange[]; next?: string };
  /** The bucket's running or latest restore, if it had one. */
  getRestore(args: BucketRef): { restore?: RestoreInfo };
}
