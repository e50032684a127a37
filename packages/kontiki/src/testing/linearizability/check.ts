import type { Clock } from '../../common/runtime.js';
import { nodeRuntime } from '../../runtime/index.js';
import { Budget, type Limit } from './budget.js';
import { keyOf } from './canonical.js';
import { shrinkContradiction } from './contradiction.js';
import type { AnsweredOperation, History, Operation } from './history.js';
import { logOrderFault } from './log-order.js';
import type { Model } from './model.js';
import { type Problem, problemOf } from './problem.js';
import { Search } from './search.js';
import { type BadPrefix, shortestBadPrefix, whereItStuck } from './shortest-prefix.js';
import type { Explanation, Verdict } from './verdict.js';

export interface CheckOptions {
  /** The maximum number of model calls before the verdict is `unknown`. Default: 5 million. */
  readonly maxSteps?: number;
  /** The time limit, or Infinity for none. Default: 60 seconds. */
  readonly timeLimitMs?: number;
  /** The clock for the time limit. Default: Node's. */
  readonly clock?: Pick<Clock, 'nowMs'>;
}

const MAX_STEPS = 5_000_000;
const TIME_LIMIT_MS = 60_000;

type Part<Input, Output> = readonly [string | undefined, Operation<Input, Output>[]];

function partsOf<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: History<Input, Output>,
): Part<Input, Output>[] {
  if (model.partition === undefined) return [[undefined, [...history]]];
  const parts = new Map<string, Operation<Input, Output>[]>();
  for (const operation of history) {
    const name = model.partition(operation.input);
    const part = parts.get(name);
    if (part === undefined) parts.set(name, [operation]);
    else part.push(operation);
  }
  // Check small partitions first, since they may reveal a violation quickly.
  return [...parts].sort(([, a], [, b]) => a.length - b.length);
}

function isInFlightAt<Input, Output>(
  operation: Operation<Input, Output>,
  atMs: number,
): operation is AnsweredOperation<Input, Output> {
  const { outcome, invokedMs } = operation;
  return outcome === 'ok' && invokedMs <= atMs && operation.returnedMs >= atMs;
}

interface Limits {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly maxSteps: number;
  readonly timeLimitMs: number;
}

interface Failure<State, Input, Output> {
  readonly part: Part<Input, Output>;
  /** The result of searching the whole partition. */
  readonly whole: BadPrefix<State, Input, Output>;
}

function explain<State, Input, Output>(
  model: Model<State, Input, Output>,
  { part, whole }: Failure<State, Input, Output>,
  { clock, maxSteps, timeLimitMs }: Limits,
): Explanation<Input, Output> {
  const [partition, history] = part;
  const budget = new Budget(clock, maxSteps, timeLimitMs);
  const prefix = shortestBadPrefix(model, history, whole.stuck, budget) ?? whole;
  const { operations, stuck, linearized, state } = prefix;
  return {
    partition,
    linearized,
    state: String(keyOf(state)).replace('\u0000', ''),
    stuck,
    underWay: history
      .filter((one) => isInFlightAt(one, stuck.returnedMs))
      .filter((one) => one !== stuck),
    contradiction: shrinkContradiction(model, operations, { clock, timeLimitMs }).answers,
  };
}

/**
 * Limits on the number of indeterminate operations, for the fallback searches after time runs out.
 */
const FEW = [1, 2, 4, 8];

/**
 * Whether there is a linearization in which only a few indeterminate operations took effect. An
 * unrestricted search gets lost among dozens of them, even if one explains all replies.
 */
function isSimple<State, Input, Output>(
  model: Model<State, Input, Output>,
  problem: Problem<Input, Output>,
  { clock, maxSteps, timeLimitMs }: Limits,
): boolean {
  return FEW.some((most) => {
    const budget = new Budget(clock, maxSteps / FEW.length, timeLimitMs);
    return new Search(model, problem, budget, [model.initial], most).run().kind === 'found';
  });
}

/**
 * Checks whether the operations can be totally ordered, each between its call and its reply, so
 * that the model produces the same replies. An operation with an unknown outcome may take effect at
 * any time after its call or never, a failed one never does, and a read may go wherever its
 * guarantee allows. Throws InvalidArgumentError if the history is malformed.
 */
export function checkLinearizability<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: History<Input, Output>,
  options: CheckOptions = {},
): Verdict<Input, Output> {
  const limits: Limits = {
    clock: options.clock ?? nodeRuntime().clock,
    maxSteps: options.maxSteps ?? MAX_STEPS,
    timeLimitMs: options.timeLimitMs ?? TIME_LIMIT_MS,
  };
  const newBudget = () => new Budget(limits.clock, limits.maxSteps, limits.timeLimitMs);
  let budget = newBudget();
  let stepsBefore = 0;
  const logOrder = logOrderFault(history);
  if (logOrder !== undefined) return { result: 'violation', steps: 0, logOrder };
  let first: Failure<State, Input, Output> | undefined;
  let limit: Limit | undefined;
  for (const part of partsOf(model, history)) {
    const problem = problemOf(model, part[1]);
    const result = new Search(model, problem, budget).run();
    if (result.kind === 'none') {
      const whole = whereItStuck(problem, result);
      // Report the earliest of several violations.
      if (first === undefined || whole.stuck.returnedMs < first.whole.stuck.returnedMs) {
        first = { part, whole };
      }
    } else if (result.kind === 'steps' && isSimple(model, problem, limits)) {
      stepsBefore += budget.steps;
      budget = newBudget();
    } else if (result.kind === 'steps' || result.kind === 'time') {
      limit = result.kind;
      break;
    }
  }
  const steps = stepsBefore + budget.steps;
  if (first !== undefined) {
    return { result: 'violation', steps, explanation: explain(model, first, limits) };
  }
  return limit === undefined
    ? { result: 'linearizable', steps }
    : { result: 'unknown', steps, limit };
}
