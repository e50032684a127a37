import type { SeededRandom } from '../../../common/seeded-random.js';
import type { VirtualFileSystem } from '../../../runtime/index.js';
import type { EventLoop } from '../time/event-loop.js';
import type { SimProcess } from '../time/sim-process.js';
import { SimFileSystem } from './sim-file-system.js';
import { SimTree } from './sim-tree.js';

/** One disk operation. */
export interface DiskUse {
  readonly operation: string;
  readonly path: string;
  /** The number of bytes to write; 0 for other operations. */
  readonly sizeBytes: number;
}

/** Returns an error code such as `EIO` to fail an operation. */
export type DiskFaults = (use: DiskUse) => string | undefined;

/** The minimum and maximum latency of each kind of operation, in microseconds. */
export interface DiskSpeed {
  readonly accessUs: readonly [number, number];
  readonly syncUs: readonly [number, number];
}

/** The disk of one machine, which outlives its processes. */
export class SimDisk {
  tree = new SimTree();
  readonly #speed: DiskSpeed;
  /** The active faults. */
  readonly faults = new Set<DiskFaults>();
  /** Whether an operation has failed since this flag was last reset. */
  hasFailed = false;
  /** The active fsync delays, which add up. */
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

  /** Creates the file system for one process. */
  mount(process: SimProcess): VirtualFileSystem {
    return new SimFileSystem(this, process);
  }

  /** Loses some or all data that was not fsynced. The disk's processes must have ended first. */
  losePower(): void {
    this.tree = this.tree.afterPowerLoss(this.random);
  }

  /** Replaces the disk with an empty one. */
  wipe(): void {
    this.tree = new SimTree();
  }

  /** The error code to fail an operation with, if any. */
  faultOf(use: DiskUse): string | undefined {
    for (const fault of this.faults) {
      const code = fault(use);
      if (code === undefined) continue;
      this.hasFailed = true;
      return code;
    }
    return undefined;
  }

  /** Draws the latency of an operation. */
  drawUs({ operation }: DiskUse): number {
    const isSync = operation === 'sync' || operation === 'syncDirectory';
    const [min, max] = isSync ? this.#speed.syncUs : this.#speed.accessUs;
    let us = min + this.random.below(max - min + 1);
    if (isSync) for (const slow of this.slowUs) us += slow.us;
    return us;
  }
}
