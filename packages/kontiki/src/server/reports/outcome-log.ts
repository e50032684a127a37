/** Stands for an entry that is no command, or that this member has not applied since startup. */
export const NO_OUTCOME = 0;
export const HASH_BYTES = 4;

/** When the log holds this many hashes, 4 MB, it forgets the older half. */
const ENTRIES_MAX = 2 ** 20;
const ENTRIES_MIN = 256;

/** The hashes of the outcomes of the latest entries. They are kept in memory only. */
export class OutcomeLog {
  firstIndex: number;
  nextIndex: number;
  #hashes = new Uint32Array(ENTRIES_MIN);

  constructor(nextIndex: number) {
    this.firstIndex = nextIndex;
    this.nextIndex = nextIndex;
  }

  at(index: number): number {
    return this.#hashes[index - this.firstIndex] ?? NO_OUTCOME;
  }

  /** An entry is applied a second time after a pause that has loaded an older snapshot. */
  record(index: number, hash: number): void {
    if (index < this.nextIndex) this.restartAt(index);
    this.extendTo(index + 1);
    this.#hashes[index - this.firstIndex] = hash;
  }

  /** The entries before `nextIndex` that have no hash yet are no commands. */
  extendTo(nextIndex: number): void {
    if (nextIndex <= this.nextIndex) return;
    if (nextIndex - this.firstIndex > ENTRIES_MAX) this.forgetBefore(nextIndex - ENTRIES_MAX / 2);
    let { length } = this.#hashes;
    while (length < nextIndex - this.firstIndex) length *= 2;
    if (length > this.#hashes.length) {
      const grown = new Uint32Array(length);
      grown.set(this.#hashes);
      this.#hashes = grown;
    }
    this.nextIndex = nextIndex;
  }

  forgetBefore(index: number): void {
    const count = index - this.firstIndex;
    if (index >= this.nextIndex) this.restartAt(index);
    else if (count > 0) {
      this.#hashes.copyWithin(0, count).fill(NO_OUTCOME, this.nextIndex - index);
      this.firstIndex = index;
    }
  }

  restartAt(nextIndex: number): void {
    this.firstIndex = nextIndex;
    this.nextIndex = nextIndex;
    this.#hashes = new Uint32Array(ENTRIES_MIN);
  }

  /** The hashes of `count` entries, big-endian. */
  bytesFrom(index: number, count: number): Uint8Array {
    const view = new DataView(new ArrayBuffer(count * HASH_BYTES));
    for (let i = 0; i < count; i++) view.setUint32(i * HASH_BYTES, this.at(index + i));
    return new Uint8Array(view.buffer);
  }
}
