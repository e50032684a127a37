/** Counts what the threads of one port use, so that each can check the port's limits by itself. */

/** The index of each counter. */
export const Usage = {
  SOCKETS: 0,
  MOVING: 1,
  INBOUND_KIB: 2,
  LARGE_KIB: 3,
  OUTBOUND_KIB: 4,
} as const;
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

/** A limit on the memory of all threads of a port. @internal */
export interface PortLimit {
  readonly usage: PortUsage;
  readonly limitBytes: number;
}

/** Memory of which a thread may hold its share, and more while its port is within the limit. */
export class MemoryShare {
  readonly #shareBytes: number;
  readonly #counter: Counter;
  readonly #port: PortLimit | undefined;
  #heldBytes = 0;

  constructor(shareBytes: number, counter: Counter, port: PortLimit | undefined) {
    this.#shareBytes = shareBytes;
    this.#counter = counter;
    this.#port = port;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  add(bytes: number): void {
    this.#heldBytes += bytes;
    if (this.#port === undefined || bytes === 0) return;
    setUsage(this.#port.usage, this.#counter, Math.ceil(this.#heldBytes / 1_024));
  }

  /** Whether the thread may hold what it has, and `moreBytes` in addition. */
  fits(moreBytes = 0): boolean {
    if (this.#heldBytes + moreBytes <= this.#shareBytes) return true;
    if (this.#port === undefined) return false;
    const { usage, limitBytes } = this.#port;
    return 1_024 * Atomics.load(usage.all, this.#counter) + moreBytes <= limitBytes;
  }
}
