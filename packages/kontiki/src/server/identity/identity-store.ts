import { toError } from '../../common/errors.js';

export interface IdentityStoreDependencies<State> {
  /** Resolves when the state is durable. */
  write(state: State): Promise<void>;
  /** `isDurable` has become true. */
  onDurable(): void;
  fail(error: Error): void;
}

/** Writes the newest state of an identity or a lineage, one write at a time. */
export class IdentityStore<State> {
  readonly #deps: IdentityStoreDependencies<State>;
  #waiting: State | undefined;
  #writing: Promise<void> | undefined;
  #isClosed = false;
  #isDurable = true;

  constructor(deps: IdentityStoreDependencies<State>) {
    this.#deps = deps;
  }

  /** All that was saved is on the disk. */
  get isDurable(): boolean {
    return this.#isDurable;
  }

  save(state: State): void {
    this.#isDurable = false;
    if (this.#isClosed) return;
    this.#waiting = state;
    this.#writing ??= this.#writeAll();
  }

  /** Resolves when nothing is written any more. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#writing;
  }

  async #writeAll(): Promise<void> {
    try {
      for (let next = this.#waiting; next !== undefined; next = this.#waiting) {
        this.#waiting = undefined;
        await this.#deps.write(next);
      }
    } catch (error) {
      // A failed fsync is never repeated.
      this.#isClosed = true;
      this.#deps.fail(toError(error));
      return;
    }
    this.#writing = undefined;
    if (this.#isClosed) return;
    this.#isDurable = true;
    this.#deps.onDurable();
  }
}
