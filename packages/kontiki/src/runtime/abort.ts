interface Listeners {
  readonly callbacks: Set<() => void>;
  readonly onAbort: () => void;
}

/** One listener per signal, however many calls share the signal: Node warns about more than ten. */
const listeners = new WeakMap<AbortSignal, Listeners>();

export function listen(signal: AbortSignal, callback: () => void): void {
  let known = listeners.get(signal);
  if (known === undefined) {
    const callbacks = new Set<() => void>();
    known = { callbacks, onAbort: () => callbacks.forEach((one) => void one()) };
    listeners.set(signal, known);
    signal.addEventListener('abort', known.onAbort, { once: true });
  }
  known.callbacks.add(callback);
}

export function unlisten(signal: AbortSignal, callback: () => void): void {
  const known = listeners.get(signal);
  known?.callbacks.delete(callback);
  if (known === undefined || known.callbacks.size > 0) return;
  listeners.delete(signal);
  signal.removeEventListener('abort', known.onAbort);
}

/**
 * Resolves with the action's result, or rejects as soon as the signal is aborted. The action goes
 * on, and if it succeeds after the abort, `undo` gets its result in the background.
 */
export function unlessAborted<Result>(
  action: Promise<Result>,
  signal: AbortSignal | undefined,
  undo?: (late: Result) => Promise<unknown> | undefined,
): Promise<Result> {
  if (signal === undefined) return action;
  return new Promise((resolve, reject) => {
    const fail = (error: unknown): void => {
      unlisten(signal, abort);
      reject(error);
    };
    const abort = (): void => fail(signal.reason);
    if (signal.aborted) abort();
    else listen(signal, abort);
    // After an abort the caller has its error already, and `undo` deals with its own.
    action
      .then((result) => {
        unlisten(signal, abort);
        return signal.aborted ? undo?.(result) : resolve(result);
      })
      .catch(fail);
  });
}
