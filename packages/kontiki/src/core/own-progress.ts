/**
 * A disk or a state machine may hang without an error while heartbeats continue. Then no write
 * succeeds, and nobody campaigns. So a leader watches its own progress, and gives way when its
 * followers show that they would do better.
 */
import type { StepDownReason } from './commands.js';
import type { LeaderState, VoterValue } from './leader-state.js';
import type { Progress } from './progress.js';
import { hasMajority, type QuorumIndices } from './quorum.js';
import type { CoreState } from './state.js';
import { beginYield, sendTimeoutNow, successorsOf } from './transfer.js';

/** A stall whose cause the followers cannot rule out for themselves lasts this many timeouts. */
const UNPROVEN_TIMEOUTS = 5;
/** Entries that reach nobody are a clearer sign than a slow state machine. */
const UNDELIVERED_TIMEOUTS = 1.5;
/** A step-down counts for the next one's timeout for this long. */
const REMEMBERED_MS = 24 * 3_600_000;

const quorum: QuorumIndices = { min: -1, majority: -1, max: -1 };

/** True while this server remains the leader. */
export function checkOwnProgress(s: CoreState): boolean {
  const { leader } = s;
  if (leader === undefined) return false;
  if (hasLogStalled(s, leader)) {
    s.stalledFlushIndex = s.flushIndex;
    stepDown(s, 'LOG_STALLED');
  } else if (isOnlyObstacle(s, leader)) {
    s.unprovenStallsMs = [...recentStalls(s), s.nowMs];
    stepDown(s, 'NO_PROGRESS');
  } else if (s.advice.isCutOff === true) stepDown(s, 'NO_PROGRESS');
  else yieldIfAppliesStall(s, leader);
  return s.leader !== undefined;
}

function isAlive(s: CoreState, record: Progress): boolean {
  return s.nowMs - record.lastResponseMs <= s.config.rpcTimeoutMaxMs;
}

/** A live quorum has stored what this leader's disk has not. */
function hasLogStalled(s: CoreState, leader: LeaderState): boolean {
  const storedBy: VoterValue = (record, own) => {
    if (record === undefined) return own;
    return isAlive(s, record) ? record.matchIndex : -1;
  };
  if (!leader.quorumOf(storedBy, s.flushIndex, quorum)) return false;
  const indices = { own: s.flushIndex, others: quorum.majority, target: s.log.lastIndex };
  return leader.flushes.isLost(indices, s.nowMs, s.config.stallTimeoutMs);
}

/**
 * This is a transfer, because the successor may need the last entries and the vote of this server.
 */
function yieldIfAppliesStall(s: CoreState, leader: LeaderState): void {
  const own = s.paused ? s.commitIndex : s.appliedIndex;
  const successors = own < s.commitIndex ? successorsOf(s, leader) : [];
  const others = Math.max(-1, ...successors.map(({ appliedIndex = -1 }) => appliedIndex));
  const race = leader.applies;
  if (!race.isLost({ own, others, target: s.commitIndex }, s.nowMs, s.config.stallTimeoutMs))
    return;
  const successor = successors.find(({ appliedIndex = -1 }) => appliedIndex >= race.index);
  if (successor === undefined || s.transfer !== undefined) return;
  s.stalledApplyIndex = race.index;
  beginYield(s, successor.peerId, s.config.rpcTimeoutMaxMs);
}

/**
 * Writes wait, while a quorum of followers has done all that it was given: the leader cannot start
 * them, or cannot read or send its entries. A successor may fare no better, so each such step-down
 * doubles the time until the next.
 */
function isOnlyObstacle(s: CoreState, leader: LeaderState): boolean {
  const isIdle = (id: string): boolean => {
    const record = leader.records.get(id);
    if (record === undefined || !isAlive(s, record) || record.isCatchingUp) return false;
    const {
      appliedIndex = Number.NEGATIVE_INFINITY,
      commitIndex,
      matchIndex,
      receivedIndex,
    } = record;
    return appliedIndex >= commitIndex && matchIndex >= Math.max(receivedIndex, s.commitIndex);
  };
  const hasWork = !s.paused && (s.hasStartingWrites || s.appliedIndex < s.log.lastIndex);
  const isAwaited = hasWork && hasMajority(s.configurations.current, isIdle);
  leader.writes.observe(s.appliedIndex, isAwaited ? Number.POSITIVE_INFINITY : -1, s.nowMs);
  if (!isAwaited) return false;
  const { stallTimeoutMs, rpcTimeoutMaxMs } = s.config;
  const isUndelivered = s.appliedIndex === s.commitIndex && s.commitIndex < s.log.lastIndex;
  const timeouts = isUndelivered ? UNDELIVERED_TIMEOUTS : UNPROVEN_TIMEOUTS;
  const timeoutMs = Math.max(timeouts * stallTimeoutMs, 2 * rpcTimeoutMaxMs);
  return s.nowMs - leader.writes.sinceMs >= timeoutMs * 2 ** recentStalls(s).length;
}

function recentStalls({ nowMs, unprovenStallsMs }: CoreState): number[] {
  return unprovenStallsMs.filter((atMs) => nowMs - atMs < REMEMBERED_MS);
}

/** A successor with the whole log need not wait for its election timeout. */
function stepDown(s: CoreState, reason: StepDownReason): void {
  if (s.leader !== undefined) successorsOf(s, s.leader).some((record) => sendTimeoutNow(s, record));
  s.roles.stepToFollower(s.term, { reason });
}
