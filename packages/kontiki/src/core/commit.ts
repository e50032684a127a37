import { createConfiguration } from '../protocol/configuration.js';
import { finishChange } from './change.js';
import { isBusy, noteCommit } from './commit-push.js';
import { appendConfiguration } from './lead.js';
import type { LeaderState, VoterValue } from './leader-state.js';
import { isCurrentVoter, type QuorumIndices } from './quorum.js';
import type { CoreState } from './state.js';
import { tryHandOver } from './transfer.js';

/** How long a metadata entry may wait to be written together with another entry. */
export const METADATA_DELAY_MS = 10;
/** The minimum wait, which batches commits; otherwise every single write would cost two entries. */
const METADATA_GATHER_MS = 2;
/** The delay while commits follow each other closely. The minimum wait grows by as much. */
const BUSY_METADATA_DELAY_MS = 60;

const matchIndexOf: VoterValue = (record, own) => (record === undefined ? own : record.matchIndex);
const quorum: QuorumIndices = { min: -1, majority: -1, max: -1 };

/**
 * Advances the leader's commit index as far as the quorum and its own flush index allow (spec:
 * consensus 3.10).
 */
export function updateCommit(s: CoreState): void {
  const { leader, config } = s;
  if (leader === undefined) return;
  const own = s.flushIndex;
  if (!leader.quorumOf(matchIndexOf, own, quorum)) return;
  let { majority } = quorum;
  const gap = config.followerGapRatioMax;
  if (gap > 0 && gap <= 1) {
    const slowest = slowestIndex(s, leader, own);
    if (majority - slowest > Math.floor(gap * config.writeElementLimit)) majority = slowest;
  }
  const commit = Math.min(majority, own);
  // Raft, section 5.4.2: only entries of the current term are committed by counting (RATIS-748).
  const isOfOwnTerm = s.log.termAt(commit) === s.term;
  if (commit <= s.commitIndex || !isOfOwnTerm) return;
  const before = s.commitIndex;
  s.indices.commitUpTo(commit);
  noteCommit(s, leader);
  noteMetadata(s, leader, s.metadataEntries.takeLastOther(before, commit));
  const conf = s.configurations.current;
  s.configurations.settle(commit);
  if (conf.index > before && conf.index <= commit) onConfigurationCommitted(s, leader);
}

/**
 * The lowest match index of a live voter. A silent voter, or one whose disk hangs, is ignored: it
 * would block all commits, including the change that replaces it.
 */
function slowestIndex(s: CoreState, leader: LeaderState, own: number): number {
  const aliveFromMs = s.nowMs - s.config.rpcTimeoutMaxMs;
  const movedFromMs = s.nowMs - s.config.rpcRequestTimeoutMs;
  const indexOf: VoterValue = (record, ownIndex) => {
    if (record === undefined || record.lastResponseMs < aliveFromMs) return ownIndex;
    return record.matches.sinceMs < movedFromMs ? ownIndex : record.matchIndex;
  };
  leader.quorumOf(indexOf, own, quorum);
  return quorum.min;
}

/**
 * Schedules a metadata entry that records the commit index in the log (spec: consensus 3.10 step 5,
 * RATIS-2134).
 */
function noteMetadata(s: CoreState, leader: LeaderState, last: number): void {
  if (!s.config.logMetadataEnabled || last <= 0 || last <= s.lastMetadataCommitIndex) return;
  leader.metadataCommitIndex = last;
  const delayMs = isBusy(leader) ? BUSY_METADATA_DELAY_MS : METADATA_DELAY_MS;
  leader.metadataDueMs = Math.min(leader.metadataDueMs, s.nowMs + delayMs);
}

/** Whether the pending metadata entry should be appended together with a proposal. */
export function isMetadataDue({ metadataDueMs }: LeaderState, nowMs: number): boolean {
  return metadataDueMs - nowMs <= METADATA_DELAY_MS - METADATA_GATHER_MS;
}

/**
 * The current configuration is committed. A joint one is followed by the new one; a leader that is
 * no longer a voter prepares to leave (spec: consensus 4.4).
 */
function onConfigurationCommitted(s: CoreState, leader: LeaderState): void {
  const conf = s.configurations.current;
  if (conf.old !== undefined) {
    appendConfiguration(s, createConfiguration(conf.cur, undefined, s.log.nextIndex));
    return;
  }
  finishChange(s);
  if (isCurrentVoter(conf, s.selfId)) return;
  // Leaving is delayed so that followers learn of the commit (spec: H-27).
  leader.leaveAtMs = s.nowMs + s.config.rpcTimeoutMinMs;
  tryHandOver(s, leader);
}
