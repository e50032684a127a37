import type { Timers } from '../common/runtime.js';

const FIRST_PAUSE_MS = 10;
const ATTEMPTS = 9;

/**
 * Carries out what must not be left undone, again and again while it fails, for some 2.5 s: most
 * troubles of disks, and a lack of descriptors, are over by then. Rejects with the last error.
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
