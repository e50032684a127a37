import { canonical } from './canonical.js';
import type { Operation } from './history.js';
import type { Model } from './model.js';
import type { Explanation, Verdict } from './verdict.js';

const SHOWN = 12;

/** Formats an operation as one line. */
export function describeOperation<State, Input, Output>(
  model: Model<State, Input, Output>,
  operation: Operation<Input, Output>,
): string {
  const { client, input, invokedMs, read, outcome } = operation;
  const output = outcome === 'ok' ? operation.output : undefined;
  const what =
    model.describe?.(input, output) ??
    (outcome === 'ok' ? `${canonical(input)} -> ${canonical(output)}` : canonical(input));
  const least = read?.kind === 'stale' ? ` from index ${read.minIndex}` : '';
  const guarantee =
    read === undefined || read.kind === 'linearizable' ? '' : `, ${read.kind}${least}`;
  if (outcome !== 'ok') return `${client}: ${what} [${invokedMs}, ${outcome}]${guarantee}`;
  const { returnedMs, logIndex } = operation;
  const place = logIndex === undefined ? '' : `, log index ${logIndex}`;
  return `${client}: ${what} [${invokedMs}, ${returnedMs}]${place}${guarantee}`;
}

function list<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
): string[] {
  const hidden = Math.max(0, operations.length - SHOWN);
  const shown = operations.slice(hidden).map((one) => `  ${describeOperation(model, one)}`);
  return hidden === 0 ? shown : [`  (${hidden} more before)`, ...shown];
}

function describeExplanation<State, Input, Output>(
  model: Model<State, Input, Output>,
  explanation: Explanation<Input, Output>,
): string[] {
  const { partition, linearized, state, stuck, underWay, contradiction } = explanation;
  const of = partition === undefined ? '' : ` of ${JSON.stringify(partition)}`;
  const others = underWay.length === 0 ? [] : ['in flight at that time:', ...list(model, underWay)];
  return [
    `this reply${of} is impossible:`,
    `  ${describeOperation(model, stuck)}`,
    `the longest linearizable prefix, ${linearized.length} operations, leads to ${state}:`,
    ...list(model, linearized),
    ...others,
    'these contradict each other:',
    ...list(model, contradiction),
  ];
}

/** Formats a verdict as human-readable text. */
export function describeVerdict<State, Input, Output>(
  model: Model<State, Input, Output>,
  verdict: Verdict<Input, Output>,
): string {
  const { result, steps } = verdict;
  const head = `${model.name}: ${result} after ${steps} steps`;
  if (result === 'linearizable') return head;
  if (result === 'unknown') return `${head}, the limit of ${verdict.limit}`;
  if ('logOrder' in verdict) {
    const { earlier, later, reason } = verdict.logOrder;
    return [`${head}: ${reason}`, ...list(model, [earlier, later])].join('\n');
  }
  return [head, ...describeExplanation(model, verdict.explanation)].join('\n');
}
