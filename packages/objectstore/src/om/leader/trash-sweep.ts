/** Finds what is due in the trash of each bucket of directories, and logs it. */
import { numberKey, textOfKey } from '../../db/keys.js';
import type { Table } from '../../db/types.js';
import { isStoreError } from '../../model/errors.js';
import { isTrashHeld, TRASH, type TrashTimes, trashStepOf } from '../methods/trash.js';
import type { OmSettings } from '../settings.js';
import { BUCKETS, type Bucket, childKey, ID_LENGTH, KEYS } from '../state/tables.js';
import { auditExpiry, type Maintenance } from './maintenance.js';

/** Undefined while the trash is not to be emptied. */
export function trashTimesOf(settings: OmSettings): TrashTimes | undefined {
  const { trashIntervalMs: intervalMs = 0, trashCheckpointMs = 0 } = settings;
  if (intervalMs === 0) return undefined;
  return { intervalMs, checkpointMs: Math.min(trashCheckpointMs || intervalMs, intervalMs) };
}

/** The pause between two sweeps. */
export function trashPauseMs(settings: OmSettings, { checkpointMs }: TrashTimes): number {
  const { maintenanceIntervalMs, lifecycleIntervalMs } = settings;
  return Math.max(maintenanceIntervalMs, Math.min(checkpointMs / 10, lifecycleIntervalMs));
}

export async function sweepTrash(work: Maintenance): Promise<void> {
  const times = trashTimesOf(work.settings);
  if (times === undefined) return;
  for await (const page of pagesOf(work, BUCKETS, '')) {
    for (const [, bucket] of page) {
      try {
        if (bucket.layout === 'directories') await sweepBucket(work, bucket, times);
      } catch (error) {
        // The bucket was deleted during its sweep, or must wait for its webhook, as `status` says.
        if (!isStoreError(error, 'NoSuchBucket', 'NoSuchVolume', 'LimitExceeded')) throw error;
      }
    }
  }
}

async function sweepBucket(work: Maintenance, bucket: Bucket, times: TrashTimes): Promise<void> {
  const trash = await work.read((reader) => reader.load(KEYS, childKey(bucket.id, TRASH)));
  if (trash?.kind !== 'directory') return;
  const ref = { volume: bucket.volume, bucket: bucket.name, bucketId: bucket.id };
  for await (const homes of directoriesIn(work, trash.id)) {
    for (const { name: user, row: home } of homes) {
      for await (const entries of directoriesIn(work, home.id)) {
        const steps = new Map(
          entries.map(({ name, row }) => [name, trashStepOf(name, row, times, work.now())]),
        );
        const names = [...steps.keys()].filter((name) => steps.get(name) !== 'keep');
        if (names.length === 0) continue;
        const { deleted } = await work.om.call('emptyTrash', { ...ref, ...times, user, names });
        work.counters.trashCheckpoints.increment(deleted);
        const objects = names
          .filter((name) => deleted > 0 && steps.get(name) === 'delete')
          .map((name) => ({ objectName: `${TRASH}/${user}/${name}` }));
        auditExpiry(work, ref, { name: 'EmptyTrash', objects, tags: { recursive: 'true' } });
      }
    }
  }
}

async function* directoriesIn(work: Maintenance, parentId: number) {
  for await (const page of pagesOf(work, KEYS, numberKey(parentId))) {
    yield page
      .filter(([rowKey, { kind }]) => kind === 'directory' && !rowKey.endsWith('/'))
      .map(([rowKey, row]) => ({ name: textOfKey(rowKey.slice(ID_LENGTH)), row }));
  }
}

/** It ends early when the trash is held. */
async function* pagesOf<Row>(work: Maintenance, table: Table<Row>, prefix: string) {
  const limit = work.settings.maintenanceStepRows;
  const isHeld = () =>
    work.read((reader) => isTrashHeld(reader, { isInDoubt: work.doubt() !== undefined }));
  for (let from = ''; !work.signal.aborted && !isHeld(); ) {
    const page = await work.read((reader) => reader.scan(table, { prefix, from }).take(limit));
    yield page;
    if (page.length < limit) return;
    from = `${page.at(-1)?.[0]}\0`;
  }
}
