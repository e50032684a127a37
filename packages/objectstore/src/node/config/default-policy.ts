/** The policy of a single node that is given disks, and neither `--dir` nor a policy. */
import { resolve } from 'kontiki/internal';
import { MAX_PARITY_PIECES, policyOf, type Redundancy } from '../../model/redundancy.js';
import { joinOverlapping } from '../../rpc/api/drives.js';

/** MinIO codes over at most this many drives. */
const MAX_WIDTH = 16;

/**
 * As much parity as MinIO gives so many drives: 1 for two or three, 2 for four or five, 3 for six
 * or seven, and 4 from eight on. Undefined for a single drive.
 */
export function policyForDrives(drives: number, parity?: number): Redundancy | undefined {
  const width = Math.min(drives, MAX_WIDTH);
  const m = parity ?? Math.min(MAX_PARITY_PIECES, width >> 1);
  return width < 2 ? undefined : policyOf(m === 0 ? undefined : { k: width - m, m });
}

/** Folders on one device count once, unless all of them are on one. */
export function countDrives(disks: readonly string[], deviceOf: (disk: string) => string): number {
  const paths = [...new Set(disks.map((disk) => resolve(disk)))];
  const devices = new Set(joinOverlapping(paths.map(deviceOf))).size;
  return devices > 1 ? devices : paths.length;
}
