import { StateMachineException } from '../../protocol/exceptions.js';
import { StateMachineUnresponsiveError } from '../../statemachine/errors.js';

/**
 * Normalizes a state machine's return value to bytes or undefined. Plain JavaScript may return
 * anything, so this throws TypeError on any other value.
 */
export function resultBytesOf(value: unknown, method: string): Uint8Array | undefined {
  if (value === undefined || value === null) return undefined;
  if (value instanceof Uint8Array) return value;
  throw new TypeError(`${method} returned a ${typeof value}: expected a Uint8Array`);
}

/**
 * Returns the error as a StateMachineException if it is one, else undefined. Its class may come
 * from another copy of this package: a module loaded by the CLI uses its own `node_modules`.
 */
export function stateMachineExceptionOf(thrown: unknown): StateMachineException | undefined {
  if (thrown instanceof StateMachineException) return thrown;
  if (!(thrown instanceof Error)) return undefined;
  const { code, causeClass, causeMessage, leaderShouldStepDown } =
    thrown as Partial<StateMachineException>;
  if (code !== 'RAFT_STATE_MACHINE') return undefined;
  return new StateMachineException(undefined, causeClass ?? thrown.name, causeMessage ?? '', {
    cause: thrown,
    leaderShouldStepDown: leaderShouldStepDown ?? true,
  });
}

/**
 * True if the error blames the server rather than the request, which a state machine signals with
 * an exception of this library (in Ratis, an IOException). The RPC then fails and the client
 * retries. Any other error is returned to the client.
 */
export function isServerFault(error: Error): boolean {
  if (error instanceof StateMachineUnresponsiveError) return true;
  const { code } = error as { readonly code?: unknown };
  return typeof code === 'string' && code.startsWith('RAFT_') && code !== 'RAFT_STATE_MACHINE';
}
