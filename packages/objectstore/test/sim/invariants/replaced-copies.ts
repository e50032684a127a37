/** A copy of the metadata is erased only when its successor is whole and in use (O-85b). */
import { posix } from 'node:path';
import { SimInode } from 'kontiki/internal/simulator';
import { decodeStamp, isOfCopy, STAMP_FILE } from '#src/mirror/roster.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { durableStampOf } from '../world/places.js';
import type { Volume } from '../world/volume.js';

export function replacedCopies(run: Run): Observer {
  /** The `node.json` of each copy that was given up, until it has a successor. */
  const unreplaced = new Map<SimInode, Volume>();
  return {
    onRename(machine, given, file) {
      if (!given.endsWith(`/${STAMP_FILE}.new`)) return;
      const [volume, path] = machine.locate(posix.dirname(given));
      const [before, after] = [durableStampOf(volume, path), decodeStamp(given, file.content)];
      if (after === undefined) return;
      const isGivenUp = before && isOfCopy(before) && before.placeId !== after.placeId;
      const record = volume.tree.find(`${path}/node.json`);
      if (isGivenUp && record instanceof SimInode) unreplaced.set(record, volume);
      const hasAll = after.roster.members.length >= after.roster.wanted;
      for (const [one, own] of unreplaced) {
        const isReplaced = hasAll ? own.owner === volume.owner : own === volume && isOfCopy(after);
        if (isReplaced) unreplaced.delete(one);
      }
    },
    onRemoval({ machine, volume, path, file }) {
      if (!unreplaced.has(file) || machine.isDoomed) return;
      const what = `${machine.host} erases the copy with ${volume.name}${path}`;
      run.fail('metadata copies', `${what} before it has a successor`);
    },
  };
}
