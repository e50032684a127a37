import { listen, unlisten } from '../runtime/abort.js';

/** Only the signal of a caller's options, for the calls made on its behalf. */
export function signalOf(options: { readonly signal?: AbortSignal | undefined } | undefined): {
  readonly signal?: AbortSignal;
} {
  return options?.signal === undefined ? {} : { signal: options.signal };
}

/**
 * Runs `action` with a controller that is aborted when any of the signals is. Unlike
 * `AbortSignal.any`, it leaves nothing behind on a signal that outlives the action.
 */
export async function withSignals<T>(
  signals: readonly (AbortSignal | undefined)[],
  action: (controller: AbortController) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  const given = signals.filter((signal) => signal !== undefined);
  const abort = () => controller.abort(given.find(({ aborted }) => aborted)?.reason);
  if (given.some(({ aborted }) => aborted)) abort();
  for (const signal of given) listen(signal, abort);
  try {
    return await action(controller);
  } finally {
    for (const signal of given) unlisten(signal, abort);
  }
}
