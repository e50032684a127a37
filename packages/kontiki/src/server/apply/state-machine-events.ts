import { messageOf, toError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { StateMachine, StateMachineEvents } from '../../statemachine/types.js';

/**
 * Tells a state machine of an event (spec: consensus 6.2). What it throws is its own affair: it is
 * logged, and nothing stops for it. (The two events that belong to applying an entry are not told
 * by this: there a throw loses the division, as one of `applyTransaction` does.)
 */
export function notifyStateMachine(
  to: { readonly stateMachine: StateMachine; readonly logger: Logger },
  tell: (events: StateMachineEvents) => unknown,
): void {
  const { events } = to.stateMachine;
  if (events === undefined) return;
  try {
    logRejection(tell(events), 'an event', to.logger);
  } catch (error) {
    to.logger.log('error', `an event failed: ${messageOf(error)}`, { error: toError(error) });
  }
}

/**
 * For what answers with nothing. TypeScript takes an async function for it, too; if that rejected
 * and nobody listened, the process would end.
 */
export function logRejection(answer: unknown, what: string, logger: Logger): void {
  if (typeof (answer as PromiseLike<unknown> | undefined)?.then !== 'function') return;
  Promise.resolve(answer).catch((error: unknown) => {
    logger.log('error', `${what} failed: ${messageOf(error)}`, { error: toError(error) });
  });
}
