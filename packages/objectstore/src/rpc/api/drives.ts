/** Which of a node's disks fail together, from their reports (spec: O-95). Pure. */
import type { DiskReport } from './heartbeat-api.js';

export type DiskFacts = Pick<DiskReport, 'id' | 'device' | 'state' | 'failure' | 'isEmptying'>;

/** It can be read. */
export const isWorking = ({ failure }: DiskFacts): boolean => failure === undefined;

export const isWritable = (disk: DiskFacts): boolean =>
  isWorking(disk) && disk.state !== 'read-only';

export const takesNewData = (disk: DiskFacts): boolean =>
  isWritable(disk) && disk.isEmptying !== true;

/** Release 0.2.0 names no device, so each of its disks counts as a drive. */
export const driveOf = ({ device, id }: DiskFacts): string => device ?? id;

export const countDrives = (disks: readonly DiskFacts[]): number =>
  new Set(disks.map(driveOf)).size;

/**
 * Names the failure domain that a node's shards are spread over: the drive. A node whose working
 * disks are all on one drive spreads them over its folders, which still helps against bad sectors.
 */
export function domainsAmong(disks: readonly DiskFacts[]): (disk: DiskFacts) => string {
  return countDrives(disks.filter(isWorking)) > 1 ? driveOf : ({ id }) => id;
}

/** The working disks that share their drive with another one. */
export function sharingDrives<Disk extends DiskFacts>(disks: readonly Disk[]): Disk[] {
  const working = disks.filter(isWorking);
  return working.filter((disk) =>
    working.some((other) => other !== disk && driveOf(other) === driveOf(disk)),
  );
}

/**
 * A logical volume is named after all the drives below it, as in `sda+sdb`. This gives the same
 * name to all that share a drive, also through others.
 */
export function joinOverlapping(devices: readonly string[]): readonly string[] {
  if (!devices.some((device) => device.includes('+'))) return devices;
  const groups = new Map<string, string[]>();
  const groupOf = (device: string): string[] => [
    ...new Set(device.split('+').flatMap((drive) => groups.get(drive) ?? drive)),
  ];
  for (const device of devices) {
    const group = groupOf(device);
    for (const drive of group) groups.set(drive, group);
  }
  return devices.map((device) => groupOf(device).sort().join('+'));
}
