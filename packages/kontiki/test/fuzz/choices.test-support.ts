/** Reads an input as a series of choices, so that its mutations are other courses of events. */
export class Choices {
  readonly #input: Uint8Array;
  #at = 0;

  constructor(input: Uint8Array) {
    this.#input = input;
  }

  get isOver(): boolean {
    return this.#at >= this.#input.length;
  }

  /** 0 to 255; 0 when there is no more. */
  byte(): number {
    return this.#input[this.#at++] ?? 0;
  }

  below(count: number): number {
    return this.byte() % count;
  }

  flag(): boolean {
    return this.below(2) === 1;
  }

  of<T>(elements: readonly [T, ...T[]]): T {
    return elements[this.below(elements.length)] ?? elements[0];
  }

  list<T>(countMax: number, make: (i: number) => T): T[] {
    return Array.from({ length: this.below(countMax + 1) }, (_, i) => make(i));
  }

  /** Mostly near one of the numbers, sometimes an edge of what the wire can carry. */
  near(...numbers: readonly [number, ...number[]]): number {
    const choice = this.byte();
    if (choice >= 0xf0) return EDGES[choice & 7] ?? 0;
    return (numbers[choice % numbers.length] ?? 0) + ((choice >> 4) % 5) - 2;
  }
}

const EDGES = [0, -1, 1, 2 ** 31, 2 ** 52, 2 ** 52 + 1, Number.MAX_SAFE_INTEGER, -(2 ** 53) + 1];
