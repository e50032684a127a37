import { assert } from '../../common/errors.js';
import type { Budget } from './budget.js';
import type { AnsweredOperation, Operation } from './history.js';
import type { Model } from './model.js';
import { type Problem, problemOf } from './problem.js';
import { Search, type SearchResult } from './search.js';

/**
 * The shortest non-linearizable prefix, and a linearization of everything before its last reply.
 */
export interface BadPrefix<State, Input, Output> {
  readonly operations: readonly Operation<Input, Output>[];
  readonly stuck: AnsweredOperation<Input, Output>;
  readonly linearized: readonly Operation<Input, Output>[];
  readonly state: State;
}

/** The operation as it was before its reply. */
export function forget<Input, Output>(
  operation: Operation<Input, Output>,
): Operation<Input, Output> {
  const { client, input, invokedMs } = operation;
  return { client, input, invokedMs, outcome: 'unknown' };
}

/** The calls and replies up to and including this reply. */
export function prefixUpTo<Input, Output>(
  history: readonly Operation<Input, Output>[],
  answered: readonly AnsweredOperation<Input, Output>[],
  last: number,
): Operation<Input, Output>[] {
  const endMs = answered[last]?.returnedMs ?? Number.NEGATIVE_INFINITY;
  const known = new Set<Operation<Input, Output>>(answered.slice(0, last + 1));
  return history
    .filter(({ outcome, invokedMs }) => outcome !== 'failed' && invokedMs <= endMs)
    .map((operation) => (known.has(operation) ? operation : forget(operation)));
}

/** The operations that a search has linearized. */
function inOrder<Input, Output>(
  { known, unknown }: Problem<Input, Output>,
  order: readonly number[],
): Operation<Input, Output>[] {
  const used = unknown.map(() => 0);
  return order.map((place) => {
    if (place >= 0) return known[place] as AnsweredOperation<Input, Output>;
    const unknownClass = -1 - place;
    const nth = used[unknownClass] as number;
    used[unknownClass] = nth + 1;
    return unknown[unknownClass]?.operations[nth] as Operation<Input, Output>;
  });
}

/**
 * Finds the first reply that makes the history non-linearizable. The search of the whole history
 * failed at `stuck`, so the prefix before that reply is linearizable. Undefined if the budget runs
 * out.
 */
export function shortestBadPrefix<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: readonly Operation<Input, Output>[],
  stuck: AnsweredOperation<Input, Output>,
  budget: Budget,
): BadPrefix<State, Input, Output> | undefined {
  const answered = history
    .filter((operation) => operation.outcome === 'ok')
    .sort((a, b) => a.returnedMs - b.returnedMs);
  const searchUpTo = (last: number) => {
    const problem = problemOf(model, prefixUpTo(history, answered, last));
    return { problem, result: new Search(model, problem, budget).run() };
  };
  let good = answered.indexOf(stuck) - 1;
  let bad = answered.length - 1;
  // It is usually that same reply, or one soon after it.
  for (let ahead = 1; bad - good > 1; ahead *= 2) {
    const last = Math.min(good + ahead, (good + bad) >> 1);
    const { kind } = searchUpTo(last).result;
    if (kind === 'found') {
      good = last;
    } else if (kind === 'none') {
      bad = last;
      ahead = 1;
    } else {
      return undefined;
    }
  }
  const { problem, result } = searchUpTo(good);
  const last = answered[bad];
  if (result.kind !== 'found' || last === undefined) return undefined;
  const operations = prefixUpTo(history, answered, bad);
  return {
    operations,
    stuck: last,
    linearized: inOrder(problem, result.order),
    state: result.state,
  };
}

/** A free but less exact alternative: the point where the search of the whole history got stuck. */
export function whereItStuck<State, Input, Output>(
  problem: Problem<Input, Output>,
  { order, state, stuck }: SearchResult<State>,
): BadPrefix<State, Input, Output> {
  const operation = problem.known[stuck];
  assert(operation !== undefined, 'a failed search must have a stuck operation');
  const operations = [...problem.known, ...problem.unknown.flatMap((one) => one.operations)];
  return { operations, stuck: operation, linearized: inOrder(problem, order), state };
}
