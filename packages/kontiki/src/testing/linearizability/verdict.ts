import type { Limit } from './budget.js';
import type { AnsweredOperation, Operation } from './history.js';
import type { LogOrderFault } from './log-order.js';

/** Explains a violation: the linearizable prefix, and the first reply that fits nowhere. */
export interface Explanation<Input, Output> {
  /** The partition, if the model has partitions. */
  readonly partition: string | undefined;
  /** The longest linearizable prefix of the history, in a valid order. */
  readonly linearized: readonly Operation<Input, Output>[];
  /** The state after that prefix, as text. */
  readonly state: string;
  /** The operation whose reply is impossible after any order of the preceding operations. */
  readonly stuck: AnsweredOperation<Input, Output>;
  /** The other operations that were in flight when the stuck one completed. */
  readonly underWay: readonly AnsweredOperation<Input, Output>[];
  /**
   * A small set of replies, including the stuck one, that cannot all be correct in any possible
   * preceding state, regardless of concurrent operations. The set is minimal unless a limit ended
   * the shrinking.
   */
  readonly contradiction: readonly AnsweredOperation<Input, Output>[];
}

export type Verdict<Input, Output> =
  | { readonly result: 'linearizable'; readonly steps: number }
  | {
      readonly result: 'violation';
      readonly steps: number;
      readonly explanation: Explanation<Input, Output>;
    }
  | {
      readonly result: 'violation';
      readonly steps: number;
      readonly logOrder: LogOrderFault<Input, Output>;
    }
  /** The search reached a limit before it had a verdict. */
  | { readonly result: 'unknown'; readonly steps: number; readonly limit: Limit };
