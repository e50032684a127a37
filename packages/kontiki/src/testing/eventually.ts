import { setTimeout as sleep } from 'node:timers/promises';
import { KontikiError } from '../common/errors.js';

/**
 * A condition that a test waited for was not met in time.
 *
 * What to do: check the condition named in the message.
 */
export class ConditionTimeoutError extends KontikiError {
  readonly code = 'KONTIKI_CONDITION_TIMEOUT';
}

const POLL_MS = 5;
/**
 * The default timeout of waits in tests. It is generous for very busy machines, and costs nothing
 * when the condition is met.
 */
export const WAIT_MS = 60_000;

/**
 * Polls `condition` until it returns something other than undefined or false, and resolves with
 * that value. Rejects with ConditionTimeoutError, or with the error that the condition throws.
 */
export async function eventually<T>(
  what: string | (() => string),
  condition: () => T | undefined | false | Promise<T | undefined | false>,
  timeoutMs = WAIT_MS,
): Promise<T> {
  const untilMs = performance.now() + timeoutMs;
  for (;;) {
    const value = await condition();
    if (value !== undefined && value !== false) return value;
    if (performance.now() >= untilMs) {
      const text = typeof what === 'string' ? what : what();
      throw new ConditionTimeoutError(`not so after ${timeoutMs} ms: ${text}`);
    }
    await sleep(POLL_MS);
  }
}
