import type { Runtime, Timer } from '../../common/runtime.js';
import { type Disturbance, Disturbances } from './disturbance.js';
import { type CallFilter, type MessageFilter, matches, type Route } from './messages.js';
import type { Interceptor, Rule } from './rules.js';

/** A stream that fault rules apply to. */
export interface DisturbedStream {
  readonly route: Pick<Route, 'kind' | 'from' | 'to'>;
  /** Fails the stream immediately. */
  breakOff(): void;
  /** Called when a rule is removed. */
  rulesChanged(): void;
}

/**
 * Injects faults into the messages between the servers of a cluster, and between servers and
 * clients. It wraps the sender's transport, so it works with any transport; see
 * `MiniCluster.links`.
 *
 * Each fault lasts until its `end` or `heal` is called. Several faults can be active at once; a
 * message is delivered when all of them allow it.
 */
export class Links {
  /** @internal */
  readonly rules = new Disturbances<Rule>(() => this.later(() => this.#rulesChanged()));
  readonly #runtime: Runtime;
  readonly #names = new Map<string, string>();
  readonly #streams = new Set<DisturbedStream>();
  #failure: unknown;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /**
   * Immediately fails new and open calls from `from` to `to` with UNAVAILABLE, as if nothing were
   * listening. This includes their replies. Calls from `to` to `from` are unaffected.
   */
  cut(filter: CallFilter = {}): Disturbance {
    const disturbance = this.rules.add({ action: 'cut', filter });
    for (const stream of [...this.#streams]) {
      if (matchesCall(filter, stream.route)) stream.breakOff();
    }
    return disturbance;
  }

  /**
   * Silently drops messages in one direction. A stream that has lost a message also loses all later
   * ones, and fails with UNAVAILABLE when the fault ends.
   */
  lose(filter: MessageFilter = {}): Disturbance {
    return this.rules.add({ action: 'lose', filter });
  }

  /** Holds messages until the fault ends, then delivers them in order. Timeouts keep running. */
  hold(filter: MessageFilter = {}): Disturbance {
    return this.rules.add({ action: 'hold', filter });
  }

  /** Delays each message by at least `delayMs`. */
  delay(delayMs: number, filter: MessageFilter = {}): Disturbance {
    return this.rules.add({ action: 'delay', filter, delayMs });
  }

  /**
   * Calls a function for each message. The message is delivered when the function's promise
   * resolves, or dropped if it resolves with `'lose'`.
   */
  intercept(filter: MessageFilter, interceptor: Interceptor): Disturbance {
    return this.rules.add({ action: 'intercept', filter, interceptor });
  }

  /** Ends all faults. */
  heal(): void {
    this.rules.clear();
  }

  /** Rethrows, once, the first error that an interceptor threw. */
  throwFailure(): void {
    const failure = this.#failure;
    this.#failure = undefined;
    if (failure !== undefined) throw failure;
  }

  /** Registers the name of the server at an address. */
  setName(address: string, name: string): void {
    this.#names.set(address, name);
  }

  /** The name of the server at an address, or the address itself if it is unknown. */
  nameOf(address: string): string {
    return this.#names.get(address) ?? address;
  }

  get isCalm(): boolean {
    return this.rules.size === 0;
  }

  /** @internal */
  isCut(route: DisturbedStream['route']): boolean {
    for (const { action, filter } of this.rules) {
      if (action === 'cut' && matchesCall(filter, route)) return true;
    }
    return false;
  }

  /** @internal */
  add(stream: DisturbedStream): void {
    this.#streams.add(stream);
  }

  /** @internal */
  remove(stream: DisturbedStream): void {
    this.#streams.delete(stream);
  }

  noteFailure(error: unknown): void {
    this.#failure ??= error;
  }

  get nowMs(): number {
    return this.#runtime.clock.nowMs();
  }

  after(delayMs: number, callback: () => void): Timer {
    return this.#runtime.timers.schedule(delayMs, callback);
  }

  /** Runs a callback in a later event-loop tick. */
  later(callback: () => void): void {
    this.#runtime.timers.defer(callback);
  }

  #rulesChanged(): void {
    for (const stream of [...this.#streams]) stream.rulesChanged();
  }
}

function matchesCall(filter: CallFilter, route: DisturbedStream['route']): boolean {
  return matches(filter, { ...route, phase: 'request' });
}
