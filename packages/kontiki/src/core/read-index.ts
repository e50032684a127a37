import type { RaftPeerId } from '../protocol/ids.js';
import type { LeaderState, VoterValue } from './leader-state.js';
import { hasLease } from './lease.js';
import type { Progress } from './progress.js';
import { hasMajority, isSingleton, type QuorumIndices } from './quorum.js';
import type { CoreState } from './state.js';

/** The shortest time between heartbeats for reads to a follower that the quorum did not need. */
const LATE_FOLLOWER_INTERVAL_MS = 10;

const confirmedBy: VoterValue = (record, own) => (record === undefined ? own : record.readSequence);
const quorum: QuorumIndices = { min: 0, majority: 0, max: 0 };

/**
 * A linearizable read at the leader (spec: consensus 7.4). The read index is at least that of the
 * leader's no-op entry, which follows everything that earlier leaders committed; so a leader that
 * is not ready needs no special case.
 */
export function readIndex(s: CoreState, readId: number, baseIndex = s.commitIndex): void {
  const { leader } = s;
  if (leader === undefined) {
    s.emit({ kind: 'readFailed', readId, reason: 'notLeader' });
    return;
  }
  const index = Math.max(baseIndex, leader.startIndex);
  if (needsNoRound(s, leader)) {
    s.emit({ kind: 'readReady', readId, readIndex: index });
    return;
  }
  leader.reads.add(readId, index, s.nowMs + s.config.readTimeoutMs);
  for (const record of leader.records.values()) askForConfirmation(s, leader, record);
}

/**
 * A follower sends its term with its request, after its reads have arrived. Terms only rise, so if
 * that is this leader's term, neither server had voted in a later term when the reads arrived. If
 * the two are a majority, as of three voters, no later leader existed then, which is all that a
 * round of heartbeats would show (spec: consensus 7.4).
 */
export function provenReadIndex(
  s: CoreState,
  followerId: RaftPeerId,
  followerTerm: number,
  baseIndex = s.commitIndex,
): number | undefined {
  if (s.leader === undefined || followerTerm !== s.term) return undefined;
  const isWitness = (id: RaftPeerId): boolean => id === s.selfId || id === followerId;
  if (!hasMajority(s.configurations.current, isWitness)) return undefined;
  return Math.max(baseIndex, s.leader.startIndex);
}

function needsNoRound(s: CoreState, leader: LeaderState): boolean {
  const conf = s.configurations.current;
  if (isSingleton(conf) && conf.cur.voters[0]?.id === s.selfId) return true;
  if (!s.config.readHeartbeatCheckEnabled) return leader.ready;
  return hasLease(s, leader);
}

/**
 * Triggers a heartbeat, unless one is in flight. Then the next follows its reply, so reads share
 * rounds. While rounds follow each other closely, only the fastest quorum gets each of them. The
 * others are asked at intervals, and so take over from a follower that slows down. A heartbeat is
 * not postponed behind entries, because an appender under back-pressure keeps no exact deadline.
 */
function askForConfirmation(s: CoreState, leader: LeaderState, record: Progress): void {
  if (record.readSequence >= leader.reads.sequence || leader.reads.size === 0) return;
  if (record.heartbeatTriggered || record.pendingHeartbeats.length > 0) return;
  const dueMs = record.lastHeartbeatSendMs + LATE_FOLLOWER_INTERVAL_MS;
  const isIdle = record.matchIndex === s.log.lastIndex;
  if (record.confirmedLate && isIdle && s.nowMs < dueMs) {
    if (record.confirmAtMs === dueMs) return;
    record.confirmAtMs = dueMs;
  } else record.heartbeatTriggered = true;
  s.wake(record);
}

/** The follower replied to a request that was sent after `sequence` reads had been registered. */
export function confirmReads(
  s: CoreState,
  leader: LeaderState,
  record: Progress,
  sequence: number,
): void {
  if (sequence > record.readSequence) {
    record.readSequence = sequence;
    record.confirmedLate = !leader.reads.waitsFor(sequence);
  }
  releaseReads(s, leader);
  askForConfirmation(s, leader, record);
}

/** Releases the reads that a quorum has confirmed. */
export function releaseReads(s: CoreState, leader: LeaderState): void {
  if (leader.reads.size === 0) return;
  if (!leader.quorumOf(confirmedBy, leader.reads.sequence, quorum)) return;
  for (const read of leader.reads.takeConfirmed(quorum.majority)) {
    s.emit({ kind: 'readReady', readId: read.readId, readIndex: read.readIndex });
  }
}

/** Requests in flight to this follower were lost: ask again. */
export function repeatConfirmation(s: CoreState, record: Progress): void {
  if (s.leader !== undefined) askForConfirmation(s, s.leader, record);
}

/** Reads that no majority confirmed in time (spec: H-18). */
export function expireReads(s: CoreState, leader: LeaderState): void {
  for (const { readId } of leader.reads.takeExpired(s.nowMs)) {
    s.emit({ kind: 'readFailed', readId, reason: 'timeout' });
  }
}

/** Leadership is lost (spec: consensus 3.12). */
export function failReads(s: CoreState, leader: LeaderState): void {
  for (const { readId } of leader.reads.takeAll()) {
    s.emit({ kind: 'readFailed', readId, reason: 'notLeader' });
  }
}
