/**
 * Divides the process's file threads among a node's drives (spec: O-80c).
 *
 * Each operation on a hung drive keeps a file thread, and all threads of the process share one pool
 * of those. A drive has several queues: the datanode's, that of its copy of the metadata, one for
 * the main thread's reads, and two in each gateway thread. Their limits all derive from one depth,
 * which is chosen so that the drives that may hang leave a part of the pool to the others.
 */
import { MAX_PARITY_PIECES } from '../model/redundancy.js';
import { counted } from '../model/text.js';

/** The operations at a time in a queue, if the pool is large enough. */
export const MAX_DEPTH = 16;
/** The part of the pool that hung drives may keep. */
const HUNG_SHARE = 0.9;
/** Those of the OM, the SCM and the datanode each write beside the limit of their queue. */
const DATABASES = 3;

/** The limit of the main thread's reads. */
export const readDepth = (depth: number): number => Math.ceil(depth / 2);

/** The limit of each queue of a gateway thread, while so many of them run. */
export const threadDepth = (depth: number, threads: number): number =>
  Math.ceil(depth / Math.min(threads, 8));

export class FileThreads {
  readonly #poolSize: number;
  readonly #sizingWarning: string | undefined;
  readonly #disks = new Set<string>();
  #gatewayThreads = 0;
  #depth: number;

  /** `sizingWarning` says why the pool is smaller than the command wanted it. */
  constructor(poolSize: number, sizingWarning?: string) {
    this.#sizingWarning = sizingWarning;
    this.#poolSize = poolSize;
    // No single queue fills a small pool, so a write of a log need not wait behind its blocks.
    this.#depth = Math.max(1, Math.min(MAX_DEPTH, poolSize - 1));
  }

  /** The limit of the datanode's queue of a drive, and of that of the metadata. */
  readonly depth = (): number => this.#depth;

  /**
   * The depth to which a gateway thread's reads may grow (spec: O-80g). With several drives they do
   * not grow, because a drive that hangs would keep the file threads of the others.
   */
  get mostThreadReads(): number {
    return this.#disks.size > 1 ? 0 : this.#depth;
  }

  /** The warning for a pool that was not sized, or that hung drives can fill at the least depth. */
  get shortage(): string | undefined {
    if (this.#sizingWarning !== undefined) return this.#sizingWarning;
    if (this.#poolFor(this.#depth) <= this.#poolSize) return undefined;
    const threads = counted(this.#poolSize, 'file thread');
    const problem = `this process has ${threads}, so drives that hang can hold up the others`;
    return `${problem}. Start it with UV_THREADPOOL_SIZE=${this.#poolFor(MAX_DEPTH / 2)} or more`;
  }

  addDisk(path: string): void {
    this.#disks.add(path);
    this.#fit();
  }

  allowGatewayThreads(most: number): void {
    this.#gatewayThreads = most;
    this.#fit();
  }

  #fit(): void {
    while (this.#depth > 1 && this.#poolFor(this.#depth) > this.#poolSize) this.#depth--;
  }

  #poolFor(depth: number): number {
    let ofThreads = 0;
    for (let threads = 1; threads <= this.#gatewayThreads; threads++) {
      ofThreads = Math.max(ofThreads, 2 * threads * threadDepth(depth, threads));
    }
    const hungDrives = Math.min(MAX_PARITY_PIECES, this.#disks.size - 1);
    const ofDrive = 2 * depth + DATABASES + readDepth(depth) + ofThreads;
    return Math.ceil((hungDrives * ofDrive) / HUNG_SHARE);
  }
}
