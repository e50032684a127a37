/** When data should move between two nodes, or between two disks of a node. Pure. */

/** `capacityBytes` is what blocks may use in all, so space that other files take is left out. */
export interface Usage {
  readonly usedBytes: number;
  readonly capacityBytes: number;
}

/** With this threshold, nothing is moved to even out the use of space. */
export const BALANCER_OFF_PERCENT = 100;

/** 1 when it is full, and more when it holds data that belongs elsewhere. */
export function shareOf({ usedBytes, capacityBytes }: Usage): number {
  return capacityBytes > 0 ? usedBytes / capacityBytes : 1;
}

/**
 * A move must leave its target emptier than its source was. The fuller of the two thus gets emptier
 * with each move, so data never goes back and forth. A full source takes any relief that it can
 * get.
 */
export function isWorthMoving(
  from: Usage,
  to: Usage,
  bytes: number,
  thresholdPercent: number,
): boolean {
  if (thresholdPercent >= BALANCER_OFF_PERCENT) return false;
  const after = shareOf({ ...to, usedBytes: to.usedBytes + bytes });
  if (after >= 1) return false;
  if (shareOf(from) >= 1) return true;
  const threshold = thresholdPercent / 100;
  return shareOf(from) - shareOf(to) > threshold && after < shareOf(from) - threshold / 2;
}
