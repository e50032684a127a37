import type { DiskFaults } from '../disk/sim-disk.js';
import { SECTOR_BYTES, SimInode } from '../disk/sim-inode.js';
import type { Fault } from './fault.js';

const OPEN_SEGMENT = /\/log_inprogress_\d+$/;

/**
 * Whether a power failure now may leave a part of a record. The first write to a file may end at
 * any byte. Later writes begin inside the file, where sectors are written atomically, so their
 * unsynced bytes must span a sector boundary.
 */
function canTear({ content, durable }: SimInode): boolean {
  if (durable.length === 0) return content.length > 0;
  let last = content.length - 1;
  while (last > 0 && content[last] === 0) last--;
  const boundary = last - (last % SECTOR_BYTES);
  return Buffer.compare(content.subarray(0, boundary), durable.subarray(0, boundary)) !== 0;
}

/** Faults that wait for a moment which is too short to be hit at a random time. */
export const TIMED_FAULTS = {
  powerLossInWrite: {
    expected:
      'The power fails between a write to the log and its fsync, which may tear a record. The ' +
      'server truncates that record and starts; all acknowledged data survives.',
    begin: ({ cluster, target }) => {
      const { disk } = target;
      let hasLostPower = false;
      const losePowerIfTearable = (path: string): void => {
        const file = disk.tree.find(path);
        if (!disk.faults.has(watch) || !target.isUp) return;
        if (!(file instanceof SimInode) || !canTear(file)) return;
        disk.faults.delete(watch);
        hasLostPower = true;
        target.losePower();
      };
      // Fails no operation. It is called just before a write takes effect, so the file is examined
      // in an event of its own, which comes before the fsync that follows the write.
      const watch: DiskFaults = ({ operation, path }) => {
        if (operation === 'write' && OPEN_SEGMENT.test(path)) {
          cluster.world.loop.after(0, 'turn', undefined, () => losePowerIfTearable(path));
        }
        return undefined;
      };
      disk.faults.add(watch);
      return () => {
        disk.faults.delete(watch);
        if (hasLostPower) target.start();
      };
    },
  },
} satisfies Record<string, Fault>;
