/**
 * Raft asks only whether a leader reaches a majority. An application may know more: that its
 * clients cannot reach the leader, or that another voter is better placed. Its advice changes only
 * who campaigns and who gives way, so wrong advice can cost time but never safety. Other servers
 * see ordinary votes and TimeoutNow requests.
 */
import type { RaftPeerId } from '../protocol/ids.js';

export interface LeaderAdvice {
  /** The voters whose priority does not count now. This server may be one of them. */
  readonly avoided: readonly RaftPeerId[];
  /** If this server leads, it transfers the leadership to that voter once it is up to date. */
  readonly successor?: RaftPeerId | undefined;
  /**
   * This server steps down even if no voter has its whole log, which it may be unable to send. It
   * campaigns only after the group has had no leader for several election timeouts.
   */
  readonly isCutOff?: boolean | undefined;
}

export const NO_ADVICE: LeaderAdvice = { avoided: [] };
