/**
 * Counts, per class, the indeterminate operations assumed to have taken effect. A snapshot lists
 * the classes in order, each repeated as often as it was used.
 */
export class UsedUnknowns {
  readonly #counts: Int32Array;
  #total = 0;

  constructor(classes: number) {
    this.#counts = new Int32Array(classes);
  }

  /** The count over all classes. */
  get total(): number {
    return this.#total;
  }

  countOf(unknownClass: number): number {
    return this.#counts[unknownClass] as number;
  }

  add(unknownClass: number): void {
    this.#counts[unknownClass] = this.countOf(unknownClass) + 1;
    this.#total++;
  }

  remove(unknownClass: number): void {
    this.#counts[unknownClass] = this.countOf(unknownClass) - 1;
    this.#total--;
  }

  snapshot(): Int32Array {
    const used = new Int32Array(this.#total);
    for (let i = 0, at = 0; at < used.length; i++) {
      for (let n = this.countOf(i); n > 0; n--) used[at++] = i;
    }
    return used;
  }

  /** Whether everything used in the snapshot is also used now. */
  includes(snapshot: Int32Array): boolean {
    if (snapshot.length > this.#total) return false;
    for (let i = 0; i < snapshot.length; ) {
      const unknownClass = snapshot[i] as number;
      let end = i + 1;
      while (snapshot[end] === unknownClass) end++;
      if (this.countOf(unknownClass) < end - i) return false;
      i = end;
    }
    return true;
  }
}

/** Whether the snapshot `small` is a subset of the snapshot `large`. */
export function isPartOf(small: Int32Array, large: Int32Array): boolean {
  let at = 0;
  for (const unknownClass of small) {
    while (at < large.length && (large[at] as number) < unknownClass) at++;
    if (large[at] !== unknownClass) return false;
    at++;
  }
  return true;
}
