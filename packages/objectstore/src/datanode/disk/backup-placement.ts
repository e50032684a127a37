/** Decides which copy of the metadata a backup reads, and which disks it is written to. */
import { domainsAmong } from '../../rpc/api/drives.js';
import type { CheckpointSource } from '../../rpc/role.js';
import type { Disk } from './disk.js';

const MIN_COPIES = 2;

type Target = Pick<Disk, 'freeBytes' | 'isPrompt' | 'report'>;

/** One more disk than `parity`, each on a drive of its own if there are several (spec: O-97). */
export function chooseTargets<One extends Target>(
  disks: readonly One[],
  parity: number,
  preferenceFor: (disk: One) => number = () => 0,
): One[] {
  const nameOf = domainsAmong(disks.map(({ report }) => report));
  const withSpace = disks.filter(({ freeBytes }) => freeBytes > 0);
  // A backup may still fit into the reserve of a full disk.
  if (withSpace.length === 0) return disks.slice(0, 1);
  withSpace.sort(
    (a, b) =>
      Number(b.isPrompt) - Number(a.isPrompt) ||
      preferenceFor(b) - preferenceFor(a) ||
      b.freeBytes - a.freeBytes,
  );
  const names = withSpace.map(({ report }) => nameOf(report));
  const apart = withSpace.filter((_, n) => names.indexOf(names[n] as string) === n);
  return apart.slice(0, Math.max(MIN_COPIES, parity + 1));
}

/**
 * The copy that a round reads. If possible, one of the `devices` that get the backup is another
 * drive than its own (spec: O-136). Each copy has other tables, so a round stays with the copy of
 * the round before, whose folder is `previous`.
 */
export function chooseSource<One extends Pick<CheckpointSource, 'copy'>>(
  sources: readonly One[],
  devices: readonly (string | undefined)[],
  previous: string | undefined,
): One | undefined {
  const isApart = ({ copy }: One): number => Number(devices.some((one) => one !== copy.device));
  const isPrevious = ({ copy }: One): number => Number(copy.path === previous);
  return sources.toSorted(
    (a, b) =>
      isApart(b) - isApart(a) ||
      isPrevious(b) - isPrevious(a) ||
      (a.copy.path < b.copy.path ? -1 : 1),
  )[0];
}
