import { type RaftConfiguration, sameConfiguration } from '../protocol/configuration.js';
import type { RaftPeerId } from '../protocol/ids.js';
import type { TermIndex } from '../protocol/term-index.js';
import { onDurable } from './follow.js';
import type { SnapshotReplyReceived, SnapshotTransfer } from './messages.js';
import { refuseTruncated } from './reply-order.js';
import { checkStaging } from './staging.js';
import type { CoreState } from './state.js';
import { isPlausibleTerm } from './term-limit.js';
import type { InstallTicket, NeededIndices } from './types.js';

/**
 * A leader sends a snapshot chunk or a notification (spec: consensus 5.3 steps 2 and 3). The
 * election timer does not fire until `endInstall` returns the ticket.
 */
export function beginInstall(
  s: CoreState,
  leaderId: RaftPeerId,
  leaderTerm: number,
): InstallTicket {
  const { term } = s;
  const refused: InstallTicket = { accepted: false, term, timer: undefined };
  if (!s.started || s.lifeCycle === 'closed' || leaderId === s.selfId) return refused;
  if (!isPlausibleTerm(s, leaderTerm) || leaderTerm < term) return refused;
  const isOther = s.leaderId !== undefined && s.leaderId !== leaderId;
  if (leaderTerm === term && isOther) return refused;
  s.roles.stepToFollower(leaderTerm);
  s.setLeader(leaderId);
  s.leaderHeardMs = s.nowMs;
  s.timer?.begin(s.nowMs);
  return { accepted: true, term, timer: s.timer };
}

export function endInstall(s: CoreState, ticket: InstallTicket): void {
  ticket.timer?.end(s.nowMs);
}

/**
 * Truncates the part of the log that contradicts the leader's snapshot, and returns its first
 * index, or undefined when there is none. That part is uncommitted. It is removed before the
 * snapshot is installed, so a crash in between leaves a log that fits either state (spec: consensus
 * 5.5).
 */
export function prepareInstall(s: CoreState, snapshot: TermIndex): number | undefined {
  const { index, term } = snapshot;
  if (index > s.log.lastIndex || index < s.log.startIndex || index <= s.settledIndex) {
    return undefined;
  }
  if (s.log.termAt(index) === term) return undefined;
  s.log.truncate(index);
  s.generation++;
  s.indices.truncatedFrom(index);
  s.metadataEntries.truncate(index);
  refuseTruncated(s, index);
  if (s.configurations.replaceFrom(index)) s.roles.configurationChanged();
  return index;
}

/** The state machine has loaded a snapshot of the leader (spec: consensus 5.5). */
export function snapshotInstalled(s: CoreState, snapshot: TermIndex): void {
  const { index } = snapshot;
  const logRestarted = s.log.setSnapshot(snapshot);
  // When the log restarts after the snapshot, writes that were queued for it no longer count.
  if (logRestarted) s.generation++;
  else if (index > s.flushIndex) s.indices.flushedUpTo(index);
  s.metadataEntries.takeLastOther(s.commitIndex, index);
  s.indices.coveredBySnapshot(index, logRestarted);
  s.provenCommit = Math.max(s.provenCommit, index);
  s.appliedIndex = Math.max(s.appliedIndex, index);
  s.configurations.settle(s.commitIndex);
  // The snapshot's configuration is committed, so a former voter may be a listener now.
  s.roles.followConfiguration();
  onDurable(s);
}

/** The configuration that comes with an accepted snapshot request (spec: H-10). */
export function adoptConfiguration(s: CoreState, configuration: RaftConfiguration): boolean {
  if (sameConfiguration(configuration, s.configurations.current)) return false;
  if (!s.configurations.adopt(configuration, s.term, s.log, s.commitIndex)) return false;
  s.roles.configurationChanged();
  return true;
}

/** A follower replied to a chunk or a notification (spec: consensus 5.4, 3.8). */
export function onSnapshotReply(
  s: CoreState,
  peerId: RaftPeerId,
  epoch: number,
  reply: SnapshotReplyReceived,
): void {
  const record = s.leader?.recordOf(peerId, epoch);
  if (record === undefined) return;
  record.lastResponseMs = s.nowMs;
  if (reply.kind === 'notLeader') {
    if (reply.term > s.term && isPlausibleTerm(s, reply.term)) {
      s.roles.stepToFollower(reply.term, { reason: 'HIGHER_TERM' });
    }
    return;
  }
  record.isCatchingUp = true;
  if (reply.kind === 'loading') record.loadingSinceMs = s.nowMs;
  if (reply.kind !== 'attempted') return;
  if (!record.snapshotInFlight) record.endSnapshot();
  record.errors = 0;
  record.snapshotAttempted = true;
  if (!record.caughtUp) checkStaging(s);
}

/** The transfer of a snapshot to a follower has reached another stage. */
export function onSnapshotTransfer(
  s: CoreState,
  peerId: RaftPeerId,
  epoch: number,
  transfer: SnapshotTransfer,
): void {
  const record = s.leader?.recordOf(peerId, epoch);
  if (record === undefined) return;
  if (transfer.stage === 'unanswered') {
    // A state machine that loads synchronously keeps its server from replying at all.
    if (record.isLoading(s.config.stagingLoadTimeoutMs, s.nowMs)) record.snapshotInFlight = false;
    else onSnapshotFailed(s, peerId, epoch, false);
    return;
  }
  // The transfer before this one was never confirmed.
  if (transfer.stage === 'sending' && record.loadingSinceMs !== undefined) record.failedSnapshots++;
  record.sentSnapshotIndex = transfer.index;
  record.snapshotInFlight = true;
  record.loadingSinceMs = transfer.stage === 'sent' ? s.nowMs : undefined;
}

/**
 * A snapshot did not reach a follower. With `hasNone` there is none to send, and only the log can
 * bring the follower up to date.
 */
export function onSnapshotFailed(
  s: CoreState,
  peerId: RaftPeerId,
  epoch: number,
  hasNone: boolean,
): void {
  const record = s.leader?.recordOf(peerId, epoch);
  if (record === undefined) return;
  record.endSnapshot();
  record.failedSnapshots++;
  if (hasNone) record.snapshotAttempted = true;
  if (!record.caughtUp) checkStaging(s);
}

/** A follower has the snapshot at `index` (spec: consensus 3.1, 5.4). */
export function onFollowerInstalled(
  s: CoreState,
  peerId: RaftPeerId,
  epoch: number,
  index: number,
): void {
  const record = s.leader?.recordOf(peerId, epoch);
  record?.endSnapshot();
  // A snapshot cannot cover entries that this leader has not committed.
  if (record === undefined || index > s.commitIndex) return;
  record.snapshotAttempted = true;
  record.errors = 0;
  record.failedSnapshots = 0;
  record.snapshotIndex = index;
  if (index > record.commitIndex) record.commitIndex = index;
  if (index > record.matchIndex) record.matched(index);
  record.resumeAt(record.matchIndex + 1);
  s.wake(record);
  if (!record.caughtUp) checkStaging(s);
}

/**
 * The first entry that any follower needs, and the first that one needs after its snapshot;
 * Infinity for none. That includes its last entry, whose term the next request names. A follower
 * may be silent for as long as it loads, so only a longer silence ends its claim.
 */
export function neededIndices(s: CoreState): NeededIndices {
  const first = { any: Number.POSITIVE_INFINITY, catchingUp: Number.POSITIVE_INFINITY };
  for (const { isCatchingUp, lastResponseMs, matchIndex } of s.leader?.records.values() ?? []) {
    if (s.nowMs - lastResponseMs > s.config.stagingLoadTimeoutMs) continue;
    first.any = Math.min(first.any, matchIndex);
    if (isCatchingUp) first.catchingUp = Math.min(first.catchingUp, matchIndex);
  }
  return first;
}
