/** Counts what the threads of one port use, so that each can check the port's limits by itself. */

/** The index of each counter. */
export const Usage = { SOCKETS: 0, MOVING: 1 } as const;
type Counter = (typeof Usage)[keyof typeof Usage];

/** One thread's counters and their sums, in shared memory. @internal */
export interface PortUsage {
  readonly own: Int32Array;
  readonly all: Int32Array;
}

const newCounters = (): Int32Array =>
  new Int32Array(new SharedArrayBuffer(4 * Object.keys(Usage).length));

/** The usage of a new port, or of another thread on the port of `other`. */
export function newUsage(other?: PortUsage): PortUsage {
  return { own: newCounters(), all: other?.all ?? newCounters() };
}

/** Sets the thread's amount, and returns the port's. */
export function setUsage({ own, all }: PortUsage, counter: Counter, amount: number): number {
  const added = amount - Atomics.exchange(own, counter, amount);
  return Atomics.add(all, counter, added) + added;
}

/** For a thread that has died, and so subtracts nothing itself. */
export function clearUsage(usage: PortUsage): void {
  for (const counter of Object.values(Usage)) setUsage(usage, counter, 0);
}
