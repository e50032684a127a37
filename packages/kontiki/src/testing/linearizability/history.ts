/** The consistency guarantee of a read. */
export type ReadGuarantee =
  /** Sees a state between the call and the reply, whichever server replies. */
  | { readonly kind: 'linearizable' }
  /** Linearizable, and also sees all earlier writes of this client, even those still in flight. */
  | { readonly kind: 'readAfterWrite' }
  /** Sees any state up to the reply that includes the log up to `minIndex`. */
  | { readonly kind: 'stale'; readonly minIndex: number }
  /** Sees any state up to the reply, since a deposed leader may have served it. */
  | { readonly kind: 'nonLinearizable' };

export interface Call<Input> {
  /** The calling client. Identifies a client's own writes for read-after-write. */
  readonly client: string;
  readonly input: Input;
  /** The time of the call. The whole history must use one clock; only the order matters. */
  readonly invokedMs: number;
  /** Only for read-only operations. Default: linearizable. */
  readonly read?: ReadGuarantee;
}

export interface AnsweredOperation<Input, Output> extends Call<Input> {
  readonly outcome: 'ok';
  readonly output: Output;
  /** The time of the reply. An operation called in the same millisecond counts as concurrent. */
  readonly returnedMs: number;
  /** The log index of a write, if the client received it. Writes take effect in this order. */
  readonly logIndex?: number;
}

/** An operation that definitely had no effect and never will. */
export interface FailedOperation<Input> extends Call<Input> {
  readonly outcome: 'failed';
}

/** An indeterminate operation: it may have taken effect, may do so later, or may never. */
export interface UnknownOperation<Input> extends Call<Input> {
  readonly outcome: 'unknown';
}

/** One call, as its client saw it. */
export type Operation<Input, Output> =
  | AnsweredOperation<Input, Output>
  | FailedOperation<Input>
  | UnknownOperation<Input>;

export type History<Input, Output> = readonly Operation<Input, Output>[];
