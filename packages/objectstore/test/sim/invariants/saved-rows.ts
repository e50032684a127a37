/**
 * No change of the OM's rows changes what a snapshot sees (O-70). A snapshot that is deleted before
 * anybody reads it would hide such a change from the clients.
 */
import type { Batch } from '#src/db/engine/types.js';
import { numberKey, numberOfKey } from '#src/db/keys.js';
import { EPOCHS, SAVED, SNAPSHOT_IDS, savedKey } from '#src/om/state/snapshot-tables.js';
import { ID_LENGTH, KEYS, type KeyRow } from '#src/om/state/tables.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';
import { changesOf, durableRow } from './index-rows.js';

interface View {
  readonly machine: Machine;
  readonly bucketId: number;
  readonly snapshotId: number;
}

/** The row of `KEYS` as a snapshot sees it: before a batch, or with that batch after it. */
function seenRow(
  { machine, bucketId, snapshotId }: View,
  key: string,
  batch?: Batch,
): KeyRow | undefined {
  const epoch = durableRow(machine, ['om', EPOCHS], key, batch)?.find((one) => one >= snapshotId);
  if (epoch === undefined) return durableRow(machine, ['om', KEYS], key, batch);
  return durableRow(machine, ['om', SAVED], savedKey(bucketId, epoch, key), batch)?.row;
}

export function savedRows(run: Run): Observer {
  /** By the id of a directory: the keys that its row has had. */
  const directories = new Map<number, Set<string>>();
  /** The contents of a deleted directory stay for a while, and later snapshots do not see them. */
  const isReachable = (view: View, key: string): boolean => {
    const parentId = numberOfKey(key);
    if (parentId === view.bucketId) return true;
    const places = [...(directories.get(parentId) ?? [])];
    return places.some((one) => seenRow(view, one)?.id === parentId && isReachable(view, one));
  };
  /** The buckets that have had a snapshot. */
  const bucketIds = new Set<number>();
  const check = (view: View, keys: ReadonlySet<string>, batch: Batch): void => {
    for (const key of keys) {
      if (!isReachable(view, key)) continue;
      const before = seenRow(view, key);
      const after = seenRow(view, key, batch);
      run.reach('change beside a snapshot checked');
      if (before?.id === after?.id && before?.size === after?.size) continue;
      const what = `${JSON.stringify(key.slice(ID_LENGTH))} in the snapshot ${view.snapshotId}`;
      const how = `from the version ${before?.id} to ${after?.id}`;
      run.fail('saved rows', `the OM on ${view.machine.host} changes ${what} ${how}`);
    }
  };
  return {
    onBatch(machine, database, batch) {
      if (database !== 'om') return;
      const changes = changesOf(batch, KEYS);
      for (const [key, row] of changes) {
        if (row?.kind !== 'directory') continue;
        directories.set(row.id, (directories.get(row.id) ?? new Set()).add(key));
      }
      for (const [key] of changesOf(batch, SNAPSHOT_IDS)) bucketIds.add(numberOfKey(key));
      if (bucketIds.size === 0) return;
      const saved = changesOf(batch, SAVED).map(([key]) => key.slice(2 * ID_LENGTH));
      const keys = new Set([...changes.map(([key]) => key), ...saved]);
      for (const bucketId of bucketIds) {
        const idsAfter = (own?: Batch) =>
          durableRow(machine, ['om', SNAPSHOT_IDS], numberKey(bucketId), own) ?? [];
        const staying = idsAfter().filter((id) => idsAfter(batch).includes(id));
        for (const snapshotId of staying) check({ machine, bucketId, snapshotId }, keys, batch);
      }
    },
  };
}
