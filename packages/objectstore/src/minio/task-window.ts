/** Keeps a number of tasks running. After a failure it waits for the others, and then throws. */
export class TaskWindow {
  readonly #maxTasks: number;
  readonly #maxBytes: number;
  #tasks = 0;
  #bytes = 0;
  #failure: { readonly error: unknown } | undefined;
  #wake: (() => void) | undefined;

  constructor(maxTasks: number, maxBytes = Number.POSITIVE_INFINITY) {
    this.#maxTasks = maxTasks;
    this.#maxBytes = maxBytes;
  }

  /** Takes a running task that holds `bytes`, and resolves when another may start. */
  async add(task: Promise<void>, bytes = 0): Promise<void> {
    this.#tasks++;
    this.#bytes += bytes;
    void task
      .catch((error) => {
        this.#failure ??= { error };
      })
      .then(() => {
        this.#tasks--;
        this.#bytes -= bytes;
        this.#wake?.();
      });
    while (this.#tasks >= this.#maxTasks || this.#bytes > this.#maxBytes) await this.#next();
    if (this.#failure !== undefined) await this.drain();
  }

  async drain(): Promise<void> {
    while (this.#tasks > 0) await this.#next();
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  #next(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}
