import { listen, unlisten } from '../runtime/abort.js';

const unset = (): void => undefined;

/** A promise that is settled once, from outside or by the caller's AbortSignal. */
export class AbortableDeferred<T> {
  readonly promise: Promise<T>;
  #resolve: (value: T) => void = unset;
  #reject: (reason: Error) => void = unset;
  #signal: AbortSignal | undefined;
  #onAbort: (() => void) | undefined;
  #settled = false;

  constructor() {
    this.promise = new Promise<T>((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  get isSettled(): boolean {
    return this.#settled;
  }

  get isAbortable(): boolean {
    return this.#signal !== undefined;
  }

  /** Rejects with the signal's reason as soon as it is aborted, and calls `onAbort`. */
  listenTo(signal: AbortSignal, onAbort: (() => void) | undefined): void {
    const abort = () => {
      if (this.#settled) return;
      this.reject(abortReason(signal));
      onAbort?.();
    };
    if (signal.aborted) {
      abort();
      return;
    }
    this.#signal = signal;
    this.#onAbort = abort;
    listen(signal, abort);
  }

  resolve(value: T): void {
    if (this.#settled) return;
    this.#settle();
    this.#resolve(value);
  }

  reject(error: Error): void {
    if (this.#settled) return;
    this.#settle();
    this.#reject(error);
  }

  #settle(): void {
    this.#settled = true;
    if (this.#signal === undefined || this.#onAbort === undefined) return;
    unlisten(this.#signal, this.#onAbort);
    this.#signal = undefined;
    this.#onAbort = undefined;
  }
}

/** The reason of an aborted signal: an AbortError unless the user supplied another Error. */
function abortReason(signal: AbortSignal): Error {
  const reason: unknown = signal.reason;
  return reason instanceof Error ? reason : new DOMException(String(reason), 'AbortError');
}
