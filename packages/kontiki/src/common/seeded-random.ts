import type { Random } from './runtime.js';

/** Hashes two numbers to 32 bits. */
export function mix(a: number, b: number): number {
  let hash = Math.imul(a ^ 0x9e37_79b9, 0x85eb_ca6b) ^ Math.imul(b + 0x7f4a_7c15, 0xc2b2_ae35);
  hash = Math.imul(hash ^ (hash >>> 15), 0x2c1b_3c6d);
  hash = Math.imul(hash ^ (hash >>> 12), 0x297a_2d39);
  return (hash ^ (hash >>> 15)) >>> 0;
}

/** A pseudo-random generator: the same seed gives the same sequence. */
export class SeededRandom implements Random {
  readonly #seed: number;
  #drawn = 0;

  constructor(seed: number) {
    this.#seed = seed >>> 0;
  }

  /** A number from 0 (inclusive) to 1 (exclusive). */
  fraction(): number {
    return mix(this.#seed, this.#drawn++) / 0x1_0000_0000;
  }

  nextUint32(): number {
    return mix(this.#seed, this.#drawn++);
  }

  bytes(count: number): Uint8Array {
    const bytes = new Uint8Array(count);
    for (let i = 0; i < count; i++) bytes[i] = this.nextUint32();
    return bytes;
  }

  /** An integer from 0 (inclusive) to `end` (exclusive). */
  below(end: number): number {
    return Math.floor(this.fraction() * end);
  }

  /** Returns true with a probability of `percent` percent. */
  chance(percent: number): boolean {
    return this.below(100) < percent;
  }

  between(min: number, max: number): number {
    return min + this.fraction() * (max - min);
  }

  /** The same elements in random order. */
  shuffle<T>(elements: readonly T[]): T[] {
    return elements
      .map((element) => ({ element, order: this.fraction() }))
      .sort((a, b) => a.order - b.order)
      .map(({ element }) => element);
  }

  /** A random element, or undefined if there are none. */
  pick<T>(elements: readonly [T, ...T[]]): T;
  pick<T>(elements: readonly T[]): T | undefined;
  pick<T>(elements: readonly T[]): T | undefined {
    return elements[Math.floor(this.fraction() * elements.length)];
  }
}
