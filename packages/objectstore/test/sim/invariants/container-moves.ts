/** A container moves between the disks of a node in an order that survives any failure (O-42). */
import { posix } from 'node:path';
import { CONTAINERS } from '#src/datanode/storage/rows.js';
import { numberKey, numberOfKey } from '#src/db/keys.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';
import { changesOf, durableRow, findDisk } from './index-rows.js';

/** Far above the time from the last look at a disk's state to the removal that relies on it. */
const NOTICED_WITHIN_MS = 100;

/** Whether a path on a disk is gone, and a power failure would bring it back. */
function mayReturn(machine: Machine, diskId: string, path: string): boolean {
  const [volume, root] = findDisk(machine, diskId) ?? [];
  if (volume === undefined || volume.isHarmed || volume.tree.find(root + path)) return false;
  return volume.tree.findDurable(root + path) !== undefined;
}

export function containerMoves(run: Run): Observer {
  /** When each process gave up each of its disks, by id. */
  const givenUp = new WeakMap<object, Map<string | undefined, number>>();
  /** By process: the disk on which it has renamed `incoming`, until it fsyncs that folder. */
  const unsynced = new WeakMap<object, string>();
  const fail = ({ host }: Machine, what: string): void =>
    run.fail('order of writes', `${host} ${what}`);
  const rowOf = (machine: Machine, id: string) =>
    durableRow(machine, ['datanode', CONTAINERS], numberKey(Number(id)));
  return {
    onRenamed(machine, from, to) {
      if (!from.endsWith('/incoming')) return;
      unsynced.set(machine.process ?? run, posix.dirname(from));
      const row = rowOf(machine, posix.basename(to));
      if (row?.replacedDiskId === machine.diskIdAt(posix.dirname(from))) return;
      if (row?.state === 'closed') fail(machine, `makes ${to} before its index durably expects it`);
    },
    onDirectorySync({ process }, path) {
      if (unsynced.get(process ?? run) === path) unsynced.delete(process ?? run);
    },
    onBatch(machine, database, batch) {
      for (const [key, row] of database === 'datanode' ? changesOf(batch, CONTAINERS) : []) {
        const id = numberOfKey(key);
        const { replacedDiskId: other, diskId } = rowOf(machine, `${id}`) ?? {};
        if (row?.state !== 'closed' || other === undefined) continue;
        const disk = unsynced.get(machine.process ?? run);
        if (row.diskId === other && disk !== undefined && machine.diskIdAt(disk) === other) {
          fail(machine, `relies on the move of container ${id} before the fsync of ${disk}`);
        }
        const isForgotten = row.diskId === diskId && row.replacedDiskId === undefined;
        if (isForgotten && mayReturn(machine, other, `/containers/${id}`)) {
          fail(machine, `forgets the former folder of container ${id} before it is durably gone`);
        }
      }
    },
    onLog(machine, _level, _message, _error, event) {
      if (event?.code === 'disk-back') givenUp.delete(machine.process ?? run);
      if (event?.code !== 'disk-failed' || machine.process === undefined) return;
      const disks = givenUp.get(machine.process) ?? new Map();
      givenUp.set(machine.process, disks.set(machine.diskIdAt(event.path), run.nowMs));
    },
    onRemoval({ machine, volume, path }) {
      const [, id] = /\/containers\/(\d+)\//.exec(path) ?? [];
      const row = id === undefined ? undefined : rowOf(machine, id);
      const failedAtMs = givenUp.get(machine.process ?? run)?.get(row?.diskId) ?? run.nowMs;
      const isCompacted = row?.state === 'closed' && findDisk(machine, row.diskId)?.[0] === volume;
      // A removal that a drive received before it hung takes effect when the hang ends.
      const lateMs = run.nowMs - Math.max(failedAtMs, volume.hungUntilMs);
      if (isCompacted && path.endsWith('.pack') && lateMs > NOTICED_WITHIN_MS) {
        fail(machine, `removes ${path} from a disk that it has given up`);
      }
      if (row?.state !== 'closed' || row.replacedDiskId === undefined) return;
      if (findDisk(machine, row.replacedDiskId)?.[0] !== volume) return;
      if (run.nowMs - failedAtMs > NOTICED_WITHIN_MS)
        fail(machine, `moves ${path} to a failed disk`);
    },
  };
}
