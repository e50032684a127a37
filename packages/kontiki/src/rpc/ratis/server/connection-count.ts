import type { ChannelLoad } from '../../transport.js';

/**
 * The most connections to one peer that a leader opens by itself. With more, fewer entries share a
 * request, and the main threads, which are the next limit, get more work for each byte.
 */
export const CONNECTIONS_MAX = 4;

export interface ConnectionFacts {
  /** Undefined for a connection on the main thread. */
  readonly load: ChannelLoad | undefined;
  /** The number of its groups that have sent entries since the last review. */
  readonly activeGroups: number;
}

/**
 * The number of connections to a peer that the load needs, given those in use. The number doubles
 * if a saturated connection has groups to give away. There are never more connections than I/O
 * threads, so the additional ones end when the threads do.
 */
export function connectionCountFor(connections: readonly ConnectionFacts[]): number {
  const count = connections.length;
  const threads = Math.max(1, ...connections.map(({ load }) => load?.threads ?? 1));
  const groups = connections.reduce((sum, { activeGroups }) => sum + activeGroups, 0);
  const isCrowded = connections.some((one) => one.load?.isSaturated && one.activeGroups > 1);
  const wanted = isCrowded ? Math.max(count, Math.min(2 * count, groups)) : count;
  return Math.min(wanted, threads, CONNECTIONS_MAX);
}
