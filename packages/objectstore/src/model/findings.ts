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
