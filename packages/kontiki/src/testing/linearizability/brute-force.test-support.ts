import type { AnsweredOperation, History, Operation } from './history.js';
import type { Model } from './model.js';

/** Whether `b` must precede `a`, taken directly from the definitions. */
function mustPrecede<Input, Output>(
  b: AnsweredOperation<Input, Output>,
  a: Operation<Input, Output>,
  changesNothing: (operation: Operation<Input, Output>) => boolean,
): boolean {
  const kind = a.read?.kind ?? 'linearizable';
  const fromThePast = kind === 'stale' || kind === 'nonLinearizable';
  if (!fromThePast && b.returnedMs < a.invokedMs) return true;
  if (a.read?.kind === 'stale' && b.logIndex !== undefined) return b.logIndex <= a.read.minIndex;
  if (kind === 'readAfterWrite' && b.client === a.client && b.invokedMs < a.invokedMs) {
    return !changesNothing(b);
  }
  if (a.outcome !== 'ok' || a.logIndex === undefined || b.logIndex === undefined) return false;
  return b.logIndex < a.logIndex;
}

/** Tries every order of every subset of operations. Only for very small histories. */
export function isLinearizableByForce<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: History<Input, Output>,
): boolean {
  const isSame = model.isSameOutput ?? ((a: Output, b: Output) => Object.is(a, b));
  const changesNothing = (operation: Operation<Input, Output>) =>
    model.changesNothing?.(operation.input, undefined) ?? false;
  const partOf = (operation: Operation<Input, Output>) => model.partition?.(operation.input) ?? '';
  const states = new Map<string, State>();
  const search = (left: readonly Operation<Input, Output>[]): boolean => {
    if (left.every(({ outcome }) => outcome !== 'ok')) return true;
    return left.some((one) => {
      const others = left.filter((other) => other !== one);
      const isTooSoon = others.some(
        (other) => other.outcome === 'ok' && mustPrecede(other, one, changesNothing),
      );
      if (isTooSoon) return false;
      const part = partOf(one);
      const before = states.get(part) ?? model.initial;
      const step = model.apply(before, one.input);
      if (one.outcome === 'ok' && !isSame(step.output, one.output)) return false;
      states.set(part, step.state);
      const found = search(others);
      states.set(part, before);
      return found;
    });
  };
  return search(history.filter(({ outcome }) => outcome !== 'failed'));
}
