import { createConfiguration, type PeerSet } from '../protocol/configuration.js';
import type { RaftPeer } from '../protocol/peer.js';
import { failChange } from './change.js';
import { appendConfiguration, startAppender, stopAppender } from './lead.js';
import type { LeaderState } from './leader-state.js';
import type { Progress } from './progress.js';
import type { CoreState } from './state.js';

/**
 * Staging: new peers catch up before they count toward any quorum, so that a dead or empty one
 * cannot stall the group (spec: consensus 4.2).
 */
export function beginStaging(
  s: CoreState,
  leader: LeaderState,
  members: PeerSet,
  added: readonly RaftPeer[],
): void {
  // Staging is set before the appenders start (RATIS-2283).
  if (leader.change !== undefined) leader.change.staging = members;
  for (const peer of added) {
    startAppender(s, leader, { peer, nextIndex: 0, matchIndex: -1, caughtUp: false });
  }
  s.wakeAll();
}

/**
 * Enters joint consensus: from now on a quorum needs a majority of both sides (spec: consensus
 * 4.3).
 */
export function enterJoint(s: CoreState, members: PeerSet): void {
  const { cur } = s.configurations.current;
  appendConfiguration(s, createConfiguration(members, cur, s.log.nextIndex));
}

/** After this many consecutive failed snapshots, a new peer counts as making no progress. */
const FAILED_SNAPSHOTS_MAX = 10;
/** One slow fsync must not discard a long catch-up: a peer may be silent for this share of it. */
const SILENT_SHARE = 0.25;

type StagingStatus = 'caughtUp' | 'progressing' | 'noProgress';

/**
 * Checks the staged peers. Called for each of their replies, and on the leader's timer, which
 * traffic cannot delay (spec: consensus 4.2, H-5).
 */
export function checkStaging(s: CoreState): void {
  const { leader } = s;
  const members = leader?.change?.staging;
  if (leader?.change === undefined || members === undefined) return;
  const staged = [...leader.records.values()].filter((record) => !record.caughtUp);
  // A process pause that the timer has not reported yet does not count against the peers.
  const graceMs = Math.max(0, s.nowMs - leader.tickAtMs);
  const states = staged.map((record) => progressOf(s, record, graceMs));
  const dead = staged.filter((_, i) => states[i] === 'noProgress');
  if (dead.length > 0) {
    giveUp(s, leader, staged, dead);
  } else if (!states.includes('progressing')) {
    leader.change.staging = undefined;
    // This includes listeners, which are members from now on (spec: H-6).
    for (const record of staged) record.caughtUp = true;
    enterJoint(s, members);
  }
}

function progressOf(s: CoreState, record: Progress, graceMs: number): StagingStatus {
  const { stagingTimeoutMs, stagingLoadTimeoutMs, rpcTimeoutMaxMs } = s.config;
  const silentMs = s.nowMs - record.lastResponseMs;
  // A new peer starts as silent for one election timeout, so it first gets time to reply.
  const timeToReplyMs = Math.min(stagingTimeoutMs, rpcTimeoutMaxMs);
  const hadTime = s.nowMs - record.startedMs > timeToReplyMs + graceMs;
  const mayBeSilent = record.isLoading(stagingLoadTimeoutMs + graceMs, s.nowMs);
  const shareMs = SILENT_SHARE * (record.lastResponseMs - record.startedMs);
  const limitMs = Math.max(stagingTimeoutMs, Math.min(shareMs, stagingLoadTimeoutMs));
  if (hadTime && !mayBeSilent && silentMs > limitMs + graceMs) return 'noProgress';
  if (record.failedSnapshots >= FAILED_SNAPSHOTS_MAX) return 'noProgress';
  // Entries are sent alongside a snapshot. A peer that has them all would still stall its quorum
  // while it loads; once its commit index has passed the snapshot, it has loaded it or never will.
  if (record.snapshotInFlight || record.commitIndex < record.sentSnapshotIndex) {
    return 'progressing';
  }
  const near = record.matchIndex + s.config.stagingCatchupGap >= s.commitIndex;
  // It must hold the current configuration entry (RATIS-2274).
  const knows = record.matchIndex >= s.configurations.current.index;
  const alive = silentMs < rpcTimeoutMaxMs;
  return near && knows && alive && record.snapshotAttempted ? 'caughtUp' : 'progressing';
}

function giveUp(
  s: CoreState,
  leader: LeaderState,
  staged: readonly Progress[],
  dead: readonly Progress[],
): void {
  for (const record of staged) {
    stopAppender(s, record);
    leader.records.delete(record.peerId);
  }
  const names = dead.map((record) => record.peerId).join(', ');
  const message = `${s.selfId}: new peers do not answer, or make no progress: ${names}`;
  failChange(s, { kind: 'timeout', message });
}
