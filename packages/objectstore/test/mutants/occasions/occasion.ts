/** What an occasion is, and the shapes of cluster and workload that several use. */
import type { Scenario } from '../../sim/scenario.js';

export interface Occasion {
  /** Matches the titles of its mutants. */
  readonly title: RegExp;
  readonly faults: readonly string[];
  /** When the first fault begins. */
  readonly firstMs?: number;
  /** Between the starts of two faults. */
  readonly gapMs?: number;
  /** From the start of the last fault to the end of all. */
  readonly afterMs?: number;
  readonly shape?: Partial<Scenario>;
  /** Its seeds are the crowded ones among the default seeds, with their own faults. */
  readonly isCrowded?: true;
}

export const ONE = { founders: 1, joiners: 0, disks: 1 };
export const THREE = { founders: 3, joiners: 0, disks: 1 };
export const thrice = (fault: string): string[] => [fault, fault, fault];

export const CODED = {
  ...THREE,
  redundancy: 'rs-2-1',
  largePercent: 30,
  containerBlocks: 4,
} as const;

export const BUSY = {
  clients: 4,
  operations: ['put', 'overwrite', 'delete', 'delete contended', 'get'],
};
/** Containers become empty all the time. */
export const CHURN = {
  clients: 4,
  containerBlocks: 4,
  operations: ['overwrite', 'delete contended'],
};
export const CODED_ONE = { ...CODED, ...ONE, disks: 3 };
export const JOINED = { ...ONE, joiners: 2 };
