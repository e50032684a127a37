import type { Timers } from '../common/runtime.js';

const FIRST_PAUSE_MS = 10;
const ATTEMPTS = 9;

/**
 * Retries an essential action with back-off for about 2.5 s, which outlasts most transient disk
 * errors and descriptor shortages. Rejects with the last error.
 */
export async function retryWithBackoff<T>(timers: Timers, action: () => Promise<T>): Promise<T> {
  for (let attempt = 1, pauseMs = FIRST_PAUSE_MS; ; attempt++, pauseMs *= 2) {
    try {
      return await action();
    } catch (error) {
      if (attempt === ATTEMPTS) throw error;
    }
    await new Promise<void>((resolve) => {
      timers.schedule(pauseMs, resolve);
    });
  }
}
