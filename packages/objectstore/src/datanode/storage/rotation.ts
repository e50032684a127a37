/** Bounded looks at large sets. Each look goes on where the last has ended, and wraps around. */
export class Rotation<Item> {
  readonly #cursors = new WeakMap<ReadonlySet<Item>, Iterator<Item, undefined>>();

  *next(set: ReadonlySet<Item>, limit: number): Generator<Item, void> {
    for (let left = Math.min(limit, set.size); left > 0 && set.size > 0; ) {
      const item = this.#cursors.get(set)?.next().value;
      if (item === undefined) {
        this.#cursors.set(set, set.values());
        continue;
      }
      left--;
      yield item;
    }
  }

  /** An iterator that rests would retain each hash table that its set outgrows. */
  forget(set: ReadonlySet<Item>): void {
    this.#cursors.delete(set);
  }
}
