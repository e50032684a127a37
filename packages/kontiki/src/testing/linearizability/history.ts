/** What the server promised to the reader. */
export type ReadGuarantee =
  /** Whoever answers: a state between call and answer. */
  | { readonly kind: 'linearizable' }
  /** The same, and with all writes that this client had sent before it, answered or not. */
  | { readonly kind: 'readAfterWrite' }
  /** Any state up to the answer which holds all that the log has up to `minIndex`. */
  | { readonly kind: 'stale'; readonly minIndex: number }
  /** Any state up to the answer: a deposed leader may have given it. */
  | { readonly kind: 'nonLinearizable' };

export interface Call<Input> {
  /** Who called; read-after-write knows a client's own writes by it. */
  readonly client: string;
  readonly input: Input;
  /** On one clock for the whole history; only the order matters. */
  readonly invokedMs: number;
  /** Of operations that change nothing only. Absent: linearizable. */
  readonly read?: ReadGuarantee;
}

export interface AnsweredOperation<Input, Output> extends Call<Input> {
  readonly outcome: 'ok';
  readonly output: Output;
  /** An operation that is called in this very millisecond counts as concurrent. */
  readonly returnedMs: number;
  /** Of a write: its place in the log, if it was told. Writes take effect in this order. */
  readonly logIndex?: number;
}

/** It certainly had no effect, and never will. */
export interface FailedOperation<Input> extends Call<Input> {
  readonly outcome: 'failed';
}

/** It may have had its effect, may have it at any later time, or never. */
export interface UnknownOperation<Input> extends Call<Input> {
  readonly outcome: 'unknown';
}

/** One call, as its client saw it. */
export type Operation<Input, Output> =
  | AnsweredOperation<Input, Output>
  | FailedOperation<Input>
  | UnknownOperation<Input>;

export type History<Input, Output> = readonly Operation<Input, Output>[];
