const CHUNK_IDS = 256;

interface Chunk<Value> {
  readonly number: number;
  readonly values: (Value | undefined)[];
  size: number;
}

/**
 * A map from container ids, in ascending order. Ids come in long consecutive runs, so it keeps them
 * in small arrays. With millions of entries, a `Map` would take five times the memory, and would
 * stop the process each time that it grows. It may be changed while it is iterated.
 */
export class IdMap<Value extends object | number> {
  readonly #chunks = new Map<number, Chunk<Value>>();
  readonly #ordered: Chunk<Value>[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(id: number): Value | undefined {
    const number = Math.floor(id / CHUNK_IDS);
    return this.#chunks.get(number)?.values[id - number * CHUNK_IDS];
  }

  has(id: number): boolean {
    return this.get(id) !== undefined;
  }

  set(id: number, value: Value): void {
    const number = Math.floor(id / CHUNK_IDS);
    let chunk = this.#chunks.get(number);
    if (chunk === undefined) {
      chunk = { number, values: new Array(CHUNK_IDS).fill(undefined), size: 0 };
      this.#chunks.set(number, chunk);
      this.#ordered.splice(this.#positionOf(number), 0, chunk);
    }
    const offset = id - number * CHUNK_IDS;
    if (chunk.values[offset] === undefined) {
      chunk.size++;
      this.#size++;
    }
    chunk.values[offset] = value;
  }

  delete(id: number): boolean {
    const number = Math.floor(id / CHUNK_IDS);
    const chunk = this.#chunks.get(number);
    const offset = id - number * CHUNK_IDS;
    if (chunk?.values[offset] === undefined) return false;
    chunk.values[offset] = undefined;
    this.#size--;
    if (--chunk.size > 0) return true;
    this.#chunks.delete(number);
    this.#ordered.splice(this.#positionOf(number), 1);
    return true;
  }

  /** The values with ids above `after`. */
  *values(after = -1): Generator<Value, void> {
    for (const id of this.keys(after)) yield this.get(id) as Value;
  }

  *keys(after = -1): Generator<number, void> {
    let number = Math.floor((after + 1) / CHUNK_IDS);
    for (let chunk = this.#ordered[this.#positionOf(number)]; chunk !== undefined; ) {
      const first = Math.max(0, after + 1 - chunk.number * CHUNK_IDS);
      for (let offset = first; offset < CHUNK_IDS; offset++) {
        if (chunk.values[offset] !== undefined) yield chunk.number * CHUNK_IDS + offset;
      }
      number = chunk.number + 1;
      chunk = this.#ordered[this.#positionOf(number)];
    }
  }

  /** Of the first chunk with this number or a higher one. */
  #positionOf(number: number): number {
    let [low, high] = [0, this.#ordered.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#ordered[middle]?.number ?? number) < number) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
