import { setTimeout as sleep } from 'node:timers/promises';
import { systemCodeOf } from './errors.js';

/** Errors for resources that a process or machine lacks temporarily. */
const EXHAUSTION_CODES = ['EMFILE', 'ENFILE', 'ENOMEM'];
const FIRST_PAUSE_MS = 10;
const ATTEMPTS = 9;

/**
 * Runs an action that needs a descriptor, retrying for up to 2.5 s while none is available: a log
 * that failed to open its next file would be unusable until the server restarts.
 */
export async function retryOnExhaustion<T>(action: () => Promise<T> | T): Promise<T> {
  for (let attempt = 1, pauseMs = FIRST_PAUSE_MS; ; attempt++, pauseMs *= 2) {
    try {
      return await action();
    } catch (error) {
      if (attempt === ATTEMPTS || !EXHAUSTION_CODES.includes(systemCodeOf(error) ?? ''))
        throw error;
    }
    await sleep(pauseMs);
  }
}
