import type { RaftPeerId } from '../protocol/ids.js';
import type { LeaderState } from './leader-state.js';
import { clampCommit, type Progress } from './progress.js';
import type { CoreState } from './state.js';

/**
 * Followers learn the commit index from the next request, which under load follows at once. In an
 * idle group a heartbeat carries it, because follower reads and watches wait for it (RATIS-2392).
 * At most one such heartbeat is in flight for each follower.
 */

/** A follower that got a request this recently is likely to get another soon. */
const PUSH_DELAY_MS = 3;
/**
 * The same while commits follow each other more closely than this. A client that sends one write at
 * a time would otherwise pay for a timer, or on a slow disk for a heartbeat, with each.
 */
const BUSY_PUSH_DELAY_MS = 10;

/** A shorter series may be one write with its metadata entry, or a client's few related writes. */
const BUSY_COMMITS_MIN = 8;

/** Whether commits have followed each other closely for a while. */
export const isBusy = (leader: LeaderState): boolean => leader.quickCommits >= BUSY_COMMITS_MIN;

const pushDelayMs = (leader: LeaderState): number =>
  isBusy(leader) ? BUSY_PUSH_DELAY_MS : PUSH_DELAY_MS;

/** The leader has committed entries. */
export function noteCommit(s: CoreState, leader: LeaderState): void {
  const isSoon = s.nowMs - leader.committedAtMs < BUSY_PUSH_DELAY_MS;
  leader.quickCommits = isSoon ? leader.quickCommits + 1 : 0;
  leader.committedAtMs = s.nowMs;
  noteCommitRise(s, leader);
}

/** The commit index rose: schedules a heartbeat for followers that no request reaches first. */
export function noteCommitRise(s: CoreState, leader: LeaderState): void {
  if (leader.records.size === 0) return;
  const atMs = s.commitIsUrgent ? s.nowMs : s.nowMs + pushDelayMs(leader);
  if (atMs < leader.pushAtMs) leader.pushAtMs = atMs;
}

/** A follower replied, so a heartbeat that was held back may be sent now. */
export function noteReply(s: CoreState, leader: LeaderState, record: Progress): void {
  if (record.sentCommit < s.visibleCommit) noteCommitRise(s, leader);
}

/** Sends the commit index to the followers that lack it. */
export function pushCommits(s: CoreState, leader: LeaderState): void {
  leader.pushAtMs = Number.POSITIVE_INFINITY;
  for (const record of leader.records.values()) {
    const dueMs = record.lastSendMs + pushDelayMs(leader);
    if (s.commitIsUrgent || s.nowMs >= dueMs) pushCommit(s, record);
    else if (record.sentCommit < s.visibleCommit)
      leader.pushAtMs = Math.min(leader.pushAtMs, dueMs);
  }
}

/** Sends the commit index to one follower now, because a request waits for that. */
export function pushCommitTo(s: CoreState, peerId: RaftPeerId): void {
  const record = s.leader?.records.get(peerId);
  if (record !== undefined) pushCommit(s, record);
}

/** With requests in flight a heartbeat cannot carry the commit index; their replies retry this. */
function pushCommit(s: CoreState, record: Progress): void {
  if (record.inflight.length > 0 || record.pendingHeartbeats.length > 0) return;
  if (record.nextIndex < s.log.nextIndex || record.heartbeatTriggered) return;
  const previous = s.log.previousOf(record.nextIndex)?.index;
  if (clampCommit(s.visibleCommit, previous, 0) <= record.sentCommit) return;
  record.heartbeatTriggered = true;
  s.wake(record);
}
