import type { VoterValue } from './leader-state.js';
import type { QuorumIndices } from './quorum.js';
import type { CoreState } from './state.js';

/**
 * A disk that is merely busy must not cost the leadership. This is twice the default timeout for
 * writing state machine data.
 */
const STALL_TIMEOUT_MS = 20_000;

const quorum: QuorumIndices = { min: -1, majority: -1, max: -1 };

/**
 * A disk may hang without an error while heartbeats continue; then nothing is committed and nobody
 * campaigns. The leader steps down when its own flush index has long been behind that of a live
 * quorum. True while it remains the leader.
 */
export function checkOwnDisk(s: CoreState): boolean {
  const { leader, nowMs, flushIndex } = s;
  if (leader === undefined) return false;
  const aliveFromMs = nowMs - s.config.rpcTimeoutMaxMs;
  const storedBy: VoterValue = (record, own) => {
    if (record === undefined) return own;
    return record.lastResponseMs < aliveFromMs ? -1 : record.matchIndex;
  };
  if (!leader.quorumOf(storedBy, flushIndex, quorum)) return true;
  leader.flushes.observe(flushIndex, quorum.majority, nowMs);
  if (nowMs - leader.flushes.sinceMs < STALL_TIMEOUT_MS) return true;
  s.stalledFlushIndex = flushIndex;
  s.roles.stepToFollower(s.term, { reason: 'LOG_STALLED' });
  return false;
}
