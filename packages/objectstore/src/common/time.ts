import type { Runtime } from 'kontiki';

/** Resolves after the delay; rejects with the signal's reason as soon as it aborts. */
export function sleep(runtime: Runtime, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => {
      timer.cancel();
      reject(signal?.reason);
    };
    const timer = runtime.timers.schedule(delayMs, () => {
      signal?.removeEventListener('abort', abort);
      resolve();
    });
    signal?.addEventListener('abort', abort, { once: true });
  });
}

/** The pause before retry number `attempt`, from 0: it doubles from 10 ms up to `maxMs`. */
export function backoffMs(attempt: number, maxMs = 250): number {
  return Math.min(maxMs, 10 * 2 ** attempt);
}
