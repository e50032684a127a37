import type { CallOptions } from '../client/request-types.js';
import type { Runtime, Timer } from '../common/runtime.js';

/** The reason of a signal whose deadline has passed. */
export const EXPIRED = new Error('the deadline has passed');

/** The share of its timeout by which a call may time out late. */
const SLACK = 0.01;

/** Bounds one call. */
export interface Limit {
  readonly call: CallOptions;
  /** Called once, when the call has settled. */
  release(): void;
}

/** One signal and one timer, shared by the calls that begin at about the same time. */
class SharedLimit implements Limit {
  readonly call: CallOptions;
  readonly #controller = new AbortController();
  readonly #timer: Timer;
  #users = 0;
  #isOpen = true;

  constructor({ timers }: Runtime, delayMs: number) {
    this.call = { signal: this.#controller.signal };
    this.#timer = timers.schedule(delayMs, () => this.abort(EXPIRED), true);
  }

  use(): this {
    this.#users++;
    return this;
  }

  abort(reason: unknown): void {
    this.#controller.abort(reason);
  }

  release(): void {
    if (--this.#users === 0 && !this.#isOpen) this.#timer.cancel();
  }

  /** No further call will use it. */
  close(): void {
    this.#isOpen = false;
    if (this.#users === 0) this.#timer.cancel();
  }
}

/** The deadlines of a client's calls. A signal for each call would cost more than the call. */
export class Deadlines {
  readonly #runtime: Runtime;
  #current: { limit: SharedLimit; timeoutMs: number; untilMs: number } | undefined;
  /** The limits that follow each signal of the user. Node warns about more than ten listeners. */
  readonly #followers = new WeakMap<AbortSignal, Followers>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** The call's signal aborts with EXPIRED after `timeoutMs`, or as `signal` does. */
  limit(timeoutMs: number, signal: AbortSignal | undefined): Limit {
    if (timeoutMs === Number.POSITIVE_INFINITY || signal?.aborted) {
      return { call: signal === undefined ? {} : { signal }, release: () => undefined };
    }
    if (signal !== undefined) return this.#following(signal, timeoutMs);
    const nowMs = this.#runtime.clock.nowMs();
    if (this.#current?.timeoutMs !== timeoutMs || nowMs >= this.#current.untilMs) {
      this.#current?.limit.close();
      const limit = new SharedLimit(this.#runtime, timeoutMs * (1 + SLACK));
      this.#current = { limit, timeoutMs, untilMs: nowMs + timeoutMs * SLACK };
    }
    return this.#current.limit.use();
  }

  #following(signal: AbortSignal, timeoutMs: number): Limit {
    const limit = new SharedLimit(this.#runtime, timeoutMs);
    const followers = this.#followers.get(signal) ?? new Followers(signal);
    this.#followers.set(signal, followers);
    followers.add(limit);
    const release = () => {
      limit.close();
      followers.delete(limit);
    };
    return { call: limit.call, release };
  }
}

/** Listens to a signal only while calls follow it. */
class Followers {
  readonly #signal: AbortSignal;
  readonly #limits = new Set<SharedLimit>();
  readonly #onAbort = () => {
    for (const limit of this.#limits) limit.abort(this.#signal.reason);
  };

  constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  add(limit: SharedLimit): void {
    if (this.#limits.size === 0) this.#signal.addEventListener('abort', this.#onAbort);
    this.#limits.add(limit);
  }

  delete(limit: SharedLimit): void {
    this.#limits.delete(limit);
    if (this.#limits.size === 0) this.#signal.removeEventListener('abort', this.#onAbort);
  }
}
