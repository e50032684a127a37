/**
 * Lets many waits share one listener of a signal. A coded block is written to or read from up to
 * all its shards at once, under a signal that may be the caller's own. Node takes more than ten
 * listeners for a leak and prints a warning, and the caller's limit is not ours to raise.
 */
type Listener = () => void;

const shared = new WeakMap<AbortSignal, { listeners: Set<Listener>; notify: Listener }>();

export function addAbortListener(signal: AbortSignal | undefined, listener: Listener): void {
  if (signal === undefined) return;
  const known = shared.get(signal);
  if (known !== undefined) {
    known.listeners.add(listener);
    return;
  }
  const listeners = new Set([listener]);
  const notify = (): void => {
    for (const one of listeners) one();
  };
  shared.set(signal, { listeners, notify });
  signal.addEventListener('abort', notify, { once: true });
}

export function removeAbortListener(signal: AbortSignal | undefined, listener: Listener): void {
  const known = signal && shared.get(signal);
  if (!signal || !known?.listeners.delete(listener) || known.listeners.size > 0) return;
  shared.delete(signal);
  signal.removeEventListener('abort', known.notify);
}
