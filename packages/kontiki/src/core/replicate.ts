import { assert } from '../common/errors.js';
import type { RaftPeerId } from '../protocol/ids.js';
import type { LeaderState } from './leader-state.js';
import type { AppendHeader } from './messages.js';
import { clampCommit, type Progress } from './progress.js';
import type { CoreState } from './state.js';
import type { AppendOffer, SendToken } from './types.js';

const NEVER: AppendOffer = { kind: 'idle', untilMs: Number.POSITIVE_INFINITY };

/** What a follower needs next (spec: consensus 3.3, 3.4). */
export function nextFor(s: CoreState, peerId: RaftPeerId): AppendOffer {
  const record = s.leader?.records.get(peerId);
  if (record === undefined) return NEVER;
  const { nowMs, config, log } = s;
  if (nowMs < record.pauseUntilMs) return { kind: 'idle', untilMs: record.pauseUntilMs };
  const waitMs = record.heartbeatWaitMs(config.rpcTimeoutMinMs, nowMs);
  const token: SendToken = { term: s.term, epoch: record.epoch, from: record.nextIndex };
  if (waitMs <= config.heartbeatSlackMs) return { kind: 'heartbeat', token };
  if (nowMs >= record.confirmAtMs) return { kind: 'heartbeat', token };
  const untilMs = Math.min(nowMs + waitMs, record.confirmAtMs);
  const behind = record.nextIndex < log.nextIndex;
  if ((behind || s.commitIndex > record.commitIndex) && needsSnapshot(s, record)) {
    return { kind: 'snapshot', token };
  }
  if (!behind || isFull(s, record)) return { kind: 'idle', untilMs };
  const spacedMs = Math.max(
    record.lastSendMs + config.appenderWaitTimeMinMs,
    record.entriesAfterMs,
  );
  if (nowMs < spacedMs) return { kind: 'idle', untilMs: Math.min(spacedMs, untilMs) };
  return { kind: 'entries', token, from: record.nextIndex, to: log.lastIndex };
}

/** A request is about to be written; undefined when the offer is stale. */
export function commitSend(
  s: CoreState,
  peerId: RaftPeerId,
  token: SendToken,
  count: number,
): AppendHeader | undefined {
  const { leader } = s;
  const record = leader?.records.get(peerId);
  if (leader === undefined || record === undefined) return undefined;
  if (token.term !== s.term || token.epoch !== record.epoch) return undefined;
  return count === 0
    ? sendHeartbeat(s, leader, record)
    : sendEntries(s, leader, record, token, count);
}

/**
 * More than one request may be in flight only after the stream's probe has succeeded (spec:
 * consensus 3.3).
 */
function isFull(s: CoreState, record: Progress): boolean {
  const inFlight = record.inflight.length;
  return inFlight > 0 && (inFlight >= s.config.outstandingAppendsMax || record.state === 'probe');
}

/** Entries that the follower needs were purged from the log (spec: consensus 3.8.4). */
function needsSnapshot(s: CoreState, record: Progress): boolean {
  const { log } = s;
  if (!record.caughtUp && !record.snapshotAttempted) {
    if (log.snapshot !== undefined || s.config.snapshotByNotification === true) return true;
    record.snapshotAttempted = true;
  }
  const { nextIndex } = record;
  if (nextIndex >= log.nextIndex) return false;
  if (log.isEmpty || nextIndex < log.startIndex) return true;
  return !canFollow(s, record, nextIndex);
}

/**
 * A request that starts at `from` can name its previous entry, or needs none (spec: consensus 3.4
 * step 3).
 */
function canFollow(s: CoreState, record: Progress, from: number): boolean {
  if (from === 0 || from === record.snapshotIndex + 1) return true;
  return s.log.termAt(from - 1) !== undefined;
}

/** The commit index to send in a request, limited to what that request proves. */
function commitToSend(
  s: CoreState,
  record: Progress,
  previousIndex: number | undefined,
  count: number,
): number {
  const commit = clampCommit(s.visibleCommit, previousIndex, count);
  if (commit > record.sentCommit) record.sentCommit = commit;
  return commit;
}

function sendEntries(
  s: CoreState,
  leader: LeaderState,
  record: Progress,
  token: SendToken,
  count: number,
): AppendHeader | undefined {
  const from = record.nextIndex;
  if (token.from !== from || isFull(s, record)) return undefined;
  if (from < s.log.startIndex || !canFollow(s, record, from)) return undefined;
  const last = from + count - 1;
  assert(last <= s.log.lastIndex, `entry ${last} is sent but not in the log`);
  const previous = s.log.previousOf(from);
  const callId = record.nextCallId++;
  record.inflight.push({ callId, sentMs: s.nowMs, from, readSequence: leader.reads.sequence });
  record.sent(from, count);
  record.lastSendMs = s.nowMs;
  return {
    callId,
    leaderTerm: leader.term,
    previous,
    leaderCommit: commitToSend(s, record, previous?.index, count),
    initializing: !record.caughtUp,
  };
}

/**
 * With entries in flight the follower may lack the entry before its next index, so a heartbeat
 * names no previous entry. It then proves no match, and carries no commit index either (spec:
 * consensus 3.4 step 2, H-2).
 */
function sendHeartbeat(s: CoreState, leader: LeaderState, record: Progress): AppendHeader {
  const from = record.nextIndex;
  const previous = record.inflight.length > 0 ? undefined : s.log.previousOf(from);
  const callId = record.nextCallId++;
  record.pendingHeartbeats.push({
    callId,
    sentMs: s.nowMs,
    from,
    readSequence: leader.reads.sequence,
  });
  record.heartbeatTriggered = false;
  record.confirmAtMs = Number.POSITIVE_INFINITY;
  record.lastSendMs = s.nowMs;
  record.lastHeartbeatSendMs = s.nowMs;
  return {
    callId,
    leaderTerm: leader.term,
    previous,
    leaderCommit: commitToSend(s, record, previous?.index, 0),
    initializing: !record.caughtUp,
  };
}

/**
 * A heartbeat that another thread may repeat while this one is blocked. It names only the leader,
 * which holds for as long as the appender lives: no previous entry and no commit index. Its reply
 * shows that the follower is alive, but neither extends a lease nor confirms a read. Undefined for
 * a peer that is being staged, which has no election timer.
 */
export function standInHeartbeat(s: CoreState, peerId: RaftPeerId): AppendHeader | undefined {
  const record = s.leader?.records.get(peerId);
  if (record === undefined || !record.caughtUp) return undefined;
  return {
    callId: record.nextCallId++,
    leaderTerm: s.term,
    previous: undefined,
    leaderCommit: clampCommit(s.visibleCommit, undefined, 0),
    initializing: false,
  };
}
