import { AnswerTooLargeError, LeaseLostError } from './errors.js';
import {
  type CommandResult,
  type Operation,
  type OperationResult,
  Problem,
  type Transaction,
} from './store/gen/store_pb.js';
import { StoreItem } from './store-item.js';
import type { StoreItems, TransactionOutcome } from './transaction.js';

/** Fills in the value of a put, which servers do not send back. */
function withWritten(result: OperationResult, asked: Operation | undefined): OperationResult {
  const operation = asked?.operation;
  if (operation?.case !== 'put' || operation.value.touch) return result;
  // Copy, because the caller may reuse its buffer.
  for (const item of result.items) item.value = new Uint8Array(operation.value.value);
  return result;
}

export function itemsOf({ items, more }: OperationResult): StoreItems {
  return { items: items.map((item) => new StoreItem(item)), more };
}

/** What a transaction did. Throws if the servers did not execute it. */
export function outcomeOf(asked: Transaction, result: CommandResult): TransactionOutcome {
  if (result.problem === Problem.LEASE_NOT_FOUND) throw new LeaseLostError('the lease has ended');
  if (result.problem === Problem.ANSWER_TOO_LARGE) {
    throw new AnswerTooLargeError(
      'the transaction would read, write or delete too much: nothing was changed',
    );
  }
  const { succeeded = false, results = [] } = result.transaction ?? {};
  const operations = succeeded ? asked.operations : asked.otherwise;
  const known = results.map((one, i) => withWritten(one, operations[i]));
  return { succeeded, revision: result.revision, results: known.map(itemsOf) };
}
