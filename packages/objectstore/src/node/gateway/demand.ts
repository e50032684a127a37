/** Decides how many gateway threads a node needs, and which of them give up connections. */

/** What a gateway has done since the last check. */
export interface Load {
  /** The part of the time in which its thread did not wait, from 0 to 1. */
  readonly busy: number;
  readonly requests: number;
  readonly connections: number;
}

/** A thread costs a second of CPU time before it is of use, which a short burst does not repay. */
const BUSY_CHECKS = 3;
const BUSY = 0.7;
/** With less than this idle, another thread would only take the CPU from the others. */
const SPARE_CORES = 0.2;
const CALM_CHECKS = 120;
const CALM = 0.2;
/** A gateway sheds connections if it is so much busier than the mean. */
const UNEVEN = 1.25;

const sumOf = (loads: readonly Load[], field: keyof Load): number =>
  loads.reduce((sum, load) => sum + load[field], 0);

export class Demand {
  readonly #least: number;
  readonly #most: number;
  #threads: number;
  #busyChecks = 0;
  #calmChecks = 0;

  constructor(least: number, most: number) {
    this.#least = least;
    this.#most = most;
    this.#threads = least;
  }

  get threads(): number {
    return this.#threads;
  }

  /**
   * `loads` are those of the threads, or without any that of the main thread. `spareCores` tells
   * what the machine has left idle since its last call.
   */
  observe(loads: readonly Load[], spareCores: () => number): void {
    const busy = sumOf(loads, 'busy');
    const couldUseMore =
      this.#threads < this.#most &&
      busy >= BUSY * loads.length &&
      sumOf(loads, 'requests') > 0 &&
      sumOf(loads, 'connections') > loads.length;
    // The first reading covers the calm time before, so it alone decides nothing.
    this.#busyChecks = couldUseMore && spareCores() >= SPARE_CORES ? this.#busyChecks + 1 : 0;
    const isCalm = this.#threads > this.#least && busy < CALM * Math.max(0.5, this.#threads - 1);
    this.#calmChecks = isCalm ? this.#calmChecks + 1 : 0;
    if (this.#busyChecks >= BUSY_CHECKS) {
      const more = Math.max(1, Math.ceil(this.#threads / 2));
      this.#threads = Math.min(this.#most, this.#threads + more);
      this.#busyChecks = 0;
    } else if (this.#calmChecks >= CALM_CHECKS) {
      this.#threads--;
      this.#calmChecks = 0;
    }
  }
}

/** How many connections a thread closes after their next response, so that they move to others. */
export function connectionsToShed(own: Load, all: readonly Load[]): number {
  const mean = sumOf(all, 'busy') / all.length;
  if (own.busy < BUSY / 2 || own.busy < UNEVEN * mean) return 0;
  // Idle connections are no load, and each of the others has had a request.
  const active = Math.min(own.connections, own.requests);
  return Math.floor((active * (own.busy - mean)) / own.busy);
}

/** Two cores are taken by the main thread, the file pool and V8, and a thread lowers the rates. */
const LEAST_CORES = 3;
const MAX_THREADS = 16;
/** What the node needs without threads, and what a thread may add under load. */
const NODE_BYTES = 768 * 1024 * 1024;
const THREAD_BYTES = 256 * 1024 * 1024;

/** The most threads for a process that may use so many cores and so much memory. */
export function threadsFor(cores: number, memoryBytes: number): number {
  if (cores < LEAST_CORES) return 0;
  const affordable = Math.floor((memoryBytes - NODE_BYTES) / THREAD_BYTES);
  return Math.max(0, Math.min(MAX_THREADS, Math.floor(cores), affordable));
}
