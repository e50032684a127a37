/** The state and output after a step. */
export interface Step<State, Output> {
  readonly state: State;
  readonly output: Output;
}

/** The state that an operation produces. */
export interface Outcome<State> {
  readonly state: State;
  /** Whether the new state and the reply are independent of the old state, as for an overwrite. */
  readonly isBlind?: boolean;
}

/**
 * The sequential specification of a state machine: a plain object, usually a few lines long. States
 * are immutable: `apply` must not modify its argument.
 */
export interface Model<State, Input, Output> {
  readonly name: string;
  readonly initial: State;
  apply(state: State, input: Input): Step<State, Output>;
  /**
   * Whether the operation is read-only in every state, given this output (undefined if unknown).
   * This makes checks much faster. If in doubt, return false.
   */
  changesNothing?(input: Input, output: Output | undefined): boolean;
  /**
   * The partition of the state that the operation touches. A history is linearizable if the history
   * of each partition is. `initial` and `apply` then describe a single partition.
   */
  partition?(input: Input): string;
  /** Compares outputs. Default: deep equality over arrays and plain objects. */
  isSameOutput?(expected: Output, answered: Output): boolean;
  /**
   * A key that is equal only for equal states. Default: the state itself, or a canonical string.
   */
  stateKey?(state: State): unknown;
  /**
   * An optimization: the state after a write, regardless of the previous state. Undefined if it
   * depends on the previous state.
   */
  leadsTo?(input: Input, output: Output | undefined): Outcome<State> | undefined;
  /** An optimization: the only state in which a read-only operation gives this output. */
  shows?(input: Input, output: Output): { readonly state: State } | undefined;
  /** Formats an operation for explanations. Default: the values as text. */
  describe?(input: Input, output: Output | undefined): string;
}
