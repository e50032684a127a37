const SMALLEST = 16;

/**
 * An open-addressing hash table of numbers, held in two typed arrays to avoid an object per entry.
 * Several values may share a hash; `first` and `next` iterate over them.
 */
export class CallTable {
  #hashes = new Uint32Array(SMALLEST);
  /** 0 marks a free slot. */
  #values = new Float64Array(SMALLEST);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The table's memory use in bytes. */
  get sizeBytes(): number {
    return this.#hashes.byteLength + this.#values.byteLength;
  }

  /** The slot of the first value with this hash, -1 if there is none. */
  first(hash: number): number {
    return this.#from(hash & (this.#values.length - 1), hash);
  }

  /** The slot of the next value with this hash after `slot`, -1 if there is none. */
  next(slot: number, hash: number): number {
    return this.#from((slot + 1) & (this.#values.length - 1), hash);
  }

  valueAt(slot: number): number {
    return this.#values[slot] ?? 0;
  }

  /** `value` must not be 0. Invalidates previously returned slots. */
  insert(hash: number, value: number): void {
    if ((this.#size + 1) * 10 > this.#values.length * 7) this.#resize(this.#values.length * 2);
    this.#put(hash >>> 0, value);
    this.#size++;
  }

  replaceAt(slot: number, value: number): void {
    this.#values[slot] = value;
  }

  /** Invalidates previously returned slots. */
  removeAt(slot: number): void {
    const mask = this.#values.length - 1;
    let free = slot;
    // Shift displaced entries back, so that the gap does not break their probe sequence.
    for (let at = (slot + 1) & mask; this.#values[at] !== 0; at = (at + 1) & mask) {
      const home = (this.#hashes[at] ?? 0) & mask;
      if (((at - home) & mask) < ((at - free) & mask)) continue;
      this.#hashes[free] = this.#hashes[at] ?? 0;
      this.#values[free] = this.#values[at] ?? 0;
      free = at;
    }
    this.#values[free] = 0;
    this.#size--;
    if (this.#values.length > SMALLEST && this.#size * 8 < this.#values.length) {
      this.#resize(this.#values.length / 2);
    }
  }

  #from(start: number, hash: number): number {
    const mask = this.#values.length - 1;
    const wanted = hash >>> 0;
    for (let at = start; this.#values[at] !== 0; at = (at + 1) & mask) {
      if (this.#hashes[at] === wanted) return at;
    }
    return -1;
  }

  #put(hash: number, value: number): void {
    const mask = this.#values.length - 1;
    let at = hash & mask;
    while (this.#values[at] !== 0) at = (at + 1) & mask;
    this.#hashes[at] = hash;
    this.#values[at] = value;
  }

  #resize(length: number): void {
    const hashes = this.#hashes;
    const values = this.#values;
    this.#hashes = new Uint32Array(length);
    this.#values = new Float64Array(length);
    for (let at = 0; at < values.length; at++) {
      const value = values[at] ?? 0;
      if (value !== 0) this.#put(hashes[at] ?? 0, value);
    }
  }
}
