/** A problem that `status` reports. */
export interface Finding {
  readonly severity: 'error' | 'warning';
  readonly what: string;
  readonly next: string;
}

/** A problem that a node finds with itself. */
export interface NodeFinding extends Finding {
  /** The address of a node that this one cannot reach. */
  readonly peer?: string;
  /** The SCM counts replicas of this node that may be lost, so no other node should stop. */
  readonly blocksStop?: true;
  /** Blocks that look lost may still come back, so no key should be dismissed. */
  readonly blocksRepair?: true;
}

export const error = (what: string, next: string): Finding => ({ severity: 'error', what, next });

export function warning(what: string, next: string): Finding {
  return { severity: 'warning', what, next };
}

/** For an error about corrupt blocks, which outlasts the deletion of their keys. */
export const END_OF_LOSS =
  'This error ends when their blocks are repaired, or freed after the grace period of a ' +
  'deletion, which is 15 minutes by default';
