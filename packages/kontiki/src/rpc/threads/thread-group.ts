import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import { ToThread } from './protocol.js';
import type { SlabPool } from './slab-pool.js';
import { type CreateThread, ThreadLink } from './thread-link.js';

/** The load of a thread that is taken only when there is no other. */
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

/**
 * Event-loop threads for one purpose; each starts when it is first needed, and again when it died.
 */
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

  /** The threads that run. */
  get running(): ThreadLink[] {
    return this.#links.filter((link): link is ThreadLink => link?.isGone === false);
  }

  /** The calling thread is there, and means to be so again at `atMs`. */
  backAt(atMs: number): void {
    for (const link of this.#links) link?.backAt(atMs);
  }

  /**
   * The thread with the fewest channels and servers; one that has not started has none. For a bulk
   * channel, of those with the fewest such: by numbers alone, one thread could get all entries and
   * the others all heartbeats.
   */
  leastLoaded(isBulk = false): ThreadLink {
    const loads = this.#links.map(loadOf);
    const fewest = Math.min(...loads.map(({ bulk }) => bulk));
    const counts = loads.map(({ bulk, all }) => (isBulk && bulk > fewest ? NEVER : all));
    return this.at(counts.indexOf(Math.min(...counts)));
  }

  /** One that died right after its start is given for a while, and fails those who use it. */
  at(place: number): ThreadLink {
    const known = this.#links[place];
    if (known?.isReplaceable === false) return known;
    const { name, ...rest } = this.#options;
    const link = new ThreadLink({ ...rest, name: `${name}-${place}` });
    this.#links[place] = link;
    return link;
  }

  /** Begins to end all threads; resolves when they are gone, after `limitMs` at the latest. */
  async close(limitMs: number): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#links.map((link) => link?.stop(limitMs, [ToThread.STOP])));
  }
}

function loadOf(link: ThreadLink | undefined): { readonly all: number; readonly bulk: number } {
  if (link === undefined || link.isReplaceable) return { all: 0, bulk: 0 };
  return link.isGone ? { all: NEVER, bulk: NEVER } : { all: link.load, bulk: link.bulkLoad };
}
