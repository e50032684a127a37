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

/** The commit index rose: schedules a heartbeat for followers that no request reaches first. */
export function noteCommitRise(s: CoreState, leader: LeaderState): void {
  const atMs = s.commitIsUrgent ? s.nowMs : s.nowMs + PUSH_DELAY_MS;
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
    const dueMs = record.lastSendMs + PUSH_DELAY_MS;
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
