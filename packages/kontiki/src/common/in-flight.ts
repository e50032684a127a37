/**
 * Collections for what requests hold while they run.
 *
 * A `Map` or `Set` that gains and loses entries all the time is rebuilt every few entries, and V8
 * leaves the entries in each discarded table. The tables of a long-lived collection are in the old
 * generation, so every request would stay alive until the next full garbage collection. These
 * collections hold each value in a cell, which they empty when the value is deleted.
 */

interface Cell<Value> {
  value: Value | undefined;
}

function* valuesOf<Value>(cells: Iterable<Cell<Value>>): Generator<Value> {
  for (const { value } of cells) yield value as Value;
}

export class InFlightMap<Key extends number | string, Value extends object> {
  readonly #cells = new Map<Key, Cell<Value>>();

  get size(): number {
    return this.#cells.size;
  }

  has(key: Key): boolean {
    return this.#cells.has(key);
  }

  get(key: Key): Value | undefined {
    return this.#cells.get(key)?.value;
  }

  set(key: Key, value: Value): void {
    const cell = this.#cells.get(key);
    if (cell === undefined) this.#cells.set(key, { value });
    else cell.value = value;
  }

  /** Returns the value that was deleted. */
  delete(key: Key): Value | undefined {
    const cell = this.#cells.get(key);
    if (cell === undefined) return undefined;
    const { value } = cell;
    cell.value = undefined;
    this.#cells.delete(key);
    return value;
  }

  clear(): void {
    for (const key of this.#cells.keys()) this.delete(key);
  }

  keys(): Iterable<Key> {
    return this.#cells.keys();
  }

  values(): Generator<Value> {
    return valuesOf(this.#cells.values());
  }
}

export class InFlightList<Value extends object> {
  readonly #cells = new Set<Cell<Value>>();

  get size(): number {
    return this.#cells.size;
  }

  /** Returns the function that deletes the value. */
  add(value: Value): () => void {
    const cell: Cell<Value> = { value };
    this.#cells.add(cell);
    return () => {
      cell.value = undefined;
      this.#cells.delete(cell);
    };
  }

  [Symbol.iterator](): Generator<Value> {
    return valuesOf(this.#cells);
  }
}
