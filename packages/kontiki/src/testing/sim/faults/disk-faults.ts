import type { SeededRandom } from '../../../common/seeded-random.js';
import type { DiskFaults, DiskUse } from '../disk/sim-disk.js';
import type { SimMember } from '../sim-member.js';
import type { Fault } from './fault.js';

/** The files that have checksums: segments and snapshots. */
const CHECKED = /\/log_\w+(-\d+)?$|\/snapshot\.\d+_\d+$/;

/** The only operations that the kernel can fail for lack of space or of descriptors. */
const CAN_LACK_ROOM = new Set(['write', 'allocate', 'sync', 'create', 'mkdir', 'rename']);
const CAN_LACK_DESCRIPTORS = new Set(['open', 'create', 'list', 'syncDirectory']);

/** Draws an error code that the kernel could return for this operation. */
function drawCode(random: SeededRandom, { operation }: DiskUse): string {
  const codes = ['EIO'];
  if (CAN_LACK_ROOM.has(operation)) codes.push('ENOSPC');
  if (CAN_LACK_DESCRIPTORS.has(operation)) codes.push('EMFILE');
  return random.pick(codes) ?? 'EIO';
}

/** Fails `percent` percent of all operations. */
export function flaky(random: SeededRandom, percent: number): DiskFaults {
  return (use) => (random.chance(percent) ? drawCode(random, use) : undefined);
}

/** Injects faults into a disk until the returned function is called. */
function failing({ disk }: SimMember, faults: DiskFaults): () => void {
  disk.faults.add(faults);
  return () => {
    disk.faults.delete(faults);
  };
}

export const DISK_FAULTS = {
  syncFailsOnce: {
    expected:
      'The system forgets what it could not write, and says so once. The server believes no ' +
      'later success: its part in the group ends until it is started again.',
    begin: ({ target }) => {
      let isOver = false;
      return failing(target, ({ operation, path }) => {
        if (isOver || operation !== 'sync') return undefined;
        isOver = path !== '';
        return 'EIO';
      });
    },
  },
  syncFails: {
    expected: 'Nothing that the server could not sync is acknowledged; the others go on.',
    begin: ({ target }) =>
      failing(target, ({ operation }) => (operation === 'sync' ? 'EIO' : undefined)),
  },
  failsOnce: {
    expected:
      'One use fails, whatever it is, and all others do not. It is tried again, or the request ' +
      'that needed it is refused, or this part in the group ends with an error that names it; ' +
      'the next start finds all that was acknowledged.',
    begin: ({ target, random }) => {
      let left = random.below(60);
      return failing(target, (use) => (left-- === 0 ? drawCode(random, use) : undefined));
    },
  },
  flakyDisk: {
    expected:
      'One use in some fails, whatever it is. As with one; a start that fails leaves what the ' +
      'next one needs, and nothing is made anew. The server is back once the disk is well.',
    begin: ({ target, random }) => failing(target, flaky(random, random.pick([2, 10, 40]) ?? 2)),
  },
  lostDisk: {
    expected:
      'A server and its disk are gone for good, never those of a majority. Another one, with ' +
      'another name, takes its place; nothing is lost.',
    begin: ({ cluster, target }) => {
      if (!cluster.canLose(target)) return false;
      cluster.lose(target);
      return undefined;
    },
  },
  rot: {
    expected:
      'A bit flips in what was written, never at a majority. Whoever reads it notices; ' +
      'nobody is given anything wrong. A leader makes a snapshot anew that it cannot send; a ' +
      'server without a whole log is replaced.',
    begin: ({ cluster, target, random }) => {
      const old = [...target.disk.tree.files()].filter(([path]) => CHECKED.test(path));
      const [, file] = random.pick(old) ?? [];
      if (file === undefined || !cluster.canLose(target)) return false;
      target.isRotten = true;
      file.rot(random.below(file.content.length), random.below(8));
      return undefined;
    },
  },
  diskFull: {
    expected: 'A server without room stops to take part; it goes on when it is started with room.',
    begin: ({ target }) =>
      failing(target, ({ sizeBytes }) => (sizeBytes > 0 ? 'ENOSPC' : undefined)),
  },
  slowDisk: {
    expected: 'A server with a slow disk lags behind; as a leader it slows writes, and loses none.',
    begin: ({ target: { disk }, random }) => {
      const slow = { us: 1_000 * (1 + random.below(300)) };
      disk.slowUs.add(slow);
      return () => {
        disk.slowUs.delete(slow);
      };
    },
  },
} satisfies Record<string, Fault>;
