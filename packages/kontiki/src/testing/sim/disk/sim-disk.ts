import type { SeededRandom } from '../../../common/seeded-random.js';
import type { VirtualFileSystem } from '../../../runtime/index.js';
import type { EventLoop } from '../time/event-loop.js';
import type { SimProcess } from '../time/sim-process.js';
import { SimFileSystem } from './sim-file-system.js';
import { SimTree } from './sim-tree.js';

/** What a disk does at one use. */
export interface DiskUse {
  readonly operation: string;
  readonly path: string;
  /** To be written; 0 for other operations. */
  readonly sizeBytes: number;
}

/** Decides whether a use fails; a code such as `EIO` makes it fail. */
export type DiskFaults = (use: DiskUse) => string | undefined;

/** Shortest and longest time of each kind of use, microseconds. */
export interface DiskSpeed {
  readonly accessUs: readonly [number, number];
  readonly syncUs: readonly [number, number];
}

/** The disk of one machine, over all lives of its processes. */
export class SimDisk {
  tree = new SimTree();
  readonly #speed: DiskSpeed;
  /** What disturbs it now. */
  readonly faults = new Set<DiskFaults>();
  /** Some use has failed since this was set to false. */
  hasFailed = false;
  /** How much longer syncs take now, each of them by so much. */
  readonly slowUs = new Set<{ readonly us: number }>();
  /** Paths that a process has locked. */
  readonly locks = new Map<string, SimProcess>();
  /** Paths of open files, by the process that holds them. */
  readonly open = new Map<object, { readonly path: string; readonly process: SimProcess }>();
  readonly loop: EventLoop;
  readonly random: SeededRandom;

  constructor(loop: EventLoop, random: SeededRandom, speed: DiskSpeed) {
    this.loop = loop;
    this.random = random;
    this.#speed = speed;
  }

  /** The disk for one life of a process. */
  mount(process: SimProcess): VirtualFileSystem {
    return new SimFileSystem(this, process);
  }

  /** What was not synced is lost, wholly or in part. Its processes must have ended before. */
  losePower(): void {
    this.tree = this.tree.afterPowerLoss(this.random);
  }

  /** All is gone: another disk is in its place. */
  wipe(): void {
    this.tree = new SimTree();
  }

  /** The error of a use, if it is to fail. */
  faultOf(use: DiskUse): string | undefined {
    for (const fault of this.faults) {
      const code = fault(use);
      if (code === undefined) continue;
      this.hasFailed = true;
      return code;
    }
    return undefined;
  }

  /** How long a use takes. */
  drawUs({ operation }: DiskUse): number {
    const isSync = operation === 'sync' || operation === 'syncDirectory';
    const [min, max] = isSync ? this.#speed.syncUs : this.#speed.accessUs;
    let us = min + this.random.below(max - min + 1);
    if (isSync) for (const slow of this.slowUs) us += slow.us;
    return us;
  }
}
