import type { Runtime } from '../../common/runtime.js';
import { StateMachineUnresponsiveError } from '../../statemachine/errors.js';

interface OpenCall {
  readonly what: string;
  giveUp(error: Error): void;
}

/** How long an answer is waited for that is asked after the others were given up. */
const LAST_WAIT_MS = 1000;

/**
 * The answers of a state machine that its division waits for. One that never comes must not keep
 * the division from closing: those that are open can be given up. Whoever waits goes on with a
 * StateMachineUnresponsiveError then, and an answer that comes after all changes nothing any more.
 */
export class StateMachineCalls {
  readonly #runtime: Runtime;
  readonly #open = new Set<OpenCall>();
  #waiting: { readonly prefix: string; readonly resolve: () => void }[] = [];
  #failure: StateMachineUnresponsiveError | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Answers were given up: the state machine is asked for no more than to close. */
  get isGivenUp(): boolean {
    return this.#failure !== undefined;
  }

  /** Rejects with what the state machine throws, or when it is given up. */
  async run<T>(what: string, call: () => Promise<T> | T): Promise<T> {
    return this.wait(what, Promise.resolve(call()));
  }

  /** The same for an answer that is under way. */
  wait<T>(what: string, answer: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const call: OpenCall = { what, giveUp: reject };
      this.#open.add(call);
      const settle = (): void => {
        timer?.cancel();
        if (this.#open.delete(call)) this.#tellIdle();
      };
      const failure = this.#failure;
      const timer =
        failure === undefined
          ? undefined
          : this.#runtime.timers.schedule(LAST_WAIT_MS, () => {
              reject(failure);
              settle();
            });
      Promise.resolve(answer).then(
        (value) => {
          // Who waits for this one comes before who waits for all.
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

  /** Resolves when every call whose name begins with `prefix` is answered or given up. */
  settled(prefix = ''): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push({ prefix, resolve });
      this.#tellIdle();
    });
  }

  /** Gives up what is open, and `applies` that are: the error says what it was. */
  giveUp(afterMs: number, applies: number): StateMachineUnresponsiveError {
    const counts = new Map<string, number>();
    if (applies > 0) counts.set('applyTransaction', applies);
    for (const { what } of this.#open) counts.set(what, (counts.get(what) ?? 0) + 1);
    const error = new StateMachineUnresponsiveError(afterMs, counts);
    this.#failure = error;
    for (const call of this.#open) call.giveUp(error);
    this.#open.clear();
    this.#tellIdle();
    return error;
  }

  #tellIdle(): void {
    if (this.#waiting.length === 0) return;
    const open = [...this.#open];
    this.#waiting = this.#waiting.filter(({ prefix, resolve }) => {
      if (open.some(({ what }) => what.startsWith(prefix))) return true;
      resolve();
      return false;
    });
  }
}
