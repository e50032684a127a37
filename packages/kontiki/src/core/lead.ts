import { EntryKind } from '../proto/wire/types.js';
import {
  allPeers,
  createConfiguration,
  type RaftConfiguration,
} from '../protocol/configuration.js';
import { type RaftPeer, RaftPeerRole } from '../protocol/peer.js';
import { countError } from './back-off.js';
import { failChange } from './change.js';
import { pushCommits } from './commit-push.js';
import { LeaderState } from './leader-state.js';
import { Progress } from './progress.js';
import { hasMajority, isListener } from './quorum.js';
import { expireReads, failReads, releaseReads } from './read-index.js';
import type { CoreState } from './state.js';

/**
 * Becomes leader: starts the appenders and appends the leader's no-op entry, which in Ratis is a
 * configuration entry (spec: consensus 2.6, L-1).
 */
export function initLeadership(s: CoreState): void {
  s.setRole(RaftPeerRole.LEADER, undefined);
  s.leader = new LeaderState({
    selfId: s.selfId,
    term: s.term,
    startIndex: s.log.nextIndex,
    startedMs: s.nowMs,
    tickAtMs: s.nowMs + tickIntervalMs(s),
  });
  s.setLeader(s.selfId);
  // A joint configuration is kept as it is, because the change is not decided yet (spec: H-1).
  const { cur, old } = s.configurations.current;
  appendConfiguration(s, createConfiguration(cur, old, s.log.nextIndex));
}

/** Releases everything that belongs to the leadership (spec: consensus 3.12). */
export function endLeadership(s: CoreState): void {
  const { leader } = s;
  if (leader === undefined) return;
  for (const record of leader.records.values()) stopAppender(s, record);
  failReads(s, leader);
  failChange(s, { kind: 'notLeader' });
  s.leader = undefined;
}

/** Appends a configuration entry, which takes effect at once (spec: C-1). */
export function appendConfiguration(s: CoreState, configuration: RaftConfiguration): void {
  const { index } = configuration;
  s.log.append(s.term, index);
  const header = { term: s.term, index, kind: EntryKind.CONFIGURATION, configuration };
  s.configurations.enter(header);
  s.emit({ kind: 'appendOwn', header, generation: s.generation });
  s.roles.configurationChanged();
  followConfiguration(s, index);
}

/**
 * Appends a metadata entry that records the commit index (spec: consensus 3.10 step 5). It is
 * deferred after TimeoutNow, because the target's log would lack it and voters would refuse the
 * target.
 */
export function appendMetadata(s: CoreState): void {
  const { leader } = s;
  if (leader === undefined) return;
  if (leader.isHandedOver || s.transfer?.isAsked === true) {
    leader.metadataDueMs = s.nowMs + s.config.rpcTimeoutMinMs;
    return;
  }
  leader.metadataDueMs = Number.POSITIVE_INFINITY;
  if (leader.metadataCommitIndex <= s.lastMetadataCommitIndex) return;
  s.lastMetadataCommitIndex = leader.metadataCommitIndex;
  const index = s.log.nextIndex;
  s.log.append(s.term, index);
  s.metadataEntries.add(index);
  const metadataCommitIndex = leader.metadataCommitIndex;
  const header = { term: s.term, index, kind: EntryKind.METADATA, metadataCommitIndex };
  s.emit({ kind: 'appendOwn', header, generation: s.generation });
  s.wakeAll();
}

/**
 * Keeps exactly one appender for each other member of the configuration (spec: consensus 2.6, 4.4).
 */
function followConfiguration(s: CoreState, nextIndex: number): void {
  const { leader } = s;
  if (leader === undefined) return;
  const conf = s.configurations.current;
  const members = allPeers(conf).filter((peer) => peer.id !== s.selfId);
  for (const [id, record] of leader.records) {
    if (members.some((peer) => peer.id === id)) continue;
    stopAppender(s, record);
    leader.records.delete(id);
  }
  for (const peer of members) {
    const record = leader.records.get(peer.id);
    if (record === undefined) {
      startAppender(s, leader, { peer, nextIndex, matchIndex: -1, caughtUp: true });
    } else if (record.address !== peer.address) {
      // The address changed; the match index still holds.
      const { matchIndex, caughtUp } = record;
      startAppender(s, leader, { peer, nextIndex: matchIndex + 1, matchIndex, caughtUp });
    }
  }
  leader.useVoters(conf);
  // The remaining voters may already have confirmed the reads, and a lone voter gets no more
  // replies.
  releaseReads(s, leader);
  s.wakeAll();
}

/** Starts an appender with fresh progress for a peer, replacing any earlier one. */
export function startAppender(
  s: CoreState,
  leader: LeaderState,
  start: {
    readonly peer: RaftPeer;
    readonly nextIndex: number;
    readonly matchIndex: number;
    readonly caughtUp: boolean;
  },
): void {
  const { peer, ...position } = start;
  const record = new Progress({
    ...position,
    peerId: peer.id,
    address: peer.address,
    epoch: s.nextEpoch++,
    startedMs: s.nowMs,
    longAgoMs: s.nowMs - s.config.rpcTimeoutMaxMs,
  });
  leader.records.set(peer.id, record);
  s.emit({ kind: 'startAppender', peerId: peer.id, epoch: record.epoch, peer });
}

export function stopAppender(s: CoreState, record: Progress): void {
  record.wakePending = false;
  s.emit({ kind: 'stopAppender', peerId: record.peerId, epoch: record.epoch });
}

function tickIntervalMs(s: CoreState): number {
  return Math.max(1, Math.floor(s.config.rpcTimeoutMinMs / 2));
}

/**
 * True while a quorum replies; otherwise the leader steps down (spec: consensus 2.7). A pause of
 * this process does not count against the followers, which got no requests meanwhile.
 */
export function checkQuorum(s: CoreState): boolean {
  const { leader, nowMs } = s;
  if (leader === undefined) return false;
  const maxMs = s.config.rpcTimeoutMaxMs;
  if (nowMs - leader.startedMs < maxMs || s.expectsSilence) return true;
  const graceMs = nowMs - leader.stallEndMs <= maxMs ? leader.stallMs : 0;
  const active = hasMajority(s.configurations.current, (id) => {
    if (id === s.selfId) return true;
    const record = leader.records.get(id);
    if (record === undefined) return false;
    // A follower with a new appender, after an address change, had no earlier chance to reply.
    const heardMs = Math.max(record.lastResponseMs, record.startedMs);
    return nowMs - heardMs <= maxMs + graceMs;
  });
  if (!active) s.roles.stepToFollower(s.term, { reason: 'LOST_MAJORITY_HEARTBEATS' });
  return active;
}

/**
 * The leader's periodic checks, on a timer that traffic does not reset (spec: H-5). True when they
 * were due and the server is still the leader.
 */
export function onLeaderTick(s: CoreState): boolean {
  const { leader, nowMs } = s;
  if (leader === undefined) return false;
  if (nowMs >= leader.leaveAtMs) {
    leave(s, leader);
    return false;
  }
  if (nowMs >= leader.metadataDueMs) appendMetadata(s);
  if (nowMs >= leader.pushAtMs) pushCommits(s, leader);
  if (nowMs < leader.tickAtMs) return false;
  noteStall(s, leader, nowMs - leader.tickAtMs);
  leader.tickAtMs = nowMs + tickIntervalMs(s);
  expireReads(s, leader);
  for (const record of leader.records.values()) {
    if (record.expirePending(nowMs - s.config.rpcRequestTimeoutMs)) {
      countError(s, record);
      // Expired entries are sent again, which is harmless if they did arrive.
      if (record.inflight.length === 0) record.rewind();
      s.wake(record);
    }
    reportSlowness(s, record);
    if (record.matchIndex >= s.commitIndex) record.isCatchingUp = false;
    record.matches.observe(record.matchIndex, s.log.lastIndex, nowMs);
    record.applies.observe(record.appliedIndex ?? record.commitIndex, record.commitIndex, nowMs);
  }
  return checkQuorum(s);
}

/** A leader that became a listener steps down; one that was removed closes (spec: H-6). */
function leave(s: CoreState, leader: LeaderState): void {
  if (isListener(s.configurations.current, s.selfId)) {
    s.roles.stepToFollower(s.term, { reason: 'FORCE' });
    return;
  }
  leader.leaveAtMs = Number.POSITIVE_INFINITY;
  s.emit({ kind: 'closeDivision', reason: `${s.selfId} was removed from the group` });
}

/** When the leader next needs a tick. */
export function leaderDeadlineMs(leader: LeaderState): number {
  const { tickAtMs, metadataDueMs, leaveAtMs, pushAtMs } = leader;
  return Math.min(tickAtMs, metadataDueMs, leaveAtMs, pushAtMs);
}

function noteStall(s: CoreState, leader: LeaderState, lateMs: number): void {
  if (lateMs <= s.config.rpcTimeoutMinMs / 4) return;
  // The pause may have begun right after the previous tick, and not only when this one was due.
  leader.stallMs = lateMs + tickIntervalMs(s);
  leader.stallEndMs = s.nowMs;
  leader.flushes.excuse(lateMs);
  leader.writes.sinceMs += lateMs;
  // The pause does not count against a peer that is being staged.
  for (const record of leader.records.values()) {
    if (record.caughtUp) continue;
    record.startedMs += lateMs;
    record.lastResponseMs += lateMs;
  }
}

function reportSlowness(s: CoreState, record: Progress): void {
  const elapsedMs = s.nowMs - record.lastResponseMs;
  if (elapsedMs <= s.config.rpcSlownessTimeoutMs) return;
  if (s.nowMs - record.slowReportedMs < s.config.rpcTimeoutMaxMs) return;
  record.slowReportedMs = s.nowMs;
  s.emit({ kind: 'followerSlow', peerId: record.peerId, elapsedMs });
}
