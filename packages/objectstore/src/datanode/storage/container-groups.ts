import type { Container } from './container.js';
import type { ContainerRow } from './rows.js';

const NONE: ReadonlySet<Container> = new Set();

/**
 * An index of containers by a key that follows from their rows. A node may have a million shards,
 * so work that recurs finds its containers in such an index, and never walks over all of them.
 */
export class ContainerGroups<Key> {
  readonly #groups = new Map<Key, Set<Container>>();
  readonly #keyOfRow: (row: ContainerRow) => Key | undefined;

  constructor(keyOf: (row: ContainerRow) => Key | undefined) {
    this.#keyOfRow = keyOf;
  }

  /** The number of containers in all groups. */
  get size(): number {
    return [...this.#groups.values()].reduce((sum, { size }) => sum + size, 0);
  }

  /** The keys that have containers. */
  keys(): Key[] {
    return [...this.#groups.keys()];
  }

  /** The result follows later changes until it is empty. */
  get(key: Key): ReadonlySet<Container> {
    return this.#groups.get(key) ?? NONE;
  }

  /** Files a container under its present row. A new container has no row from `before`. */
  update(container: Container, before?: ContainerRow): void {
    const [from, to] = [before && this.#keyOf(before), this.#keyOf(container.row)];
    if (from === to) return;
    if (from !== undefined) {
      this.#groups.get(from)?.delete(container);
      if (this.get(from).size === 0) this.#groups.delete(from);
    }
    if (to !== undefined) this.#groups.set(to, (this.#groups.get(to) ?? new Set()).add(container));
  }

  /** Containers that are deleted or written off are in no group. */
  #keyOf(row: ContainerRow): Key | undefined {
    return row.state === 'deleted' || row.isWrittenOff === true ? undefined : this.#keyOfRow(row);
  }
}
