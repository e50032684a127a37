import type { RaftClient } from '../../client/index.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { type Expression, variable } from './expression.js';
import { decodeValue, encodeAssignment, encodeExpression } from './messages.js';

/**
 * Assigns a variable, in order with the client's other asynchronous writes. Resolves with the
 * value, or undefined if the assignment removed the variable.
 */
export async function assign(
  client: RaftClient,
  name: string,
  expression: Expression,
): Promise<number | undefined> {
  const reply = await client.async().send(encodeAssignment({ name, expression }));
  return decodeValue(reply.message);
}

/** Evaluates an expression with a linearizable read, on the leader or on the given server. */
export async function evaluateAt(
  client: RaftClient,
  expression: Expression,
  serverId?: RaftPeerId,
): Promise<number | undefined> {
  const options = serverId === undefined ? {} : { serverId };
  return decodeValue(
    (await client.io().sendReadOnly(encodeExpression(expression), options)).message,
  );
}

/** Reads a variable, like `evaluateAt`. Rejects if it is not defined. */
export function getVariable(
  client: RaftClient,
  name: string,
  serverId?: RaftPeerId,
): Promise<number | undefined> {
  return evaluateAt(client, variable(name), serverId);
}
