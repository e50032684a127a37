import { assert } from '../common/errors.js';
import type { Random } from '../common/runtime.js';
import type { RaftConfiguration } from '../protocol/configuration.js';
import type { RaftPeerId } from '../protocol/ids.js';
import { RaftPeerRole } from '../protocol/peer.js';
import type { TermIndex } from '../protocol/term-index.js';
import type { Campaigns } from './campaigns.js';
import type { EngineCommand, StepDownReason } from './commands.js';
import { isMetadataDue, updateCommit } from './commit.js';
import { noteCommitRise, pushCommitTo } from './commit-push.js';
import type { EngineConfig, EngineState } from './config.js';
import { dropUnflushed } from './drop-unflushed.js';
import { onElectionDeadline, onElectionMetadata, onVoteReply } from './election.js';
import { onAppendRequest, onDurable } from './follow.js';
import { replyForwarded } from './forwarded-votes.js';
import * as install from './install.js';
import { appendMetadata, leaderDeadlineMs, onLeaderTick } from './lead.js';
import type { LeaderAdvice } from './leader-advice.js';
import { hasLease } from './lease.js';
import { closeEngine, failLog, startEngine } from './life-cycle.js';
import { setConfiguration } from './membership.js';
import type {
  AppendHeader,
  AppendReplyReceived,
  AppendRequest,
  SetConfigurationRequest,
  SnapshotReplyReceived,
  SnapshotTransfer,
  TimeoutNow,
  VoteReply,
  VoteRequest,
} from './messages.js';
import { checkOwnProgress } from './own-progress.js';
import { provenReadIndex, readIndex } from './read-index.js';
import { commitSend, nextFor, standInHeartbeat } from './replicate.js';
import { onAppendReply, onAppendStreamEnded, onHeartbeatsDropped } from './replies.js';
import { createRoleChanges } from './roles.js';
import { checkStaging } from './staging.js';
import { CoreState } from './state.js';
import { onStartLeaderElection, pauseElections } from './timeout-now.js';
import {
  considerYield,
  expireTransfer,
  handOver,
  onStartLeaderElectionReply,
  transferLeadership,
  tryTransfer,
} from './transfer.js';
import type {
  AppendOffer,
  FollowerInfo,
  InstallTicket,
  LeaderCheck,
  NeededIndices,
  RaftEngine,
  SendToken,
  StateTrust,
  WatchLevels,
} from './types.js';
import { followerInfos, watchLevelsOf } from './views.js';
import { onVoteRequest } from './vote.js';

export interface EngineOptions {
  readonly selfId: RaftPeerId;
  readonly config: EngineConfig;
  readonly state: EngineState;
  readonly random: Random;
  readonly nowMs: number;
  /** Shared by all groups of a server; without it, this group campaigns without a limit. */
  readonly campaigns?: Campaigns;
  /** Called when another group has made `deadlineMs()` earlier. */
  readonly onDeadline?: () => void;
}

/** Creates the engine of one division from its persistent state. It does nothing before `start`. */
export function createEngine(options: EngineOptions): RaftEngine {
  return new Engine(options);
}

/** Dispatches each input to the module that handles it. The rules are in those modules. */
class Engine implements RaftEngine {
  readonly #s: CoreState;

  constructor(options: EngineOptions) {
    this.#s = new CoreState(options, createRoleChanges);
  }

  get selfId(): RaftPeerId {
    return this.#s.selfId;
  }
  get role(): RaftPeerRole {
    return this.#s.role;
  }
  get roleSinceMs(): number {
    return this.#s.roleSinceMs;
  }

  get noLeaderSinceMs(): number {
    return this.#s.noLeaderSinceMs;
  }
  get currentTerm(): number {
    return this.#s.term;
  }
  get votedFor(): RaftPeerId | undefined {
    return this.#s.votedFor;
  }
  get leaderId(): RaftPeerId | undefined {
    return this.#s.leaderId;
  }
  get commitIndex(): number {
    return this.#s.commitIndex;
  }
  get appliedIndex(): number {
    return this.#s.appliedIndex;
  }
  get lastIndex(): number {
    return this.#s.log.lastIndex;
  }
  get flushIndex(): number {
    return this.#s.flushIndex;
  }
  get configuration(): RaftConfiguration {
    return this.#s.configurations.current;
  }
  configurationUpTo(index: number): RaftConfiguration | undefined {
    return this.#s.configurations.upTo(index);
  }
  get lifeCycle(): 'starting' | 'running' | 'closed' {
    return this.#s.lifeCycle;
  }
  get lastEntry(): TermIndex | undefined {
    return this.#s.log.lastEntry;
  }
  get watchLevels(): WatchLevels | undefined {
    return watchLevelsOf(this.#s);
  }

  start(nowMs: number): void {
    this.#at(nowMs);
    startEngine(this.#s);
  }

  setPaused(paused: boolean, nowMs: number): void {
    const s = this.#at(nowMs);
    s.paused = paused;
    if (paused && s.role === RaftPeerRole.CANDIDATE) s.roles.stepToFollower(s.term);
    s.timer?.rearm(nowMs, s.drawTimeoutMs());
  }

  close(nowMs: number): void {
    this.#at(nowMs);
    closeEngine(this.#s);
  }

  tick(nowMs: number): void {
    const s = this.#at(nowMs);
    if (s.lifeCycle === 'closed') return;
    if (s.timer !== undefined && nowMs >= s.timer.deadlineMs) {
      const timeoutMs = s.drawTimeoutMs();
      if (s.expectsSilence) s.timer.rearm(nowMs, timeoutMs);
      else if (s.timer.expire(nowMs, s.config.sleepDeviationThresholdMs, timeoutMs)) {
        // From now on the regular election timeout applies.
        s.firstElection = false;
        const mayCampaign = s.mayCampaign && s.role !== RaftPeerRole.LISTENER;
        if (mayCampaign && s.campaigns.begin(s, nowMs, s.config.rpcTimeoutMinMs)) {
          s.roles.becomeCandidate(false);
        } else {
          s.setLeader(undefined);
          if (mayCampaign) s.timer.postpone(nowMs + s.drawTimeoutMs());
          else s.timer.rearm(nowMs, s.drawTimeoutMs());
        }
      }
    } else if (s.election !== undefined && nowMs >= s.election.deadlineMs) {
      onElectionDeadline(s);
    }
    expireTransfer(s);
    if (!onLeaderTick(s) || !(s.expectsSilence || checkOwnProgress(s))) return;
    // A follower that was throttling commits may have fallen silent.
    updateCommit(s);
    checkStaging(s);
    tryTransfer(s);
    considerYield(s);
  }

  deadlineMs(): number {
    const { timer, election, leader, transfer } = this.#s;
    if (this.#s.lifeCycle === 'closed') return Number.POSITIVE_INFINITY;
    const transferMs = transfer?.deadlineMs ?? Infinity;
    if (leader !== undefined) return Math.min(leaderDeadlineMs(leader), transferMs);
    return Math.min(timer?.deadlineMs ?? Infinity, election?.deadlineMs ?? Infinity, transferMs);
  }

  takeCommands(): EngineCommand[] {
    return this.#s.takeCommands();
  }

  onVoteRequest(requestId: number, request: VoteRequest, nowMs: number): void {
    onVoteRequest(this.#at(nowMs), requestId, request);
  }

  onVoteReply(
    electionId: number,
    from: RaftPeerId,
    reply: VoteReply | undefined,
    nowMs: number,
  ): void {
    const s = this.#at(nowMs);
    if (!replyForwarded(s, electionId, reply)) onVoteReply(s, electionId, from, reply);
  }

  onAppendRequest(requestId: number, request: AppendRequest, nowMs: number): void {
    onAppendRequest(this.#at(nowMs), requestId, request);
  }

  onMetadataPersisted(sequence: number, nowMs: number): void {
    const s = this.#at(nowMs);
    s.metadataPersisted(sequence);
    onElectionMetadata(s);
    onDurable(s);
  }

  onLogFlushed(flushed: TermIndex, generation: number, nowMs: number): void {
    const s = this.#at(nowMs);
    if (generation !== s.generation || flushed.index <= s.flushIndex) return;
    assert(s.log.contains(flushed), `flushed entry ${flushed.index} is not in the log`);
    s.indices.flushedUpTo(flushed.index);
    s.followCommit();
    onDurable(s);
    updateCommit(s);
  }

  onLogFailed(message: string, nowMs: number): void {
    failLog(this.#at(nowMs), message);
  }

  onApplied(index: number, nowMs: number): void {
    const s = this.#at(nowMs);
    if (index <= s.appliedIndex) return;
    assert(index <= s.commitIndex, `applied ${index} is above the commit index ${s.commitIndex}`);
    s.appliedIndex = index;
    const { leader } = s;
    if (leader === undefined || leader.ready || index < leader.startIndex) return;
    leader.ready = true;
    s.campaigns.end(s, nowMs);
    s.emit({ kind: 'leaderReady', startIndex: leader.startIndex });
  }

  onSnapshotTaken(snapshot: TermIndex, nowMs: number): void {
    const s = this.#at(nowMs);
    s.indices.coveredBySnapshot(snapshot.index, s.log.setSnapshot(snapshot));
    s.appliedIndex = Math.max(s.appliedIndex, snapshot.index);
  }

  beginInstall(leaderId: RaftPeerId, leaderTerm: number, nowMs: number): InstallTicket {
    return install.beginInstall(this.#at(nowMs), leaderId, leaderTerm);
  }

  endInstall(ticket: InstallTicket, nowMs: number): void {
    install.endInstall(this.#at(nowMs), ticket);
  }

  get isConfigurationStale(): boolean {
    return this.#s.isConfigurationStale;
  }

  markConfigurationStale(): void {
    this.#s.isConfigurationStale = true;
  }

  markConfigurationCurrent(): void {
    this.#s.isConfigurationStale = false;
  }

  setInstalling(installing: boolean): void {
    this.#s.installing = installing;
    if (!installing) this.#s.replacing = false;
  }

  dropUnflushed(first: TermIndex, nowMs: number): number | undefined {
    const s = this.#at(nowMs);
    return dropUnflushed(s, first) ? s.generation : undefined;
  }

  prepareInstall(snapshot: TermIndex, nowMs: number): ReturnType<RaftEngine['prepareInstall']> {
    const s = this.#at(nowMs);
    s.replacing = true;
    if (s.role === RaftPeerRole.CANDIDATE) s.roles.stepToFollower(s.term);
    const truncateFrom = install.prepareInstall(s, snapshot);
    return truncateFrom === undefined ? undefined : { truncateFrom, generation: s.generation };
  }

  onSnapshotInstalled(snapshot: TermIndex, nowMs: number): number {
    const s = this.#at(nowMs);
    install.snapshotInstalled(s, snapshot);
    return s.generation;
  }

  adoptConfiguration(configuration: RaftConfiguration, nowMs: number): boolean {
    return install.adoptConfiguration(this.#at(nowMs), configuration);
  }

  onSnapshotReply(
    peerId: RaftPeerId,
    epoch: number,
    reply: SnapshotReplyReceived,
    nowMs: number,
  ): void {
    install.onSnapshotReply(this.#at(nowMs), peerId, epoch, reply);
  }

  onSnapshotTransfer(id: RaftPeerId, epoch: number, stage: SnapshotTransfer, nowMs: number): void {
    install.onSnapshotTransfer(this.#at(nowMs), id, epoch, stage);
  }

  onSnapshotFailed(peerId: RaftPeerId, epoch: number, hasNone: boolean, nowMs: number): void {
    install.onSnapshotFailed(this.#at(nowMs), peerId, epoch, hasNone);
  }

  onFollowerInstalled(peerId: RaftPeerId, epoch: number, index: number, nowMs: number): void {
    install.onFollowerInstalled(this.#at(nowMs), peerId, epoch, index);
  }

  neededIndices(nowMs: number): NeededIndices {
    return install.neededIndices(this.#at(nowMs));
  }

  onLogPurged(startIndex: number): void {
    assert(startIndex <= this.#s.log.snapshotIndex + 1, 'the log was purged beyond its snapshot');
    this.#s.log.purge(startIndex);
  }

  leaderCheck(readOnly: boolean): LeaderCheck {
    return this.#s.leaderCheck(readOnly);
  }

  propose(nowMs: number): TermIndex | undefined {
    const s = this.#at(nowMs);
    if (s.leader?.ready !== true) return undefined;
    const index = s.log.nextIndex;
    s.log.append(s.term, index);
    return { term: s.term, index };
  }

  proposed(nowMs: number): void {
    const s = this.#at(nowMs);
    if (s.leader === undefined) return;
    if (isMetadataDue(s.leader, s.nowMs)) appendMetadata(s);
    s.wakeAll();
  }

  readIndex(readId: number, nowMs: number, baseIndex?: number): void {
    readIndex(this.#at(nowMs), readId, baseIndex);
  }

  provenReadIndex(followerId: RaftPeerId, term: number, baseIndex?: number): number | undefined {
    return provenReadIndex(this.#s, followerId, term, baseIndex);
  }

  setVisibleIndex(index: number, nowMs: number): void {
    const s = this.#at(nowMs);
    if (index === s.visibleIndex) return;
    s.visibleIndex = index;
    if (s.leader !== undefined) noteCommitRise(s, s.leader);
  }

  setCommitUrgent(isUrgent: boolean, nowMs: number): void {
    const s = this.#at(nowMs);
    if (isUrgent === s.commitIsUrgent) return;
    s.commitIsUrgent = isUrgent;
    if (isUrgent && s.leader !== undefined) noteCommitRise(s, s.leader);
  }

  setStartingWrites(hasAny: boolean): void {
    this.#s.hasStartingWrites = hasAny;
  }

  pushCommit(peerId: RaftPeerId, nowMs: number): void {
    pushCommitTo(this.#at(nowMs), peerId);
  }

  hasLease(nowMs: number): boolean {
    const s = this.#at(nowMs);
    return s.leader !== undefined && hasLease(s, s.leader);
  }

  stepDown(reason: StepDownReason, nowMs: number): void {
    const s = this.#at(nowMs);
    if (s.role === RaftPeerRole.LEADER) s.roles.stepToFollower(s.term, { reason });
  }

  setConfiguration(requestId: number, request: SetConfigurationRequest, nowMs: number): void {
    setConfiguration(this.#at(nowMs), requestId, request);
  }

  transferLeadership(
    requestId: number,
    target: RaftPeerId | undefined,
    timeoutMs: number,
    nowMs: number,
  ): void {
    transferLeadership(this.#at(nowMs), requestId, target, timeoutMs);
  }

  handOver(requestId: number, nowMs: number): void {
    handOver(this.#at(nowMs), requestId);
  }

  onStartLeaderElection(requestId: number, timeoutNow: TimeoutNow, nowMs: number): void {
    onStartLeaderElection(this.#at(nowMs), requestId, timeoutNow);
  }

  onStartLeaderElectionReply(
    transferId: number,
    accepted: boolean | undefined,
    nowMs: number,
  ): void {
    onStartLeaderElectionReply(this.#at(nowMs), transferId, accepted);
  }

  setElectionsPaused(paused: boolean, nowMs: number): void {
    pauseElections(this.#at(nowMs), paused);
  }

  setStateTrust(trust: StateTrust): void {
    this.#s.stateTrust = trust;
  }

  advise(advice: LeaderAdvice, nowMs: number): void {
    const s = this.#at(nowMs);
    s.advice = advice;
    const mustAct = advice.isCutOff === true || advice.successor !== undefined;
    if (mustAct && s.leader !== undefined) s.leader.tickAtMs = Math.min(s.leader.tickAtMs, nowMs);
  }

  expectSilence(untilMs: number): void {
    this.#s.silence = { term: this.#s.term, untilMs };
  }

  get electionsPaused(): boolean {
    return this.#s.electionsPaused;
  }

  nextFor(peerId: RaftPeerId, nowMs: number): AppendOffer {
    return nextFor(this.#at(nowMs), peerId);
  }

  commitSend(
    peerId: RaftPeerId,
    token: SendToken,
    count: number,
    nowMs: number,
  ): AppendHeader | undefined {
    return commitSend(this.#at(nowMs), peerId, token, count);
  }

  standInHeartbeat(peerId: RaftPeerId): AppendHeader | undefined {
    return standInHeartbeat(this.#s, peerId);
  }

  onAppendReply(
    peerId: RaftPeerId,
    epoch: number,
    reply: AppendReplyReceived,
    nowMs: number,
  ): void {
    onAppendReply(this.#at(nowMs), peerId, epoch, reply);
  }

  onAppendStreamEnded(
    peerId: RaftPeerId,
    epoch: number,
    failed: Parameters<RaftEngine['onAppendStreamEnded']>[2],
    clean: boolean,
    nowMs: number,
  ): void {
    onAppendStreamEnded(this.#at(nowMs), peerId, epoch, failed, clean);
  }

  onHeartbeatsDropped(peerId: RaftPeerId, epoch: number, nowMs: number): void {
    onHeartbeatsDropped(this.#at(nowMs), peerId, epoch);
  }

  followers(nowMs: number): FollowerInfo[] {
    return followerInfos(this.#s, nowMs);
  }

  matchIndexOf(peerId: RaftPeerId): number | undefined {
    return this.#s.leader?.records.get(peerId)?.matchIndex;
  }

  eachMatchIndex(visit: (peerId: RaftPeerId, matchIndex: number) => void): void {
    const records = this.#s.leader?.records;
    if (records === undefined) return;
    for (const { peerId, matchIndex } of records.values()) visit(peerId, matchIndex);
  }

  followerTimer(nowMs: number): ReturnType<RaftEngine['followerTimer']> {
    const { timer } = this.#s;
    if (timer === undefined) return undefined;
    return { elapsedMs: Math.max(0, nowMs - timer.lastRpcMs), outstanding: timer.outstanding };
  }

  termAt(index: number): number | undefined {
    return this.#s.log.termAt(index);
  }

  #at(nowMs: number): CoreState {
    if (nowMs > this.#s.nowMs) this.#s.nowMs = nowMs;
    return this.#s;
  }
}
