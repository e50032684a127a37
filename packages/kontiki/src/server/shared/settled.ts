import { toError } from '../../common/errors.js';
import type { Timers } from '../../common/runtime.js';

/** Resolves when `work` settles (to its error if it failed), or after `limitMs`. */
export function settledWithin(
  work: Promise<void>,
  limitMs: number,
  timers: Timers,
): Promise<unknown> {
  return new Promise((resolve) => {
    const timer = timers.schedule(limitMs, () => resolve(undefined));
    const end = (error?: unknown): void => {
      timer.cancel();
      resolve(error);
    };
    work.then(() => end(), end);
  });
}

/** Lets started work be awaited later without causing an unhandled rejection in the meantime. */
export function settled(work: Promise<void> | undefined): () => Promise<void> {
  const result = Promise.resolve(work).then(
    () => undefined,
    (error: unknown) => toError(error),
  );
  return async () => {
    const error = await result;
    if (error !== undefined) throw error;
  };
}
