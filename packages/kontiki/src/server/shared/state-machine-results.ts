import { StateMachineException } from '../../protocol/exceptions.js';
import { StateMachineUnresponsiveError } from '../../statemachine/errors.js';

/**
 * What a state machine means by an answer: bytes, or nothing. Machines in plain JavaScript may
 * answer anything. Throws TypeError on what can't be sent.
 */
export function answerOf(answer: unknown, method: string): Uint8Array | undefined {
  if (answer === undefined || answer === null) return undefined;
  if (answer instanceof Uint8Array) return answer;
  throw new TypeError(`${method} answered with a ${typeof answer}: bytes are wanted`);
}

/**
 * The exception by which a state machine refuses something; undefined for any other error. The
 * class may come from another copy of this package: a module that the command loads has the one of
 * its own `node_modules`.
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
 * Whether a state machine says by an exception of this library, as by an IOException in Java, that
 * its server is at fault and not the request: the call ends, and clients try again. Anything else
 * that it throws is told to the client.
 */
export function isServerFault(error: Error): boolean {
  if (error instanceof StateMachineUnresponsiveError) return true;
  const { code } = error as { readonly code?: unknown };
  return typeof code === 'string' && code.startsWith('RAFT_') && code !== 'RAFT_STATE_MACHINE';
}
