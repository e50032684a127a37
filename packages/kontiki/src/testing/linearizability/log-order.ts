import type { AnsweredOperation, History } from './history.js';

/** Two replies that cannot both be correct. */
export interface LogOrderFault<Input, Output> {
  readonly earlier: AnsweredOperation<Input, Output>;
  readonly later: AnsweredOperation<Input, Output>;
  readonly reason: 'one place for two writes' | 'called after the answer of a later place';
}

type Indexed<Input, Output> = AnsweredOperation<Input, Output> & { readonly logIndex: number };

/**
 * Checks log indices against each other and against real time, across all partitions: a write
 * called after another write's reply must have a higher index (spec: I-18).
 */
export function logOrderFault<Input, Output>(
  history: History<Input, Output>,
): LogOrderFault<Input, Output> | undefined {
  const indexed: Indexed<Input, Output>[] = [];
  for (const operation of history) {
    if (operation.outcome !== 'ok' || operation.logIndex === undefined) continue;
    indexed.push({ ...operation, logIndex: operation.logIndex });
  }
  indexed.sort((a, b) => a.logIndex - b.logIndex);
  let previous: Indexed<Input, Output> | undefined;
  let latestCall: Indexed<Input, Output> | undefined;
  for (const operation of indexed) {
    if (previous?.logIndex === operation.logIndex) {
      return { earlier: previous, later: operation, reason: 'one place for two writes' };
    }
    if (latestCall !== undefined && operation.returnedMs < latestCall.invokedMs) {
      const reason = 'called after the answer of a later place';
      return { earlier: latestCall, later: operation, reason };
    }
    if (latestCall === undefined || operation.invokedMs > latestCall.invokedMs) {
      latestCall = operation;
    }
    previous = operation;
  }
  return undefined;
}
