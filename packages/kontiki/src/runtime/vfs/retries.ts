import { setTimeout as sleep } from 'node:timers/promises';
import { systemCodeOf } from './errors.js';

/** Errors for resources that a process or machine lacks temporarily. */
const EXHAUSTION_CODES = ['EMFILE', 'ENFILE', 'ENOMEM'];
const IN_USE_CODES = process.platform === 'win32' ? ['EPERM', 'EACCES', 'EBUSY'] : [];
const FIRST_PAUSE_MS = 10;
const ATTEMPTS = 9;

async function retryOn<T>(codes: readonly string[], action: () => Promise<T> | T): Promise<T> {
  for (let attempt = 1, pauseMs = FIRST_PAUSE_MS; ; attempt++, pauseMs *= 2) {
    try {
      return await action();
    } catch (error) {
      if (attempt === ATTEMPTS || !codes.includes(systemCodeOf(error) ?? '')) throw error;
    }
    await sleep(pauseMs);
  }
}

/**
 * Runs an action that needs a descriptor, retrying for up to 2.5 s while none is available: a log
 * that failed to open its next file would be unusable until the server restarts.
 */
export function retryOnExhaustion<T>(action: () => Promise<T> | T): Promise<T> {
  return retryOn(EXHAUSTION_CODES, action);
}

/**
 * Windows refuses to replace an open file, and to rename a folder with one. A reader or a virus
 * scanner gets 2.5 s to close it.
 */
export function retryWhileInUse(rename: () => Promise<void>): Promise<void> {
  return retryOn(IN_USE_CODES, rename);
}
