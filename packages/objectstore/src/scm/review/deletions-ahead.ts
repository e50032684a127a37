import type { Cluster } from '../cluster.js';
import { type Deletion, MAX_LOADS, readDeletions, whenRead } from '../state/deletion-log.js';
import type { ContainerRow } from '../state/rows.js';

interface Page {
  readonly containerId: number;
  deletions?: Deletion[];
}

/**
 * The deletions for one node. Those that are not in memory are loaded for its next heartbeat, and
 * kept here until then, so that a backlog which is larger than the cache still makes progress.
 */
export class DeletionsAhead {
  readonly #cluster: Cluster;
  /** By container, and the deletion after which they begin. */
  readonly #pages = new Map<string, Page>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The containers that the next heartbeat should begin with. */
  get loadedIds(): number[] {
    return [...this.#pages.values()].flatMap((page) => (page.deletions ? page.containerId : []));
  }

  /** Empty while they are being loaded. */
  read(row: ContainerRow, applied: number, maxBlocks: number): Deletion[] {
    const name = `${row.id} ${applied}`;
    const known = this.#pages.get(name);
    if (known !== undefined) return known.deletions ?? [];
    if (this.#pages.size - this.loadedIds.length >= MAX_LOADS) return [];
    const found = readDeletions(this.#cluster, row, applied, maxBlocks);
    if (Array.isArray(found)) return found;
    const page: Page = { containerId: row.id };
    this.#pages.set(name, page);
    whenRead(this.#cluster, found, (deletions) => Object.assign(page, { deletions }));
    return [];
  }

  /** Ends a heartbeat. */
  dropLoaded(): void {
    for (const [name, { deletions }] of this.#pages) if (deletions) this.#pages.delete(name);
  }
}
