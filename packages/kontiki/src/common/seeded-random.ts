import type { Random } from './runtime.js';

/** Hashes two numbers to 32 bits. */
export function mix(a: number, b: number): number {
  let hash = Math.imul(a ^ 0x9e37_79b9, 0x85eb_ca6b) ^ Math.imul(b + 0x7f4a_7c15, 0xc2b2_ae35);
  hash = Math.imul(hash ^ (hash >>> 15), 0x2c1b_3c6d);
  hash = Math.imul(hash ^ (hash >>> 12), 0x297a_2d39);
  return (hash ^ (hash >>> 15)) >>> 0;
}

/** Random choices that a seed repeats. */
export class SeededRandom implements Random {
  readonly #seed: number;
  #drawn = 0;

  constructor(seed: number) {
    this.#seed = seed >>> 0;
  }

  /** At least 0, less than 1. */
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

  /** A whole number from 0 on, less than `end`. */
  below(end: number): number {
    return Math.floor(this.fraction() * end);
  }

  /** True in `percent` of a hundred cases. */
  chance(percent: number): boolean {
    return this.below(100) < percent;
  }

  between(min: number, max: number): number {
    return min + this.fraction() * (max - min);
  }

  /** The same elements in another order. */
  shuffle<T>(elements: readonly T[]): T[] {
    return elements
      .map((element) => ({ element, order: this.fraction() }))
      .sort((a, b) => a.order - b.order)
      .map(({ element }) => element);
  }

  /** One of them, or undefined when there are none. */
  pick<T>(elements: readonly T[]): T | undefined {
    return elements[Math.floor(this.fraction() * elements.length)];
  }
}
