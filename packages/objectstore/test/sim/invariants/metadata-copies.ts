/**
 * No copy of a node's metadata passes for current without all that was acknowledged (O-81 to O-85).
 */
import { posix } from 'node:path';
import { decodeStamp, isOfCopy, STAMP_FILE } from '#src/mirror/roster.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';
import { currentPlaces, durableStampOf, stampedPlaces } from '../world/places.js';
import { hasRequest, WRITES } from './log-order.js';

const NAME = 'metadata copies';

/** Whichever current copy is the last one left, its own roster names no copy that lacks a write. */
function lacking(machine: Machine, service: string, requestId: string): string | undefined {
  const places = stampedPlaces(machine);
  const current = currentPlaces(machine);
  for (const { volume, stamp } of places) {
    if (!current.some((one) => one.volume === volume) || !isOfCopy(stamp)) continue;
    const named = places.filter((one) => stamp.roster.members.includes(one.stamp.placeId));
    const found = named.find(
      (one) => !one.volume.hasLostMetadata && !hasRequest(one, service, requestId),
    );
    if (found !== undefined) return `${found.volume.name}${found.path}`;
  }
  return undefined;
}

export function metadataCopies(run: Run): Observer {
  return {
    onCall(_from, { service, method, requestId }, reply) {
      const [machine, another] = run.machines.filter(({ isClone }) => !isClone);
      if (!WRITES.has(method) || machine === undefined || another !== undefined) return;
      const startedMs = run.nowMs;
      const check = (): void => {
        if (machine.isDoomed || run.tolerance.mayBeUndone({ startedMs, endedMs: run.nowMs }))
          return;
        if (machine.copies.length > 1) run.reach('write checked in each copy');
        const place = lacking(machine, service, requestId);
        if (place === undefined) return;
        run.fail(NAME, `${method} is answered, and the current copy in ${place} lacks it`);
      };
      // The caller gets the failure.
      reply.then(check, () => undefined);
    },
    onRename(machine, given, file) {
      if (!given.endsWith(`/${STAMP_FILE}.new`)) return;
      const [volume, path] = machine.locate(posix.dirname(given));
      const before = durableStampOf(volume, path);
      const after = decodeStamp(given, file.content);
      if (after === undefined) return;
      // A restore takes an outdated copy as its failure has left it.
      const isPutBack = (): boolean =>
        machine.runsCommand &&
        [...volume.tree.folder(path).entries.keys()].some((name) => name.endsWith('.open'));
      const isJoining = isOfCopy(after) && before && !isOfCopy(before) && !isPutBack();
      const files = isJoining ? [...volume.tree.files(volume.tree.folder(path), path)] : [];
      // The links of a checkpoint are on their way into a backup, and no start reads them.
      const isOwn = (name: string) =>
        !name.includes('/checkpoint/') &&
        /^\/(node\.json|om\/|scm\/|datanode\/)/.test(name.slice(path.length));
      const [unsynced] = files.find(([name]) => isOwn(name) && !volume.isDurable(name)) ?? [];
      if (unsynced !== undefined) {
        run.fail(
          NAME,
          `${volume.name}${path} becomes a current copy before ${unsynced} is durable`,
        );
      }
      // A copy that the node's history does not know may have the only record of some writes.
      const isClaimed =
        before !== undefined && isOfCopy(before) && before.placeId !== after.placeId;
      const isUnknown = isClaimed && !after.history.includes(before.roster.generation);
      if (isUnknown && !machine.runsCommand && volume.tree.findDurable(`${path}/node.json`)) {
        run.fail(NAME, `${volume.name}${path} has another history, and is not set aside`);
      }
    },
    onLog(machine, _level, message, _error, event) {
      if (event?.code !== 'metadata-copies-differ') return;
      const isDamaged = machine.isDoomed || machine.volumes.some((one) => one.hasLostMetadata);
      if (!isDamaged) run.fail(NAME, `no fault has changed a copy, and ${message}`);
    },
    onRemoval({ machine, volume, path, replacement }) {
      if (!path.endsWith('/node.json') || replacement !== undefined) return;
      // `replaced-copies.ts` judges these.
      if (path.includes('/copy.outdated-')) return;
      const stamp = durableStampOf(volume, path.slice(0, -'/node.json'.length));
      if (stamp === undefined || isOfCopy(stamp)) {
        run.fail(NAME, `${machine.host} removes ${volume.name}${path}, which passes for a copy`);
      }
    },
  };
}
