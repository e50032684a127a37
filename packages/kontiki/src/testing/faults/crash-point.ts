import type { Disk } from './disk.js';
import { systemError } from './disk-rules.js';
import type { Disturbance } from './disturbance.js';

/** Options of a CrashPoint. */
export interface CrashPointOptions {
  /**
   * The number of the disk change to crash before, starting at 1. If absent, changes are only
   * counted.
   */
  readonly at?: number;
  /** Counting starts at the first change whose path matches. Default: the first change. */
  readonly from?: (path: string) => boolean;
}

/**
 * Simulates a process crash at a chosen disk change: that change and all later ones fail without
 * effect. To test a crash at every step of an operation, start with `at: 1` and increase it until
 * no crash occurs.
 */
export class CrashPoint implements Disturbance {
  readonly #at: number;
  readonly #disturbance: Disturbance;
  #isCounting = false;
  /** The number of changes counted so far, including the one that failed. */
  steps = 0;

  constructor(disk: Disk, { at, from = () => true }: CrashPointOptions = {}) {
    this.#at = at ?? Number.POSITIVE_INFINITY;
    this.#disturbance = disk.intercept({ changesOnly: true }, (use) => {
      this.#isCounting ||= from(use.path);
      if (this.#isCounting) this.steps++;
      if (this.hasCrashed) throw systemError('EIO', use);
    });
  }

  get hasCrashed(): boolean {
    return this.steps >= this.#at;
  }

  end(): void {
    this.#disturbance.end();
  }

  [Symbol.dispose](): void {
    this.end();
  }
}
