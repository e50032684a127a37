import type { Runtime, Timer } from '../../common/runtime.js';
import { type Disturbance, Disturbances } from './disturbance.js';
import { type CallFilter, type MessageFilter, matches, type Route } from './messages.js';
import type { Interceptor, Rule } from './rules.js';

/** A stream that rules can reach. */
export interface DisturbedStream {
  readonly route: Pick<Route, 'kind' | 'from' | 'to'>;
  /** It fails at once. */
  breakOff(): void;
  /** A rule is gone. */
  rulesChanged(): void;
}

/**
 * What happens to the messages between the servers of a cluster, and between them and its clients.
 * It reaches every message, whatever the transport, as its sender's transport is wrapped; see
 * `MiniCluster.links`.
 *
 * Each method begins a disturbance; it lasts until its `end`, or until `heal`. Several can be in
 * force; a message goes on when all let it.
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
   * Fails calls at once with UNAVAILABLE, open ones too, as if nobody listened: calls that `from`
   * makes to `to`, whose replies are cut with them. Calls of `to` to `from` go on.
   */
  cut(filter: CallFilter = {}): Disturbance {
    const disturbance = this.rules.add({ action: 'cut', filter });
    for (const stream of [...this.#streams]) {
      if (matchesCall(filter, stream.route)) stream.breakOff();
    }
    return disturbance;
  }

  /**
   * Loses messages without a word, in one direction. A stream that has lost one loses all that
   * follows, and fails with UNAVAILABLE when the disturbance is over.
   */
  lose(filter: MessageFilter = {}): Disturbance {
    return this.rules.add({ action: 'lose', filter });
  }

  /**
   * Has messages wait on their way until the end of the disturbance; then they arrive in order.
   * Time limits of who waits for them run on.
   */
  hold(filter: MessageFilter = {}): Disturbance {
    return this.rules.add({ action: 'hold', filter });
  }

  /** Has each message arrive so much later, at the earliest. */
  delay(delayMs: number, filter: MessageFilter = {}): Disturbance {
    return this.rules.add({ action: 'delay', filter, delayMs });
  }

  /**
   * Calls a function for each message, which goes on when its promise is fulfilled, and is lost
   * when that gives `'lose'`.
   */
  intercept(filter: MessageFilter, interceptor: Interceptor): Disturbance {
    return this.rules.add({ action: 'intercept', filter, interceptor });
  }

  /** Ends all disturbances. */
  heal(): void {
    this.rules.clear();
  }

  /** Throws the first thing that an interceptor threw, once. */
  throwFailure(): void {
    const failure = this.#failure;
    this.#failure = undefined;
    if (failure !== undefined) throw failure;
  }

  /** Gives a server's address its name. */
  setName(address: string, name: string): void {
    this.#names.set(address, name);
  }

  /** The name of who listens at an address; the address when it is not known. */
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

  /** In a turn of its own. */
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
