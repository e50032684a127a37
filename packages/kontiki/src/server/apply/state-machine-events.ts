import { messageOf, toError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { StateMachine, StateMachineEvents } from '../../statemachine/types.js';

/**
 * Notifies a state machine of an event (spec: consensus 6.2). Errors are logged and otherwise
 * ignored. The two events that are part of applying an entry do not go through here: an error in
 * them fails the division, as one in `applyTransaction` does.
 */
export function notifyStateMachine(
  to: { readonly stateMachine: StateMachine; readonly logger: Logger },
  callback: (events: StateMachineEvents) => unknown,
): void {
  const { events } = to.stateMachine;
  if (events === undefined) return;
  try {
    logRejection(callback(events), 'an event', to.logger);
  } catch (error) {
    to.logger.log('error', `an event failed: ${messageOf(error)}`, { error: toError(error) });
  }
}

/**
 * Logs the rejection of a void callback. TypeScript accepts an async function there, and its
 * unhandled rejection would terminate the process.
 */
export function logRejection(result: unknown, what: string, logger: Logger): void {
  if (typeof (result as PromiseLike<unknown> | undefined)?.then !== 'function') return;
  Promise.resolve(result).catch((error: unknown) => {
    logger.log('error', `${what} failed: ${messageOf(error)}`, { error: toError(error) });
  });
}
