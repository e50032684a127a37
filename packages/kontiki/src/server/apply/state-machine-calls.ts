import type { Runtime } from '../../common/runtime.js';
import { StateMachineUnresponsiveError } from '../../statemachine/errors.js';

interface OpenCall {
  readonly what: string;
  giveUp(error: Error): void;
}

/** The timeout of a call made after earlier calls were abandoned. */
const LAST_WAIT_MS = 1000;

/**
 * Tracks a division's pending state machine calls, so that a call that never returns cannot block
 * the close. An abandoned call rejects with StateMachineUnresponsiveError, and its late result is
 * ignored.
 */
export class StateMachineCalls {
  readonly #runtime: Runtime;
  readonly #open = new Set<OpenCall>();
  #waiting: { readonly prefix: string; readonly resolve: () => void }[] = [];
  #failure: StateMachineUnresponsiveError | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** True once calls were abandoned. After that, only `close` is called on the state machine. */
  get isAbandoned(): boolean {
    return this.#failure !== undefined;
  }

  /** Makes a call. Rejects if the state machine throws or the call is abandoned. */
  async run<T>(what: string, call: () => Promise<T> | T): Promise<T> {
    return this.wait(what, Promise.resolve(call()));
  }

  /** Like `run`, for a call that is already in flight. */
  wait<T>(what: string, result: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const call: OpenCall = { what, giveUp: reject };
      this.#open.add(call);
      const settle = (): void => {
        timer?.cancel();
        if (this.#open.delete(call)) this.#notifyIdle();
      };
      const failure = this.#failure;
      const timer =
        failure === undefined
          ? undefined
          : this.#runtime.timers.schedule(LAST_WAIT_MS, () => {
              reject(failure);
              settle();
            });
      Promise.resolve(result).then(
        (value) => {
          // Resolve this call before waking those waiting in `settled`.
          resolve(value);
          settle();
        },
        (error) => {
          reject(error);
          settle();
        },
      );
    });
  }

  /** The name of the oldest pending call that has one of these names. */
  oldestOf(names: readonly string[]): string | undefined {
    return this.#open.values().find(({ what }) => names.includes(what))?.what;
  }

  /** Resolves when every call whose name starts with `prefix` has completed or been abandoned. */
  settled(prefix = ''): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push({ prefix, resolve });
      this.#notifyIdle();
    });
  }

  /** Abandons the pending calls. The returned error lists them and the `applies` in flight. */
  giveUp(afterMs: number, applies: number): StateMachineUnresponsiveError {
    const counts = new Map<string, number>();
    if (applies > 0) counts.set('applyTransaction', applies);
    for (const { what } of this.#open) counts.set(what, (counts.get(what) ?? 0) + 1);
    const error = new StateMachineUnresponsiveError(afterMs, counts);
    this.#failure = error;
    for (const call of this.#open) call.giveUp(error);
    this.#open.clear();
    this.#notifyIdle();
    return error;
  }

  #notifyIdle(): void {
    if (this.#waiting.length === 0) return;
    const open = [...this.#open];
    this.#waiting = this.#waiting.filter(({ prefix, resolve }) => {
      if (open.some(({ what }) => what.startsWith(prefix))) return true;
      resolve();
      return false;
    });
  }
}
