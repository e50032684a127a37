/** Decides how many threads a load needs. The transport and the store's gateway both use it. */

/** What a thread has done since the last check. */
export interface Load {
  /** The part of the time in which the thread did not wait, from 0 to 1. */
  readonly busy: number;
  /** The work that another thread could take over, in any unit. */
  readonly requests: number;
  readonly connections: number;
}

/** A thread that is busy for this part of the time counts as saturated. */
export const SATURATED = 0.7;
/** A thread costs a second of CPU time before it is of use, which a short burst does not repay. */
const BUSY_CHECKS = 3;
/** With less than this idle, another thread would only take the CPU from the others. */
const SPARE_CORES = 0.2;
const CALM_CHECKS = 120;
const CALM = 0.2;

const sumOf = (loads: readonly Load[], field: keyof Load): number =>
  loads.reduce((sum, load) => sum + load[field], 0);

/** The most threads among which this total load is not calm. */
function threadsKeptBy(busy: number): number {
  return busy < CALM / 2 ? 0 : 1 + Math.floor(busy / CALM);
}

/**
 * The number of threads doubles after three checks that find them saturated. After 120 calm checks
 * in a row, it falls to what the busiest of those checks needed.
 */
export class Demand {
  readonly #least: number;
  readonly #most: number;
  readonly #firstStep: number;
  #threads: number;
  #busyChecks = 0;
  #calmChecks = 0;
  #calmPeak = 0;

  /** Up to `firstStep` threads start together, if so many cores are idle. */
  constructor(least: number, most: number, firstStep = 1) {
    this.#least = least;
    this.#most = most;
    this.#firstStep = firstStep;
    this.#threads = least;
  }

  get threads(): number {
    return this.#threads;
  }

  /**
   * `loads` are those of the threads, or without any that of the main thread. `spareCores` returns
   * what the machine has left idle since its last call. `comingBusy` is load that is on its way to
   * the threads, which keeps threads and starts none.
   */
  observe(loads: readonly Load[], spareCores: () => number, comingBusy = 0): void {
    const busy = sumOf(loads, 'busy');
    const connections = sumOf(loads, 'connections');
    const couldUseMore =
      this.#threads < this.#most &&
      busy >= SATURATED * loads.length &&
      sumOf(loads, 'requests') > 0 &&
      connections > loads.length;
    // The first reading covers the calm time before, so it alone decides nothing.
    const spare = couldUseMore ? spareCores() : 0;
    this.#busyChecks = spare >= SPARE_CORES ? this.#busyChecks + 1 : 0;
    const isCalm = this.#threads > Math.max(this.#least, threadsKeptBy(busy + comingBusy));
    this.#calmChecks = isCalm ? this.#calmChecks + 1 : 0;
    this.#calmPeak = isCalm ? Math.max(this.#calmPeak, busy + comingBusy) : 0;
    if (this.#busyChecks >= BUSY_CHECKS) {
      const wanted = Math.max(Math.min(this.#firstStep, Math.ceil(spare)), 2 * this.#threads);
      this.#threads = Math.min(this.#most, connections, wanted);
      this.#busyChecks = 0;
    } else if (this.#calmChecks >= CALM_CHECKS) {
      this.#threads = Math.max(this.#least, threadsKeptBy(this.#calmPeak));
      this.#calmChecks = 0;
      this.#calmPeak = 0;
    }
  }

  /** Lowers the number to the threads that could be started. */
  limitTo(threads: number): void {
    this.#threads = Math.min(this.#threads, threads);
  }
}

/** Two cores are taken by the main thread, the file pool and V8, and a thread lowers the rates. */
const LEAST_CORES = 3;
const MAX_THREADS = 16;
/** What the process needs without threads, and what a thread may add under load. */
const PROCESS_BYTES = 768 * 1024 * 1024;
const THREAD_BYTES = 256 * 1024 * 1024;

/** The most threads for a process that may use so many cores and so much memory. */
export function threadsFor(cores: number, memoryBytes: number): number {
  if (cores < LEAST_CORES) return 0;
  const affordable = Math.floor((memoryBytes - PROCESS_BYTES) / THREAD_BYTES);
  return Math.max(0, Math.min(MAX_THREADS, Math.floor(cores), affordable));
}
