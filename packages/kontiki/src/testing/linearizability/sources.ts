import type { Model } from './model.js';
import type { Problem } from './problem.js';

const NONE = -1;

/**
 * Lookahead pruning: the search must not leave a state that pending readers have to see, unless a
 * pending write can restore it. Requires a model with `leadsTo` and `shows`.
 */
export class Sources<State, Input, Output> {
  readonly #ids = new Map<unknown, number>();
  /** Per operation: the state that a reader observes, or that a write produces. */
  readonly #shown: Int32Array;
  readonly #result: Int32Array;
  readonly #resultOfClass: Int32Array;
  /** Per state: the pending readers that observe it, and the pending writes that produce it. */
  readonly #waiting: number[] = [];
  readonly #left: number[] = [];
  /** The number of pending writes that may produce any state. */
  #anywhere = 0;
  /** Per state: 1 if it must not be treated as unobserved. */
  readonly #kept: number[] = [];
  /**
   * Whether the history has only overwrites and readers that observe the whole state. If so, an
   * unobserved write may go immediately before any other write, and may be omitted if it is
   * indeterminate.
   */
  readonly isPlain: boolean;

  constructor(
    model: Model<State, Input, Output>,
    { known, unknown, isReader }: Problem<Input, Output>,
    stateKey: (state: State) => unknown,
  ) {
    const idOf = (step: { readonly state: State } | undefined) =>
      step === undefined ? NONE : this.#idOf(stateKey(step.state));
    this.#shown = Int32Array.from(known, ({ input, output }, i) =>
      isReader[i] === 1 ? idOf(model.shows?.(input, output)) : NONE,
    );
    this.#result = Int32Array.from(known, ({ input, output }, i) =>
      isReader[i] === 1 ? NONE : idOf(model.leadsTo?.(input, output)),
    );
    this.#resultOfClass = Int32Array.from(unknown, ({ input }) =>
      idOf(model.leadsTo?.(input, undefined)),
    );
    for (let i = 0; i < known.length; i++) {
      if (isReader[i] === 1) this.#addReader(this.#shown[i] as number, 1);
      else this.#addWrites(this.#result[i] as number, 1);
    }
    const isBlind = (input: Input, output: Output | undefined) =>
      model.leadsTo?.(input, output)?.isBlind === true;
    this.isPlain =
      known.every(({ input, output }, i) =>
        isReader[i] === 1 ? this.#shown[i] !== NONE : isBlind(input, output),
      ) && unknown.every(({ input }) => isBlind(input, undefined));
    unknown.forEach(({ operations }, i) => {
      this.#addWrites(this.#resultOfClass[i] as number, operations.length);
    });
  }

  #idOf(key: unknown): number {
    const known = this.#ids.get(key);
    if (known !== undefined) return known;
    const id = this.#ids.size;
    this.#ids.set(key, id);
    this.#waiting.push(0);
    this.#left.push(0);
    this.#kept.push(0);
    return id;
  }

  #addReader(state: number, count: number): void {
    if (state !== NONE) this.#waiting[state] = (this.#waiting[state] as number) + count;
  }

  #addWrites(state: number, count: number): void {
    if (state === NONE) this.#anywhere += count;
    else this.#left[state] = (this.#left[state] as number) + count;
  }

  /** Records that a reader was linearized (-1) or backtracked (1). */
  reader(operation: number, count: 1 | -1): void {
    this.#addReader(this.#shown[operation] as number, count);
  }

  write(operation: number, count: 1 | -1): void {
    this.#addWrites(this.#result[operation] as number, count);
  }

  unknown(unknownClass: number, count: 1 | -1): void {
    this.#addWrites(this.#resultOfClass[unknownClass] as number, count);
  }

  /** Treats these writes and all indeterminate ones as observed. */
  keep(writes: readonly number[]): void {
    const keep = (state: number) => {
      if (state !== NONE) this.#kept[state] = 1;
    };
    for (const write of writes) keep(this.#result[write] as number);
    this.#resultOfClass.forEach(keep);
  }

  #isUnseen(state: number): boolean {
    return this.isPlain && this.#waiting[state] === 0 && this.#kept[state] === 0;
  }

  /** Whether no pending reader observes the state that this write produces. */
  isUnseenWrite(operation: number): boolean {
    return this.isPlain && this.#isUnseen(this.#result[operation] as number);
  }

  isUnseenClass(unknownClass: number): boolean {
    return this.isPlain && this.#isUnseen(this.#resultOfClass[unknownClass] as number);
  }

  /** States that no pending reader observes are interchangeable. */
  isUnseenState(stateKey: unknown): boolean {
    const id = this.#ids.get(stateKey);
    return this.isPlain && (id === undefined || this.#isUnseen(id));
  }

  /** False if leaving this state would make it unreachable for readers that must see it. */
  mayLeave(stateKey: unknown): boolean {
    if (this.#anywhere > 0) return true;
    const id = this.#ids.get(stateKey);
    return id === undefined || this.#waiting[id] === 0 || (this.#left[id] as number) > 0;
  }
}
