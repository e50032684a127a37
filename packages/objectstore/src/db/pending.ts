import sortedBtree from 'sorted-btree';
import type { Change } from './cursor.js';

const ChangeTree = sortedBtree.default<string, Change>;
export type ChangeTree = InstanceType<typeof ChangeTree>;
const compareKeys = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

/** The changes that are not on disk yet. They are sorted only when a scan needs that. */
export class PendingChanges {
  readonly #changes = new Map<string, Change>();
  /** Those that the tree lacks; undefined while it is empty, when it lacks all. */
  #unsorted: Map<string, Change> | undefined;
  readonly #tree = new ChangeTree(undefined, compareKeys);

  get size(): number {
    return this.#changes.size;
  }

  get(key: string): Change | undefined {
    return this.#changes.get(key);
  }

  set(key: string, change: Change): void {
    this.#changes.set(key, change);
    this.#unsorted?.set(key, change);
  }

  delete(key: string): void {
    this.#changes.delete(key);
    if (this.#unsorted === undefined) return;
    this.#unsorted.delete(key);
    this.#tree.delete(key);
    if (this.#tree.size === 0) this.#unsorted = undefined;
  }

  /** A copy in key order, which later changes do not affect. */
  sorted(): ChangeTree {
    for (const [key, change] of this.#unsorted ?? this.#changes) this.#tree.set(key, change);
    this.#unsorted = this.#tree.size === 0 ? undefined : new Map();
    return this.#tree.clone();
  }
}
