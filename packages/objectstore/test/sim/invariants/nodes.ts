/** A node fails only for a reason, never by a bug of its own, and no two nodes pass for one. */

import { isProgrammingError } from 'kontiki/internal/simulator';
import { CONTAINERS } from '#src/datanode/storage/rows.js';
import { numberOfKey } from '#src/db/keys.js';
import { isStoreError, messageOf } from '#src/model/errors.js';
import { awaitsDrives } from '../lost-drives.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import type { Volume } from '../world/volume.js';
import { changesOf, durableRow } from './index-rows.js';

/** Follows the promotions of listeners, which decide what the cluster can spare. */
export function listeners(run: Run): Observer {
  return {
    onLog(machine, _level, _message, _error, event) {
      if (event?.code === 'role-changed' && (event.nodeRole === 'om' || event.nodeRole === 'scm')) {
        if (event.role === 'LISTENER') machine.listensIn.add(event.nodeRole);
        if (event.role === 'CANDIDATE') machine.listensIn.delete(event.nodeRole);
        if (event.role === 'LEADER' && event.nodeRole === 'om') machine.isLeftOut = false;
      } else if (event?.code === 'voters-changed') {
        for (const one of run.machines) {
          const isVoter = event.voters.includes(one.address);
          if (isVoter && run.nodes.includes(one)) one.listensIn.delete(event.service);
          if (event.service === 'om') one.isLeftOut = !isVoter;
        }
      }
    },
  };
}

/** A copy that has begun during read errors ends within this time after them. */
const COPY_MS = 5000;

/** `dropped` has the volumes that their nodes have given up, and not taken back since. */
function hasUnreadableSource(
  { ledger, volumes, nowMs }: Run,
  dropped: ReadonlyMap<Volume, unknown>,
  id: number,
): boolean {
  const ownerOf = (one: number): number => ledger.shards.get(one)?.ownerId ?? one;
  const names = volumes.flatMap((volume) => [
    ...(volume.hasDied || dropped.has(volume) ? volume.containerNames : []),
    ...[...volume.readErrorsUntilMs].flatMap(([name, ms]) => (nowMs < ms + COPY_MS ? [name] : [])),
  ]);
  return names.some((name) => ownerOf(Number(name)) === ownerOf(id));
}

/** No node calls a container corrupt unless a fault has touched that container or its sources. */
export function corruptionReports(run: Run): Observer {
  /** The startup of its node in which each volume was given up. */
  const dropped = new Map<Volume, number>();
  /** The node of a pulled drive misses the files on it until it has noticed that. */
  const wasPulled = (id: number): boolean =>
    run.volumes.some(
      ({ pulledAtMs, blockFiles }) =>
        pulledAtMs >= 0 && blockFiles.some(([path]) => path.includes(`/containers/${id}/`)),
    );
  return {
    onLog(machine, _level, _message, _error, event) {
      if (event?.code === 'disk-failed') dropped.set(machine.locate(event.path)[0], machine.starts);
    },
    onReady({ volumes, starts }) {
      for (const volume of volumes) if (dropped.get(volume) !== starts) dropped.delete(volume);
    },
    onBatch(machine, database, batch) {
      const isUntouched = machine.starts === 1 && !machine.volumes.some((one) => one.isHarmed);
      for (const [key, row] of isUntouched && database === 'datanode'
        ? changesOf(batch, CONTAINERS)
        : []) {
        const id = numberOfKey(key);
        // A copy is as corrupt as its sources.
        if (!row?.isCorrupt || run.tolerance.isInDoubt(id) || run.tolerance.wasHarmed(id)) continue;
        // The mark was judged when it was set.
        if (durableRow(machine, ['datanode', CONTAINERS], key)?.isCorrupt) continue;
        if (wasPulled(id) || hasUnreadableSource(run, dropped, id)) continue;
        run.fail(
          'safe removals',
          `no fault has touched ${machine.host}, and it calls container ${id} corrupt`,
        );
      }
    },
  };
}

export function nodes(run: Run): Observer {
  const checkError = (who: string, error: unknown): void => {
    if (isProgrammingError(error)) run.fail('assertions', `${who}: ${error.stack}`);
  };
  return {
    onLog(machine, _level, message, error, event) {
      // Metadata without a checksum can make an assertion fail, which is what it is there for.
      if (!machine.isDoomed) checkError(`${machine.host}: ${message}`, error);
      // An error of the block index reaches the writers of all disks, and stops the node.
      const disk = event?.code === 'disk-failed' && event.isIoError ? event.path : undefined;
      const hasFailed = machine.home.hasFailed || machine.locate(machine.metadata)[0].hasFailed;
      if (disk !== undefined && !machine.locate(disk)[0].isHarmed && !hasFailed) {
        run.fail('availability', `${machine.host} blames a disk that works: ${message}`);
      }
    },
    onClientError: (error) => checkError('a client', error),
    onFailure(machine, error) {
      const { isMishandled, isDoomed, isClone, volumes } = machine;
      if (isDoomed || isClone) return;
      checkError(machine.host, error);
      if (isMishandled || volumes.some(({ hasFailed }) => hasFailed)) return;
      // The recovery fails if that wait does not end.
      const hasLostDrive = machine.hasLackedDisk || volumes.some(({ isHarmed }) => isHarmed);
      if (awaitsDrives(error) && hasLostDrive) return;
      // A node that replaces a member is refused while another is down (O-23), and starts again.
      if (isStoreError(error) && error.details['lacksMajority']) return;
      run.tolerance.failUnlessExceeded(
        'availability',
        `${machine.host} has failed without a cause: ${messageOf(error)}`,
      );
    },
    onRenamed(machine, from) {
      // A repair may remove the former member's folder before the node is ready.
      if (from === `${machine.metadata}/om`) machine.wasRemoved = false;
    },
    onReady(machine) {
      // O-20: the group has gone on without it, so its votes and its log count for nothing.
      const isVoter = machine.wasRemoved && machine.isMember && run.nodes.length === 3;
      if (isVoter && !machine.has(`${machine.metadata}/om.former-1`)) {
        run.fail('one history', `${machine.host} was removed, and continues its old log`);
      }
      machine.wasRemoved = false;
      const twin = run.machines.find((one) => one !== machine && one.node?.id === machine.node?.id);
      if (twin === undefined) return;
      run.fail('one history', `${machine.host} and ${twin.host} are both ready as the same node`);
    },
  };
}
