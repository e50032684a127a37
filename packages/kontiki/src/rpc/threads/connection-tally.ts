/**
 * Counts a server's connections in one thread. A client has one connection for calls, which carry
 * little data, and one for streams; balanced by count alone, one thread could get all streams and
 * another all calls.
 */
export class ConnectionTally {
  #count = 0;
  /** The addresses of connections that have opened nothing yet. */
  readonly #fresh = new Set<string>();
  readonly #withCallsOnly = new Set<string>();

  get count(): number {
    return this.#count;
  }

  /** The number of connections that have streams or may get some. */
  get bulkCount(): number {
    return this.#count - this.#withCallsOnly.size;
  }

  add(address: string): void {
    this.#count++;
    this.#fresh.add(address);
  }

  /** The peer at `address` has made a call, or opened a stream. */
  use(address: string, isCall: boolean): void {
    if (this.#fresh.delete(address) && isCall) this.#withCallsOnly.add(address);
    if (!isCall) this.#withCallsOnly.delete(address);
  }

  remove(address: string): void {
    this.#count--;
    this.#fresh.delete(address);
    this.#withCallsOnly.delete(address);
  }
}

/**
 * The candidate for the next connection: the one with the fewest bulk connections, then the fewest
 * in total.
 */
export function leastConnected<T extends { readonly connections: ConnectionTally }>(
  all: readonly T[],
): T | undefined {
  return all.toSorted(
    ({ connections: a }, { connections: b }) => a.bulkCount - b.bulkCount || a.count - b.count,
  )[0];
}
