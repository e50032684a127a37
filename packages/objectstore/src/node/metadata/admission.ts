/** Decides whether a running node may take a folder for its metadata (spec: O-80d). */
import { readDiskIdentity } from '../../datanode/index.js';
import type { Mirror } from '../../mirror/mirror.js';
import type { Admission, Place } from '../../mirror/place.js';
import { isBlank } from '../../mirror/roster.js';

export interface Owner {
  /** The id of the node, and the one that it had before a restore. */
  nodeIds(): readonly string[];
  ownsDisk(id: string): boolean;
}

/**
 * The `disk.json` of a disk says whose it is, whatever metadata lies on it. `--dir` has no such
 * file, so its metadata decides. The datanode may not have noticed yet that a drive has changed.
 */
export function admissionTo(place: Place, mirror: Mirror, owner: Owner): Admission {
  return {
    async checkDisk({ fs, path }) {
      const disk = await readDiskIdentity(fs, path);
      if (disk === undefined) throw new Error('its disk is missing');
      if (!owner.ownsDisk(disk.id)) throw ofAnotherNode(disk.nodeId);
    },
    async checkFolder(folder, stamp) {
      if (!place.isDirectory) return;
      const own = [mirror.copies.stamp?.nodeId, ...owner.nodeIds()];
      const recorded = (await mirror.identify(folder))?.id;
      const ids = [
        recorded ?? [],
        stamp === undefined || isBlank(stamp) ? [] : stamp.nodeId,
      ].flat();
      if (ids[0] !== undefined && !ids.some((id) => own.includes(id))) throw ofAnotherNode(ids[0]);
    },
  };
}

function ofAnotherNode(id: string): Error {
  const next = 'If its drive was mounted after this node started, restart the node';
  return new Error(`it belongs to the node ${id}. ${next}`);
}
