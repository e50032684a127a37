import { listen, unlisten } from '../client/abortable-deferred.js';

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

/**
 * Resolves with the action's result, or rejects as soon as the signal is aborted. An action that
 * succeeds after the abort is undone in the background.
 */
export async function unlessAborted<T>(
  action: Promise<T>,
  signal: AbortSignal | undefined,
  undo?: (late: T) => Promise<unknown> | undefined,
): Promise<T> {
  if (signal === undefined) return action;
  let abort: () => void = () => undefined;
  const aborted = new Promise<never>((_, reject) => {
    abort = () => reject(signal.reason);
  });
  listen(signal, abort);
  if (signal.aborted) abort();
  try {
    return await Promise.race([action, aborted]);
  } catch (error) {
    // The caller has its error already, and `undo` deals with its own.
    if (signal.aborted) void action.then(undo).catch(() => undefined);
    throw error;
  } finally {
    unlisten(signal, abort);
  }
}
