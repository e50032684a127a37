/** Mixes a position into 32 bits that look random. */
function scatter(position: number): number {
  let mixed = Math.imul(position + 1, 0x9e3779b1);
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}

/** The words of a set from the first that is not full to the last that is not empty. */
export interface SetKey {
  readonly hash: number;
  readonly firstWord: number;
  readonly words: Int32Array;
}

/**
 * The set of linearized operations. It holds nearly all operations up to some point and none after
 * it, so only the part in between distinguishes two sets.
 */
export class LinearizedSet {
  readonly #words: Int32Array;
  #hash = 0;
  /** All words before it are full. */
  #firstWord = 0;
  /** All words from this one on are empty. May be too high after backtracking. */
  #endWord = 0;

  constructor(size: number) {
    this.#words = new Int32Array((size >>> 5) + 1);
  }

  has(position: number): boolean {
    return ((this.#words[position >>> 5] as number) & (1 << (position & 31))) !== 0;
  }

  add(position: number): void {
    const word = position >>> 5;
    this.#words[word] = (this.#words[word] as number) | (1 << (position & 31));
    this.#hash ^= scatter(position);
    if (word >= this.#endWord) this.#endWord = word + 1;
  }

  remove(position: number): void {
    const word = position >>> 5;
    this.#words[word] = (this.#words[word] as number) & ~(1 << (position & 31));
    this.#hash ^= scatter(position);
    if (word < this.#firstWord) this.#firstWord = word;
  }

  get hash(): number {
    return this.#hash >>> 0;
  }

  #tighten(): void {
    while (this.#words[this.#firstWord] === -1) this.#firstWord++;
    while (this.#endWord > 0 && this.#words[this.#endWord - 1] === 0) this.#endWord--;
  }

  /** An immutable copy. */
  key(): SetKey {
    this.#tighten();
    const firstWord = this.#firstWord;
    const words = this.#words.slice(firstWord, Math.max(firstWord, this.#endWord));
    return { hash: this.hash, firstWord, words };
  }

  equals(key: SetKey): boolean {
    this.#tighten();
    const { firstWord, words } = key;
    if (firstWord !== this.#firstWord) return false;
    if (words.length !== Math.max(0, this.#endWord - firstWord)) return false;
    for (let i = 0; i < words.length; i++) {
      if (words[i] !== this.#words[firstWord + i]) return false;
    }
    return true;
  }
}
