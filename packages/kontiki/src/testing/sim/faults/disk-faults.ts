import type { SeededRandom } from '../../../common/seeded-random.js';
import type { DiskFaults, DiskUse } from '../disk/sim-disk.js';
import type { SimMember } from '../sim-member.js';
import type { Fault } from './fault.js';

/** The files that have checksums: segments and snapshots. */
const CHECKED = /\/log_\w+(-\d+)?$|\/snapshot\.\d+_\d+$/;

/** The only operations that the kernel can fail for lack of space or of descriptors. */
const CAN_LACK_SPACE = new Set(['write', 'allocate', 'sync', 'create', 'mkdir', 'rename']);
const CAN_LACK_DESCRIPTORS = new Set(['open', 'create', 'list', 'syncDirectory']);

/** Draws an error code that the kernel could return for this operation. */
function drawCode(random: SeededRandom, { operation }: DiskUse): string {
  const codes = ['EIO'];
  if (CAN_LACK_SPACE.has(operation)) codes.push('ENOSPC');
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
      'The kernel drops the pages that it could not write, and reports that once. The server ' +
      'trusts no later fsync: its division closes until it is restarted.',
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
    expected: 'Nothing that the server could not fsync is acknowledged; the others continue.',
    begin: ({ target }) =>
      failing(target, ({ operation }) => (operation === 'sync' ? 'EIO' : undefined)),
  },
  failsOnce: {
    expected:
      'A single operation of any kind fails. It is retried, or the request that needed it is ' +
      'refused, or the division closes with an error that names it. The next start finds all ' +
      'acknowledged data.',
    begin: ({ target, random }) => {
      let left = random.below(60);
      return failing(target, (use) => (left-- === 0 ? drawCode(random, use) : undefined));
    },
  },
  flakyDisk: {
    expected:
      'Random operations of any kind fail, each handled like a single failure. A failed start ' +
      'keeps what the next one needs, and nothing is reformatted. The server returns once the ' +
      'disk is healthy.',
    begin: ({ target, random }) => failing(target, flaky(random, random.pick([2, 10, 40]) ?? 2)),
  },
  lostDisk: {
    expected:
      'A server and its disk are lost permanently, but never a majority. A server with a new id ' +
      'replaces it; no data is lost.',
    begin: ({ cluster, target }) => {
      if (!cluster.canLose(target)) return false;
      cluster.lose(target);
      return undefined;
    },
  },
  rot: {
    expected:
      'A stored bit flips, but never on a majority. The reader detects it and serves no wrong ' +
      'data. A leader retakes a snapshot that it cannot send; a server with a corrupt log is ' +
      'replaced.',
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
    expected: 'A server with a full disk stops taking part until it is restarted with free space.',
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
