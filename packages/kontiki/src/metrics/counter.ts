/** A counter that normally only increases. */
export class Counter {
  #total = 0;

  get value(): number {
    return this.#total;
  }

  increment(by = 1): void {
    this.#total += by;
  }

  decrement(by = 1): void {
    this.#total -= by;
  }
}
