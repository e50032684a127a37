import type { Clock } from '../../common/runtime.js';
import { Budget } from './budget.js';
import type { AnsweredOperation, Operation } from './history.js';
import type { Model } from './model.js';
import { problemOf } from './problem.js';
import { Search } from './search.js';
import { forget, prefixUpTo } from './shortest-prefix.js';

/** Shrinking only improves the report, so its budget is small. */
const MAX_STEPS_A_TRIAL = 50_000;
const MAX_STEPS = 1_000_000;
/** Sizes of the windows of most recent replies that are tried instead of the whole history. */
const WINDOWS = [16, 128];

type Answered<Input, Output> = AnsweredOperation<Input, Output>;

/** Replies that cannot all be correct, regardless of concurrent or later operations. */
export interface Contradiction<State, Input, Output> {
  readonly answers: readonly Answered<Input, Output>[];
  /** Concurrent or later operations, which may or may not have taken effect. */
  readonly others: readonly Operation<Input, Output>[];
  /** All possible preceding states. */
  readonly states: readonly State[];
}

function isFromThePast<Input, Output>({ read }: Answered<Input, Output>): boolean {
  return read?.kind === 'stale' || read?.kind === 'nonLinearizable';
}

export interface ShrinkOptions {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly timeLimitMs: number;
  readonly windows?: readonly number[];
}

class Shrinking<State, Input, Output> {
  readonly #model: Model<State, Input, Output>;
  readonly #history: readonly Operation<Input, Output>[];
  readonly #answered: readonly Answered<Input, Output>[];
  readonly #options: ShrinkOptions;
  readonly #total: Budget;

  constructor(
    model: Model<State, Input, Output>,
    history: readonly Operation<Input, Output>[],
    options: ShrinkOptions,
  ) {
    this.#model = model;
    this.#history = history;
    this.#answered = history
      .filter((operation) => operation.outcome === 'ok')
      .sort((a, b) => a.returnedMs - b.returnedMs);
    this.#options = options;
    this.#total = new Budget(options.clock, MAX_STEPS, options.timeLimitMs);
  }

  run(): Contradiction<State, Input, Output> {
    for (const size of this.#options.windows ?? WINDOWS) {
      const window = size < this.#answered.length ? this.#windowOf(size) : undefined;
      if (window !== undefined && this.#holds(window)) return this.#shrink(window);
    }
    return this.#shrink({
      answers: this.#answered,
      others: this.#history.filter(({ outcome }) => outcome === 'unknown'),
      states: [this.#model.initial],
    });
  }

  /** The last `size` replies, and all possible states before them. */
  #windowOf(size: number): Contradiction<State, Input, Output> | undefined {
    const last = this.#answered.length - size - 1;
    const answers = this.#answered.slice(last + 1);
    const stuck = answers.at(-1);
    // A stale read may reflect a state from before the window.
    if (stuck === undefined || isFromThePast(stuck)) return undefined;
    const before = prefixUpTo(this.#history, this.#answered, last);
    const budget = new Budget(this.#options.clock, MAX_STEPS, this.#options.timeLimitMs);
    const search = new Search(this.#model, problemOf(this.#model, before), budget);
    const states = search.finalStates();
    if (states === undefined) return undefined;
    const settled = new Set<Operation<Input, Output>>(this.#answered.slice(0, last + 1));
    const startMs = this.#answered[last]?.returnedMs ?? Number.NEGATIVE_INFINITY;
    const underWay = answers.filter(({ invokedMs }) => invokedMs <= startMs);
    const unknown = this.#history.filter((one) => !settled.has(one) && one.outcome === 'unknown');
    return {
      // An operation in flight may have taken effect before the window.
      answers: answers.filter((one) => !underWay.includes(one) && !isFromThePast(one)),
      others: [...unknown, ...underWay.map(forget)],
      states,
    };
  }

  #holds({ answers, others, states }: Contradiction<State, Input, Output>): boolean {
    const problem = problemOf(this.#model, [...others, ...answers]);
    const { clock, timeLimitMs } = this.#options;
    const budget = new Budget(clock, MAX_STEPS_A_TRIAL, timeLimitMs);
    const { kind } = new Search(this.#model, problem, budget, states).run();
    this.#total.steps += budget.steps;
    return kind === 'none';
  }

  #shrink(whole: Contradiction<State, Input, Output>): Contradiction<State, Input, Output> {
    let needed = whole;
    const drop = (start: number, size: number) => {
      const some = needed.answers.slice(start, start + size);
      const answers = needed.answers.filter((operation) => !some.includes(operation));
      const fewer = { ...needed, answers, others: [...needed.others, ...some.map(forget)] };
      if (!this.#holds(fewer)) return false;
      needed = fewer;
      return true;
    };
    for (let size = Math.ceil(needed.answers.length / 2); size >= 1; ) {
      const before = needed.answers.length;
      // Remove the oldest first, because the contradiction is usually near the end.
      for (let start = 0; start < needed.answers.length; ) {
        if (this.#total.reached !== undefined) return needed;
        if (!drop(start, size)) start += size;
      }
      if (size === 1 && needed.answers.length === before) break;
      size = Math.ceil(size / 2);
    }
    return needed;
  }
}

/**
 * Finds a small set of contradictory replies by removing the others. Removing a reply makes its
 * operation indeterminate, or drops it if it is read-only. `history` must be non-linearizable, and
 * only because of its last reply.
 */
export function shrinkContradiction<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: readonly Operation<Input, Output>[],
  options: ShrinkOptions,
): Contradiction<State, Input, Output> {
  return new Shrinking(model, history, options).run();
}
