import * as v from 'valibot';
import { callback, checkOptions, filledText, signal, text } from '../../common/options.js';
import { backoffMs, sleep } from '../../common/time.js';
import { StoreError } from '../../model/errors.js';
import type {
  RestoreInfo,
  SnapshotChange,
  SnapshotInfo,
  SnapshotSchedule,
} from '../../model/snapshots.js';
import type { ClusterClient } from '../cluster-client.js';
import { ABORTABLE, type Abortable } from '../object-options.js';
import { allPages, PAGE_SIZE } from '../pages.js';
import { parseBucket } from '../paths.js';
import { requireCurrentOm } from './protection.js';
import { changesByPath } from './snapshot-changes.js';

/** The options for taking a snapshot of a bucket. */
export interface CreateSnapshotOptions extends Abortable {
  /** It follows the rules of bucket names. Default: one that is made from the time. */
  readonly name?: string | undefined;
}

/** What a snapshot is compared with, and for which keys. */
export interface DiffSnapshotOptions extends Abortable {
  /** A later snapshot. Default: the present state of the bucket. */
  readonly to?: string | undefined;
  /** Only the keys that begin with this. */
  readonly prefix?: string | undefined;
}

/** The options for putting a bucket's keys back as a snapshot has them. */
export interface RestoreSnapshotOptions extends Abortable {
  /** Only keys that begin with it are restored. Default: the whole bucket. */
  readonly prefix?: string | undefined;
  /** Called when the restore has begun, and from time to time until it has finished. */
  readonly onProgress?: ((progress: RestoreInfo) => void) | undefined;
}

/**
 * Named, read-only states of buckets. The keys of a snapshot are read and listed like any others,
 * as `.snapshot/NAME/key`.
 */
export class BucketSnapshots {
  readonly #cluster: Pick<ClusterClient, 'om' | 'runtime'>;

  /** @internal */
  constructor(cluster: Pick<ClusterClient, 'om' | 'runtime'>) {
    this.#cluster = cluster;
  }

  /** Copies nothing, and takes the same time for a bucket of any size. */
  async create(bucket: string, options: CreateSnapshotOptions = {}): Promise<SnapshotInfo> {
    checkOptions('snapshots.create', options, { name: filledText, signal });
    const args = { ...parseBucket(bucket), ...(options.name && { name: options.name }) };
    await requireCurrentOm(this.#cluster.om, 'a snapshot');
    return await this.#cluster.om.call('createSnapshot', args, { signal: options.signal });
  }

  /** Describes one snapshot, and rejects if there is none of that name. */
  async get(bucket: string, name: string, options: Abortable = {}): Promise<SnapshotInfo> {
    checkOptions('snapshots.get', options, ABORTABLE);
    return await this.#cluster.om.call('getSnapshot', { ...parseBucket(bucket), name }, options);
  }

  /** The oldest comes first. */
  async list(bucket: string, options: Abortable = {}): Promise<SnapshotInfo[]> {
    checkOptions('snapshots.list', options, ABORTABLE);
    const all = await allPages((last: SnapshotInfo | undefined) => {
      const args = { ...parseBucket(bucket), limit: PAGE_SIZE, ...(last && { after: last.name }) };
      return this.#cluster.om.call('listSnapshots', args, options);
    });
    return all.sort((a, b) => a.id - b.id);
  }

  /** A schedule does not delete a snapshot that was renamed. */
  async rename(
    bucket: string,
    name: string,
    to: string,
    options: Abortable = {},
  ): Promise<SnapshotInfo> {
    checkOptions('snapshots.rename', options, ABORTABLE);
    return await this.#cluster.om.call(
      'renameSnapshot',
      { ...parseBucket(bucket), name, to },
      options,
    );
  }

  /** What only this snapshot held is lost, and its space is freed in the background. */
  async delete(bucket: string, name: string, options: Abortable = {}): Promise<void> {
    checkOptions('snapshots.delete', options, ABORTABLE);
    await this.#cluster.om.call('deleteSnapshot', { ...parseBucket(bucket), name }, options);
  }

  /** Yields what has changed since the snapshot `from`, in no particular order. */
  async *diff(
    bucket: string,
    from: string,
    options: DiffSnapshotOptions = {},
  ): AsyncGenerator<SnapshotChange> {
    checkOptions('snapshots.diff', options, { to: filledText, prefix: text, signal });
    const { to, prefix } = options;
    const args = { ...parseBucket(bucket), from, ...(to && { to }), ...(prefix && { prefix }) };
    yield* changesByPath({ om: this.#cluster.om, range: args, signal: options.signal });
  }

  /**
   * Puts the keys back as they were in the snapshot, and deletes those that it lacks. No bytes are
   * copied. The present state is first kept as the snapshot `undoSnapshot` of the result. Resolves
   * when the restore has finished; the signal ends only the wait, and the store goes on.
   */
  async restore(
    bucket: string,
    name: string,
    options: RestoreSnapshotOptions = {},
  ): Promise<RestoreInfo> {
    // An empty prefix, as from an unset variable, must not stand for the whole bucket.
    const prefixRule = v.optional(v.pipe(v.string(), v.minLength(1, 'not be empty')));
    checkOptions('snapshots.restore', options, {
      prefix: prefixRule,
      onProgress: callback,
      signal,
    });
    const { om, runtime } = this.#cluster;
    const { prefix, onProgress } = options;
    const abortable = { signal: options.signal };
    const args = { ...parseBucket(bucket), name, ...(prefix && { prefix }) };
    let progress = await om.call('restoreSnapshot', args, abortable);
    for (let attempt = 0; progress.finishedMs === undefined; attempt++) {
      onProgress?.(progress);
      await sleep(runtime, backoffMs(attempt), options.signal);
      const latest = await this.latestRestore(bucket, abortable);
      if (latest?.id !== progress.id) {
        const what = 'this restore has finished, and another has begun since';
        throw new StoreError('RestoreInProgress', `${what}: compare the bucket with the snapshot`);
      }
      progress = latest;
    }
    return progress;
  }

  /** The bucket's running or latest restore; undefined if it has had none. */
  async latestRestore(bucket: string, options: Abortable = {}): Promise<RestoreInfo | undefined> {
    checkOptions('snapshots.latestRestore', options, ABORTABLE);
    return (await this.#cluster.om.call('getRestore', parseBucket(bucket), options)).restore;
  }

  /** `null` ends the schedule, and deletes no snapshot. `getBucket` shows the present one. */
  async schedule(
    bucket: string,
    schedule: SnapshotSchedule | null,
    options: Abortable = {},
  ): Promise<void> {
    checkOptions('snapshots.schedule', options, ABORTABLE);
    if (schedule !== null)
      checkOptions('snapshots.schedule', schedule, { intervalMs: v.number(), keep: v.number() });
    await requireCurrentOm(this.#cluster.om, 'a snapshot schedule');
    await this.#cluster.om.call(
      'updateBucket',
      { ...parseBucket(bucket), ...scheduleChange(schedule) },
      options,
    );
  }
}

export function scheduleChange(snapshotSchedule: SnapshotSchedule | null) {
  return snapshotSchedule === null
    ? ({ set: {}, unset: ['snapshotSchedule'] } as const)
    : { set: { snapshotSchedule } };
}
