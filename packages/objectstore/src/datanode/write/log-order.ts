/**
 * Starts steps in the order of the calls, although some must first wait for a value. A step that
 * has nothing to wait for starts at once. Steps overlap once they have started.
 */
export class LogOrder {
  /** Resolves when the last step that had to wait has started. */
  #tail: Promise<unknown> | undefined;

  /** `start` must not throw, and `input` must not reject. */
  run<Input>(input: Input | Promise<Input>, start: (input: Input) => Promise<void>): Promise<void> {
    if (this.#tail === undefined && !(input instanceof Promise)) return start(input);
    const started = Promise.all([input, this.#tail]).then(([value]) => {
      if (this.#tail === started) this.#tail = undefined;
      return { done: start(value as Input) };
    });
    this.#tail = started;
    return started.then(({ done }) => done);
  }
}
