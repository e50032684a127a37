import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import { ToThread } from './protocol.js';
import type { SlabPool } from './slab-pool.js';
import { type CreateThread, ThreadLink } from './thread-link.js';

/** The load of a thread that is chosen only when there is no other. */
const NEVER = Number.POSITIVE_INFINITY;

export interface ThreadGroupOptions {
  readonly name: string;
  readonly size: number;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly slabs: SlabPool;
  readonly standInMs: number;
  readonly createThread: CreateThread;
}

/** Event-loop threads for one purpose. Each starts on first use, and restarts after it has died. */
export class ThreadGroup {
  readonly #options: ThreadGroupOptions;
  readonly #links: (ThreadLink | undefined)[];
  #isClosed = false;

  constructor(options: ThreadGroupOptions) {
    this.#options = options;
    this.#links = new Array(options.size).fill(undefined);
  }

  get size(): number {
    return this.#links.length;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The running threads. */
  get running(): ThreadLink[] {
    return this.#links.filter((link): link is ThreadLink => link?.isGone === false);
  }

  /** Reports that the calling thread is running and expects to run again at `atMs`. */
  backAt(atMs: number): void {
    for (const link of this.#links) link?.backAt(atMs);
  }

  /**
   * The thread with the fewest channels and servers; an unstarted thread has none. A bulk channel
   * chooses among the threads with the fewest bulk channels: by count alone, one thread could get
   * all entries and the others all heartbeats.
   */
  leastLoaded(isBulk = false): ThreadLink {
    const loads = this.#links.map(loadOf);
    const fewest = Math.min(...loads.map(({ bulk }) => bulk));
    const counts = loads.map(({ bulk, all }) => (isBulk && bulk > fewest ? NEVER : all));
    return this.at(counts.indexOf(Math.min(...counts)));
  }

  /** A thread that died right after starting is still returned for a while, and fails its users. */
  at(index: number): ThreadLink {
    const known = this.#links[index];
    if (known?.isReplaceable === false) return known;
    const { name, ...rest } = this.#options;
    const link = new ThreadLink({ ...rest, name: `${name}-${index}` });
    this.#links[index] = link;
    return link;
  }

  /** Stops all threads. Resolves when they have exited, after `limitMs` at the latest. */
  async close(limitMs: number): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#links.map((link) => link?.stop(limitMs, [ToThread.STOP])));
  }
}

function loadOf(link: ThreadLink | undefined): { readonly all: number; readonly bulk: number } {
  if (link === undefined || link.isReplaceable) return { all: 0, bulk: 0 };
  return link.isGone ? { all: NEVER, bulk: NEVER } : { all: link.load, bulk: link.bulkLoad };
}
