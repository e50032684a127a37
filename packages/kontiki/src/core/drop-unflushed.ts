import { RaftPeerRole } from '../protocol/peer.js';
import type { TermIndex } from '../protocol/term-index.js';
import { truncate } from './follow.js';
import { failAppends } from './reply-order.js';
import type { CoreState } from './state.js';

/**
 * Removes entries that cannot become durable, because nobody seems to have the data of the first.
 * They were never acknowledged, so this is as safe as a restart, which would lose them too. Keeping
 * them would refuse the vote to every member with a shorter log, for ever.
 *
 * A follower keeps them while it hears the leader of their term, or knows that they are committed:
 * the data exists then. A later leader may lack them, and its own entries would wait behind them.
 * Returns whether the log is truncated.
 */
export function dropUnflushed(s: CoreState, first: TermIndex): boolean {
  const { index } = first;
  if (index <= Math.max(s.flushIndex, s.provenCommit) || !s.log.contains(first)) return false;
  const isLeaderHeard = s.nowMs - s.leaderHeardMs < s.config.rpcTimeoutMaxMs;
  if (s.role === RaftPeerRole.LEADER) s.roles.stepToFollower(s.term, { reason: 'LOG_STALLED' });
  else if (s.role === RaftPeerRole.CANDIDATE) s.roles.stepToFollower(s.term);
  else if (first.term === s.term && isLeaderHeard) return false;
  failAppends(s, { kind: 'notRunning' });
  if (truncate(s, index)) s.roles.configurationChanged();
  return true;
}
