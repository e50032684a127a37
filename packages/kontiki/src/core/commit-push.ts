import type { RaftPeerId } from '../protocol/ids.js';
import type { LeaderState } from './leader-state.js';
import { clampCommit, type Progress } from './progress.js';
import type { CoreState } from './state.js';

/**
 * Followers learn the commit index from the next request, which under load follows at once. When
 * nothing follows, a heartbeat tells them, because reads at followers and watches for committed
 * levels wait for it (RATIS-2392). At most one is unanswered, and under load there are none.
 */

/** A follower that was sent something so lately will be sent more soon. */
const PUSH_DELAY_MS = 3;

/** The commit index rose: whoever was not told of it by then gets a heartbeat. */
export function noteCommitRise(s: CoreState, leader: LeaderState): void {
  const atMs = s.commitIsUrgent ? s.nowMs : s.nowMs + PUSH_DELAY_MS;
  if (atMs < leader.pushAtMs) leader.pushAtMs = atMs;
}

/** A follower answered: what was in its way is gone. */
export function noteAnswer(s: CoreState, leader: LeaderState, record: Progress): void {
  if (record.sentCommit < s.visibleCommit) noteCommitRise(s, leader);
}

/** The time has come to tell those who lag. */
export function pushCommits(s: CoreState, leader: LeaderState): void {
  leader.pushAtMs = Number.POSITIVE_INFINITY;
  for (const record of leader.records.values()) {
    const dueMs = record.lastSendMs + PUSH_DELAY_MS;
    if (s.commitIsUrgent || s.nowMs >= dueMs) pushCommit(s, record);
    else if (record.sentCommit < s.visibleCommit)
      leader.pushAtMs = Math.min(leader.pushAtMs, dueMs);
  }
}

/** Somebody waits until this follower knows the commit index. */
export function pushCommitTo(s: CoreState, peerId: RaftPeerId): void {
  const record = s.leader?.records.get(peerId);
  if (record !== undefined) pushCommit(s, record);
}

/** While requests are in flight a heartbeat could prove nothing; their answers lead here again. */
function pushCommit(s: CoreState, record: Progress): void {
  if (record.inflight.length > 0 || record.pendingHeartbeats.length > 0) return;
  if (record.nextIndex < s.log.nextIndex || record.heartbeatTriggered) return;
  const previous = s.log.previousOf(record.nextIndex)?.index;
  if (clampCommit(s.visibleCommit, previous, 0) <= record.sentCommit) return;
  record.heartbeatTriggered = true;
  s.wake(record);
}
