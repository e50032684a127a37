import type { SeededRandom } from '../../../common/seeded-random.js';
import type { SimCluster } from '../sim-cluster.js';
import type { SimMember } from '../sim-member.js';

/** One fault of a plan: plain data, so that a plan can be stored, and made smaller. */
export interface PlannedFault {
  readonly atMs: number;
  readonly kind: string;
  /** Which server: its number, or whoever leads then. */
  readonly target: number | 'leader';
  /** How long it lasts, where that means something. */
  readonly forMs: number;
  /** Seed of what else there is to choose. */
  readonly choice: number;
}

/** What a fault is given when it happens. */
export interface FaultContext<Cluster = SimCluster> {
  readonly cluster: Cluster;
  readonly target: SimMember;
  readonly random: SeededRandom;
  /** How long it is to last. */
  readonly forMs: number;
}

/** Something that can go wrong, or that an operator does. */
export interface Fault {
  /** What is to come of it; whatever does not is a bug. */
  readonly expected: string;
  /**
   * Has it happen. Gives what ends it, or undefined when it is over at once. False: it could not
   * happen now.
   */
  begin(context: FaultContext): (() => void) | undefined | false;
}
