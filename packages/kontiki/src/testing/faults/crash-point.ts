import type { Disk } from './disk.js';
import { systemError } from './disk-rules.js';
import type { Disturbance } from './disturbance.js';

/** Options of a CrashPoint. */
export interface CrashPointOptions {
  /** The change before which it happens, counted from 1; absent: it only counts. */
  readonly at?: number;
  /** The first change for whose path this is true is the first that counts. Default: any. */
  readonly from?: (path: string) => boolean;
}

/**
 * The end of a process at a chosen change of its disk: that one and all later ones fail and change
 * nothing. A test that begins at 1 and goes on until nothing crashes any more has tried every step
 * of what the server does.
 */
export class CrashPoint implements Disturbance {
  readonly #at: number;
  readonly #disturbance: Disturbance;
  #isCounting = false;
  /** Changes that counted so far, the one that failed included. */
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
