import type { StoreClient } from '../index.js';

/** A workload that clients repeat while servers fail, and the check of its result. */
export interface Trial {
  /**
   * Runs one client until `isOver`, and rejects on a violation. Its process may crash at any
   * moment; other clients then continue.
   */
  play(store: StoreClient, isOver: () => boolean): Promise<void>;
  /** The final check, after the faults, with a new client. Rejects if anything was lost. */
  judge(store: StoreClient): Promise<void>;
  /** The number of successful operations; a trial without any proves nothing. */
  readonly count: number;
}
