/** Numbers the few strings that many records repeat. 0 stands for none. */
export class Names {
  readonly #numbers = new Map<string, number>();
  readonly #names: (string | undefined)[] = [undefined];
  /** Neighbours often have the same one, and a comparison is cheaper than a hash. */
  #last = 0;

  numberOf(name: string | undefined): number {
    if (name === undefined) return 0;
    if (name === this.#names[this.#last]) return this.#last;
    let number = this.#numbers.get(name);
    if (number === undefined) {
      number = this.#names.push(name) - 1;
      this.#numbers.set(name, number);
    }
    this.#last = number;
    return number;
  }

  nameOf(number: number): string | undefined {
    return this.#names[number];
  }
}
