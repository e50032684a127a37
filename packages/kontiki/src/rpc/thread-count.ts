/** The I/O threads that a transport has now. */
export interface ThreadCount {
  /** The threads of the transport's fixed worker groups. */
  readonly fixed: number;
  /** The threads of the pool that follows the load, or 0 if the transport does not use it. */
  readonly pooled: number;
}

export const NO_THREADS: ThreadCount = { fixed: 0, pooled: 0 };

/** The two transports of a server share one pool, which counts once. */
export function threadsOfBoth(one: ThreadCount, other: ThreadCount): number {
  return one.fixed + other.fixed + Math.max(one.pooled, other.pooled);
}
