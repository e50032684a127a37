import type { RaftPeerId } from '../protocol/ids.js';
import { isChanging } from './change.js';
import type { LeaderState } from './leader-state.js';
import type { Progress } from './progress.js';
import { allVoters, isCurrentVoter, priorityOf } from './quorum.js';
import type { CoreState } from './state.js';
import { failTransfer, type Transfer } from './transfer-state.js';

/** Transfers leadership to `target`, or steps down when it is undefined (spec: consensus 2.9). */
export function transferLeadership(
  s: CoreState,
  requestId: number,
  target: RaftPeerId | undefined,
  timeoutMs: number,
): void {
  const { leader } = s;
  if (leader === undefined || (!leader.ready && target !== undefined)) {
    const kind = leader === undefined ? 'notLeader' : 'notReady';
    s.emit({ kind: 'transferFailed', requestId, failure: { kind } });
    return;
  }
  if (target === undefined) {
    s.roles.stepToFollower(s.term, { reason: 'FORCE' });
    s.emit({ kind: 'transferDone', requestId });
    return;
  }
  if (target === s.selfId) {
    s.emit({ kind: 'transferDone', requestId });
    return;
  }
  const refusal = refusalOf(s, target);
  if (refusal !== undefined) {
    const message = `${s.selfId}: failed to transfer leadership to ${target}: ${refusal}`;
    s.emit({ kind: 'transferFailed', requestId, failure: { kind: 'refused', message } });
    return;
  }
  const deadlineMs = s.nowMs + (timeoutMs === 0 ? s.config.rpcRequestTimeoutMs : timeoutMs);
  if (s.transfer?.target === target) {
    s.transfer.requestIds.push(requestId);
    // A client wants this transfer now, so the first refusal no longer ends it.
    s.transfer.isYield = false;
    s.transfer.deadlineMs = Math.max(s.transfer.deadlineMs, deadlineMs);
  } else beginTransfer(s, { target, deadlineMs, requestIds: [requestId], isYield: false });
}

function refusalOf(s: CoreState, target: RaftPeerId): string | undefined {
  const { transfer } = s;
  const conf = s.configurations.current;
  if (isChanging(s)) return 'a change of the configuration is in progress';
  if (!isCurrentVoter(conf, target)) return 'it is not a voter of the configuration';
  const priority = priorityOf(conf, target);
  if (conf.cur.voters.some((peer) => peer.priority > priority)) {
    // Ratis' shell matches these exact words (spec: client 14, shell 3).
    return 'it does not has highest priority';
  }
  if (transfer === undefined || transfer.target === target) return undefined;
  return `a transfer to ${transfer.target} is in progress`;
}

function beginTransfer(s: CoreState, transfer: Omit<Transfer, 'id' | 'isAsked'>): void {
  s.transfer = { ...transfer, id: s.nextTransferId++, isAsked: false };
  tryTransfer(s);
}

/**
 * Sends TimeoutNow once the target has the whole log. Called again for each of its replies, and on
 * the leader's timer.
 */
export function tryTransfer(s: CoreState): void {
  const { leader, transfer } = s;
  if (leader === undefined || transfer === undefined || transfer.isAsked) return;
  const record = leader.records.get(transfer.target);
  if (record === undefined) {
    failTransfer(s, 'there is no appender for it');
  } else if (sendTimeoutNow(s, record, transfer.id)) {
    transfer.isAsked = true;
  } else s.wake(record);
}

/**
 * `accepted` is undefined when the call failed. A client's target is retried until the deadline;
 * the leader's own choice is abandoned, because writes are refused meanwhile.
 */
export function onStartLeaderElectionReply(
  s: CoreState,
  transferId: number,
  accepted: boolean | undefined,
): void {
  const { transfer } = s;
  if (transfer?.id !== transferId || accepted === true) return;
  // If the reply was lost, the target may be campaigning anyway.
  if (transfer.isYield) abandonYield(s, transfer, 'it refused', accepted === false);
  else transfer.isAsked = false;
}

/** Fails a transfer whose deadline has passed (spec: consensus 2.9 step 4). */
export function expireTransfer(s: CoreState): void {
  const { transfer } = s;
  if (transfer === undefined || s.nowMs < transfer.deadlineMs) return;
  // Programs written for Ratis look for its name of this result.
  const reason = 'it took too long (TIMED_OUT)';
  if (transfer.isYield) abandonYield(s, transfer, reason, !transfer.isAsked);
  else failTransfer(s, reason);
}

/** With `isHarmless` the target did not campaign, and may be tried again soon. */
function abandonYield(
  s: CoreState,
  { target }: Transfer,
  reason: string,
  isHarmless: boolean,
): void {
  if (isHarmless) {
    s.transferBackoff.end(target);
    pauseYields(s, target);
  }
  failTransfer(s, reason);
}

const BACKOFF_TIMEOUTS = 5;

/** Begins a transfer that is the leader's own choice. */
export function beginYield(
  s: CoreState,
  target: RaftPeerId,
  timeoutMs: number,
  requestIds: number[] = [],
): void {
  pauseYields(s, target);
  beginTransfer(s, { target, deadlineMs: s.nowMs + timeoutMs, requestIds, isYield: true });
}

function pauseYields({ transferBackoff, nowMs, config }: CoreState, target: RaftPeerId): void {
  transferBackoff.begin(target, nowMs, BACKOFF_TIMEOUTS * config.rpcTimeoutMaxMs);
}

/**
 * Transfers leadership to the advised successor, or else to a higher-priority voter, if that is up
 * to date (spec: consensus 2.8).
 */
export function considerYield(s: CoreState): void {
  const { leader } = s;
  if (leader?.ready !== true || s.transfer !== undefined || isChanging(s)) return;
  if (leader.leaveAtMs !== Infinity) return;
  const conf = s.configurations.current;
  const { avoided, successor: advised } = s.advice;
  if (advised !== undefined && isCurrentVoter(conf, advised)) {
    if (canTakeOver(s, leader, advised)) beginYield(s, advised, s.config.rpcTimeoutMinMs);
    return;
  }
  const own = priorityOf(conf, s.selfId);
  const higher = allVoters(conf).filter(
    ({ id, priority }) => priority > own && !avoided.includes(id),
  );
  const highest = Math.max(...higher.map((peer) => peer.priority));
  const successor = higher.find(
    (peer) => peer.priority === highest && canTakeOver(s, leader, peer.id),
  );
  if (successor === undefined) return;
  beginYield(s, successor.id, s.config.rpcTimeoutMinMs);
}

/**
 * Under steady writes no follower ever holds the last entry. Holding the committed ones is enough,
 * because writes are refused while the rest is sent (spec: H-5).
 */
function canTakeOver(s: CoreState, leader: LeaderState, peerId: RaftPeerId): boolean {
  const record = leader.records.get(peerId);
  if (!isAvailable(s, record) || record.matchIndex < s.commitIndex) return false;
  // One whose applies stall would have to give the leadership away again.
  const { appliedIndex = leader.startIndex, applies } = record;
  return (
    appliedIndex >= leader.startIndex &&
    s.nowMs - applies.sinceMs < s.config.stallTimeoutMs + s.config.rpcTimeoutMinMs
  );
}

/** The other voters that reply, by descending priority. */
export function successorsOf(s: CoreState, leader: LeaderState): Progress[] {
  return s.configurations.current.cur.voters
    .toSorted((one, other) => other.priority - one.priority)
    .map(({ id }) => leader.records.get(id))
    .filter((record) => isAvailable(s, record));
}

function isAvailable(s: CoreState, record: Progress | undefined): record is Progress {
  if (record === undefined || record.errors > 0) return false;
  if (!s.transferBackoff.isOver(record.peerId, s.nowMs)) return false;
  return s.nowMs - record.lastResponseMs <= s.config.rpcTimeoutMaxMs;
}

/**
 * Transfers leadership to the highest-priority voter that is up to date (`RaftEngine.handOver`).
 */
export function handOver(s: CoreState, requestId: number): void {
  const { leader, transfer } = s;
  if (leader === undefined) {
    s.emit({ kind: 'transferDone', requestId });
    return;
  }
  if (transfer !== undefined) {
    transfer.requestIds.push(requestId);
    return;
  }
  const successors = successorsOf(s, leader);
  // A target that still lacks the last entries gets TimeoutNow when it has them.
  const successor =
    successors.find(({ peerId }) => canTakeOver(s, leader, peerId)) ?? successors[0];
  if (successor === undefined) {
    s.emit({ kind: 'transferFailed', requestId, failure: { kind: 'notReady' } });
    return;
  }
  beginYield(s, successor.peerId, s.config.rpcTimeoutMaxMs, [requestId]);
}

/**
 * A leader that the committed configuration removes or demotes sends TimeoutNow at once; it steps
 * down at its deadline in any case (spec: consensus 4.4, H-6).
 */
export function tryHandOver(s: CoreState, leader: LeaderState): void {
  if (leader.leaveAtMs === Infinity || leader.isHandedOver) return;
  const { voters } = s.configurations.current.cur;
  const highest = Math.max(...voters.map((peer) => peer.priority));
  for (const { id, priority } of voters) {
    const record = leader.records.get(id);
    if (record === undefined || priority < highest) continue;
    leader.isHandedOver = sendTimeoutNow(s, record);
    if (leader.isHandedOver) return;
  }
}

const NO_TRANSFER = 0;

/** False if the follower lacks a part of the log. */
export function sendTimeoutNow(
  s: CoreState,
  record: Progress,
  transferId: Transfer['id'] = NO_TRANSFER,
): boolean {
  const { lastEntry } = s.log;
  if (lastEntry === undefined || record.matchIndex < lastEntry.index) return false;
  const to = record.peerId;
  if (s.leader !== undefined) s.leader.hasSentTimeoutNow = true;
  s.emit({ kind: 'startLeaderElection', to, transferId, leaderLastEntry: lastEntry });
  return true;
}
