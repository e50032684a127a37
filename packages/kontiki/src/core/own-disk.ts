import type { VoterValue } from './leader-state.js';
import type { QuorumIndices } from './quorum.js';
import type { CoreState } from './state.js';

/**
 * A disk that is only busy must not cost the office. It is twice what the data of a state machine
 * may take by default.
 */
const PATIENCE_MS = 20_000;

const levels: QuorumIndices = { min: -1, majority: -1, max: -1 };

/**
 * A disk may stop answering without an error, while heartbeats go on: no write would ever be
 * committed, and nobody would campaign. True while the leader keeps its office; it steps down when
 * a majority that answers has long stored what its own disk has not.
 */
export function checkOwnDisk(s: CoreState): boolean {
  const { leader, nowMs, flushIndex } = s;
  if (leader === undefined) return false;
  const aliveFromMs = nowMs - s.config.rpcTimeoutMaxMs;
  const storedBy: VoterValue = (record, own) => {
    if (record === undefined) return own;
    return record.lastResponseMs < aliveFromMs ? -1 : record.matchIndex;
  };
  if (!leader.levels(storedBy, flushIndex, levels)) return true;
  leader.flushes.look(flushIndex, levels.majority, nowMs);
  if (nowMs - leader.flushes.sinceMs < PATIENCE_MS) return true;
  s.stalledFlushIndex = flushIndex;
  s.roles.stepToFollower(s.term, { reason: 'LOG_STALLED' });
  return false;
}
