import { create } from '@bufbuild/protobuf';
import { type Claim, type Command, CommandSchema, Relation } from './gen/store_pb.js';
import { claimKeyOf, type QueueIndex } from './queue-index.js';

/** The claim that a command consists of, if it does. */
export function claimOf({ command }: Command): Claim | undefined {
  if (command.case !== 'transaction') return undefined;
  const { conditions, operations, otherwise } = command.value;
  const only = operations[0]?.operation;
  const isAlone = conditions.length + otherwise.length === 0 && operations.length === 1;
  return isAlone && only?.case === 'claim' ? only.value : undefined;
}

/**
 * Turns a claim into an ordinary transaction on the oldest free message. Only that is logged, so
 * members that do not know claims can apply it. Its results are the message, the claim's item, and
 * the next free message if there is one.
 *
 * With no free message the transaction is empty. It is logged all the same, so that the retry cache
 * stops a delayed copy of the request from claiming a message that nobody would receive.
 */
export function resolveClaim(
  { queue, leaseId }: Claim,
  index: Pick<QueueIndex, 'oldest'>,
): { readonly command: Command; readonly message: string | undefined } {
  const [message, next] = index.oldest(queue, 2);
  if (message === undefined) {
    return {
      message,
      command: create(CommandSchema, { command: { case: 'transaction', value: {} } }),
    };
  }
  const claim = claimKeyOf(queue, message);
  const operand = { case: 'revision', value: 0 } as const;
  const peek = (key: string) =>
    ({ operation: { case: 'range', value: { key, keysOnly: true } } }) as const;
  const command = create(CommandSchema, {
    command: {
      case: 'transaction',
      value: {
        conditions: [
          { key: message, relation: Relation.GREATER, operand },
          { key: claim, relation: Relation.EQUAL, operand },
        ],
        operations: [
          { operation: { case: 'put', value: { key: message, touch: true } } },
          { operation: { case: 'put', value: { key: claim, leaseId } } },
          ...(next === undefined ? [] : [peek(next)]),
        ],
      },
    },
  });
  return { command, message };
}
