/** A barrier that a test closes and opens. Callers of `pass` wait while it is closed. */
export class Gate {
  #closed: Promise<void> | undefined;
  #open: () => void = () => undefined;
  /** The number of calls to `pass`, including those while the gate was open. */
  passes = 0;

  close(): void {
    this.#closed ??= new Promise((resolve) => {
      this.#open = resolve;
    });
  }

  /** Releases waiting callers and lets future ones through. */
  open(): void {
    this.#open();
    this.#closed = undefined;
  }

  /** Undefined if the gate is open, otherwise a promise that resolves when it opens. */
  pass(): Promise<void> | undefined {
    this.passes++;
    return this.#closed;
  }
}
