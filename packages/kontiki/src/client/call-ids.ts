import type { Clock, Runtime } from '../common/runtime.js';

/** A call rate that no process reaches. */
const CALLS_PER_MS = 1_000;

/** Assigns call ids, starting at 1, for all clients that share a runtime (spec: client 1). */
export class CallIds {
  #next = 1;

  /**
   * Skips past all call ids of earlier processes. The retry cache is keyed by client id and call
   * id: a process that reused both would receive the result of another call, and its own call would
   * not be executed.
   */
  skipEarlierProcesses(clock: Clock): void {
    this.#next = Math.max(this.#next, Math.floor(clock.wallTimeMs()) * CALLS_PER_MS);
  }

  next(): number {
    return this.#next++;
  }
}

const counters = new WeakMap<Runtime, CallIds>();

/** The counter of `runtime`: one per process, real or simulated. */
export function callIdsOf(runtime: Runtime): CallIds {
  let counter = counters.get(runtime);
  if (counter === undefined) {
    counter = new CallIds();
    counters.set(runtime, counter);
  }
  return counter;
}
