/** Reads an input as a series of choices, so that mutating it changes the sequence of events. */
export class Choices {
  readonly #input: Uint8Array;
  #at = 0;

  constructor(input: Uint8Array) {
    this.#input = input;
  }

  get isOver(): boolean {
    return this.#at >= this.#input.length;
  }

  /** 0 to 255; 0 when the input is exhausted. */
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

  /** Usually a value near one of the numbers, sometimes a boundary value of the wire format. */
  near(...numbers: readonly [number, ...number[]]): number {
    const choice = this.byte();
    if (choice >= 0xf0) return EDGES[choice & 7] ?? 0;
    return (numbers[choice % numbers.length] ?? 0) + ((choice >> 4) % 5) - 2;
  }
}

const EDGES = [0, -1, 1, 2 ** 31, 2 ** 52, 2 ** 52 + 1, Number.MAX_SAFE_INTEGER, -(2 ** 53) + 1];
