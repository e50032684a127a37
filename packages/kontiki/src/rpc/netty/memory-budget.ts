/** Memory that the connections of a server share. Above the limit, the largest holder must go. */
export class MemoryBudget<Holder> {
  readonly #limitBytes: number;
  readonly #evict: (holder: Holder) => void;
  readonly #held = new Map<Holder, number>();
  #totalBytes = 0;

  constructor(limitBytes: number, evict: (holder: Holder) => void) {
    this.#limitBytes = limitBytes;
    this.#evict = evict;
  }

  /** Records how much `holder` has now. */
  set(holder: Holder, bytes: number): void {
    this.#totalBytes += bytes - (this.#held.get(holder) ?? 0);
    if (bytes === 0) this.#held.delete(holder);
    else this.#held.set(holder, bytes);
    if (this.#totalBytes <= this.#limitBytes) return;
    const [largest] = [...this.#held].reduce((a, b) => (b[1] > a[1] ? b : a));
    this.set(largest, 0);
    this.#evict(largest);
  }
}
