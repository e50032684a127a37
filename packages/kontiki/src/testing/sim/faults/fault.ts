import type { SeededRandom } from '../../../common/seeded-random.js';
import type { SimCluster } from '../sim-cluster.js';
import type { SimMember } from '../sim-member.js';

/** One fault of a plan. It is plain data, so that a plan can be stored and shrunk. */
export interface PlannedFault {
  readonly atMs: number;
  readonly kind: string;
  /** The target server: its number, or the leader at that time. */
  readonly target: number | 'leader';
  /** The duration, for faults that have one. */
  readonly forMs: number;
  /** The seed for the fault's remaining random choices. */
  readonly choice: number;
}

/** The arguments of a fault when it is injected. */
export interface FaultContext<Cluster = SimCluster> {
  readonly cluster: Cluster;
  readonly target: SimMember;
  readonly random: SeededRandom;
  /** The duration of the fault. */
  readonly forMs: number;
}

/** A failure, or an action of an operator. */
export interface Fault {
  /** The expected behaviour of the group; anything else is a bug. */
  readonly expected: string;
  /**
   * Injects the fault. Returns a function that ends it, undefined if it is instantaneous, or false
   * if it is not possible right now.
   */
  begin(context: FaultContext): (() => void) | undefined | false;
}
