import { assert } from '../common/errors.js';
import { type Random, randomInteger } from '../common/runtime.js';
import { EntryKind } from '../proto/wire/types.js';
import type { RaftPeerId } from '../protocol/ids.js';
import { RaftPeerRole } from '../protocol/peer.js';
import type { Ballot } from './ballot.js';
import { Campaigns, type Candidate } from './campaigns.js';
import type { EngineCommand, StepDownReason } from './commands.js';
import type { EngineConfig, EngineState } from './config.js';
import { Configurations } from './configurations.js';
import type { FollowerTimer } from './follower-timer.js';
import type { ForwardedVote } from './forwarded-votes.js';
import { HardState } from './hard-state.js';
import { HeldAppends } from './held-appends.js';
import { type LeaderAdvice, NO_ADVICE } from './leader-advice.js';
import type { LeaderState } from './leader-state.js';
import { LogIndices } from './log-indices.js';
import { LogView } from './log-view.js';
import { MetadataEntries } from './metadata-entries.js';
import type { Progress } from './progress.js';
import { TransferBackoff } from './transfer-backoff.js';
import { settleTransfer, type Transfer } from './transfer-state.js';
import type { LeaderCheck, StateTrust } from './types.js';

/** A candidate's current round of vote requests (spec: consensus 2.3). */
export interface Election {
  readonly id: number;
  readonly phase: 'preVote' | 'election';
  readonly term: number;
  readonly forced: boolean;
  /** This is the first round after TimeoutNow. */
  readonly isTransferTarget: boolean;
  readonly ballot: Ballot;
  /**
   * Metadata that must be durable before the requests are sent (spec: A-2); undefined once they are
   * sent.
   */
  awaiting: number | undefined;
  /** Infinity until the requests are sent. */
  deadlineMs: number;
}

export interface StepOptions {
  /** Start a fresh timer even if the server is a follower already (spec: consensus 2.5 step C). */
  readonly freshTimer?: boolean;
  /** Why a leader steps down. */
  readonly reason?: StepDownReason;
}

/** Role changes, which any module of the engine may request. Implemented in `roles.ts`. */
export interface RoleChanges {
  /**
   * Becomes a follower or listener, as the configuration says, at the current or a higher term
   * (spec: consensus 2.7).
   */
  stepToFollower(newTerm: number, options?: StepOptions): void;
  becomeCandidate(forced: boolean): void;
  becomeLeader(): void;
  /** Derives the role of a non-leader from its configuration (spec: H-6). */
  followConfiguration(): void;
  /**
   * The current configuration changed: notifies the driver and derives the role (spec: C-1, H-6).
   */
  configurationChanged(): void;
}

/** The election back-off starts after this many rounds without any reply. */
const ROUNDS_BEFORE_BACKOFF = 3;
/** The back-off multiplies the timeout by at most eight. */
const DOUBLINGS_MAX = 3;

/** Without a leader, priorities count for this many maximum election timeouts. */
const PRIORITY_TIMEOUTS = 5;

type Held = { readonly sequence: number; readonly command: EngineCommand };

/**
 * The state that all modules of the engine share (spec: consensus 0.2), and the commands that they
 * emit.
 */
export class CoreState implements Candidate {
  readonly selfId: RaftPeerId;
  readonly config: EngineConfig;
  readonly random: Random;
  readonly campaigns: Campaigns;
  readonly roles: RoleChanges;
  readonly log: LogView;
  readonly indices: LogIndices;
  readonly configurations: Configurations;
  readonly metadataEntries = new MetadataEntries();
  readonly appends = new HeldAppends();
  nowMs: number;
  leaderId: RaftPeerId | undefined;
  noLeaderSinceMs: number;
  role: RaftPeerRole = RaftPeerRole.FOLLOWER;
  roleSinceMs: number;
  started = false;
  lifeCycle: 'starting' | 'running' | 'closed' = 'starting';
  appliedIndex: number;
  /** The flush index at which this server stepped down because its disk had stalled. */
  stalledFlushIndex: number | undefined;
  /** The entry that this server failed to apply in time while it was the leader. */
  stalledApplyIndex = -1;
  /** When this server has lately stepped down for `NO_PROGRESS`. */
  unprovenStallsMs: readonly number[] = [];
  /** Writes wait for the state machine before they are proposed. */
  hasStartingWrites = false;
  /** The commit index that leaders have proven; it is adopted as far as the log is durable. */
  provenCommit: number;
  lastMetadataCommitIndex: number;
  /** No higher commit index is sent to followers. */
  visibleIndex = Number.POSITIVE_INFINITY;
  /** A request waits until followers know the commit index. */
  commitIsUrgent = false;
  /** Counts the truncations. */
  generation = 0;
  /** A leader's snapshot is being fetched or installed, so no entries are accepted. */
  installing = false;
  /** The snapshot is being installed, which changes the log, so this server must not lead. */
  replacing = false;
  /** Set when the log failed: nothing more is accepted. */
  logFailure: string | undefined;
  /** The first election after a start has its own timeouts (spec: E-1). */
  firstElection = true;
  timer: FollowerTimer | undefined;
  election: Election | undefined;
  /** Consecutive rounds without any reply; see `drawTimeoutMs`. */
  silentRounds = 0;
  /** The last round, if it was lost. A late reply to it may report that this server was removed. */
  rejectedElectionId: number | undefined;
  /** Vote requests that were forwarded to the leader, by election id. */
  readonly forwardedVotes = new Map<number, ForwardedVote>();
  leader: LeaderState | undefined;
  /** No read is served from the lease while a transfer is pending (spec: consensus 2.9 step 2). */
  transfer: Transfer | undefined;
  /** No election is started (spec: H-12). */
  electionsPaused = false;
  stateTrust: StateTrust = 'trusted';
  advice: LeaderAdvice = NO_ADVICE;
  /** See `RaftEngine.expectSilence`. */
  silence: { readonly term: number; readonly untilMs: number } | undefined;
  /** The division is paused (spec: consensus 1.6). */
  paused = false;
  /** The known configuration may be older than the snapshot. */
  isConfigurationStale = false;
  /** A leader contacted this server although no configuration names it yet: it is being added. */
  isStaged = false;
  /** When the last request of a leader arrived. */
  leaderHeardMs = Number.NEGATIVE_INFINITY;
  /** No vote is granted before this time, because a lease may date from before the start. */
  leaseUntilMs = Number.NEGATIVE_INFINITY;
  readonly transferBackoff = new TransferBackoff();
  nextElectionId = 1;
  nextTransferId = 1;
  nextEpoch = 1;
  readonly #hardState: HardState;
  readonly #onDeadline: (() => void) | undefined;
  #commands: EngineCommand[] = [];
  #held: Held[] = [];
  #issuedSequence = 0;
  #persistedSequence = 0;
  #metadataSlot = -1;
  #sentCommit = -1;

  constructor(
    options: {
      selfId: RaftPeerId;
      config: EngineConfig;
      state: EngineState;
      random: Random;
      nowMs: number;
      campaigns?: Campaigns;
      onDeadline?: () => void;
    },
    roles: (state: CoreState) => RoleChanges,
  ) {
    const { state, nowMs } = options;
    this.selfId = options.selfId;
    this.config = options.config;
    this.random = options.random;
    this.campaigns = options.campaigns ?? new Campaigns();
    this.#onDeadline = options.onDeadline;
    this.roles = roles(this);
    this.nowMs = nowMs;
    this.noLeaderSinceMs = nowMs;
    this.roleSinceMs = nowMs;
    this.#hardState = new HardState(state.term, state.votedFor);
    this.log = new LogView(state);
    this.configurations = new Configurations(
      state.configurations,
      this.log.lastIndex,
      (index) => index >= this.log.startIndex && state.kindAt(index) !== EntryKind.CONFIGURATION,
    );
    // The log was written in a term that never became durable, so no vote of that term was sent.
    const logTerm = this.log.lastEntry?.term ?? 0;
    if (logTerm > this.term) this.raiseTerm(logTerm);
    this.appliedIndex = this.log.snapshotIndex;
    this.indices = new LogIndices(this.log, state.commitIndex);
    this.provenCommit = this.commitIndex;
    this.#sentCommit = this.appliedIndex;
    this.lastMetadataCommitIndex = state.lastMetadataCommitIndex;
    for (
      let i = Math.max(this.commitIndex + 1, this.log.startIndex);
      i <= this.log.lastIndex;
      i++
    ) {
      if (state.kindAt(i) === EntryKind.METADATA) this.metadataEntries.add(i);
    }
  }

  get term(): number {
    return this.#hardState.term;
  }

  get votedFor(): RaftPeerId | undefined {
    return this.#hardState.votedFor;
  }

  get commitIndex(): number {
    return this.indices.commitIndex;
  }

  get flushIndex(): number {
    return this.indices.flushIndex;
  }

  /** Next index by log and snapshot (spec: consensus 0.2). */
  get nextIndex(): number {
    return Math.max(this.log.nextIndex, this.log.snapshotIndex + 1);
  }

  /** Entries up to this index can no longer be replaced (spec: consensus 3.5 check 4). */
  get settledIndex(): number {
    return Math.max(this.log.snapshotIndex, this.commitIndex);
  }

  /** The commit index that followers may learn. */
  get visibleCommit(): number {
    return Math.min(this.commitIndex, this.visibleIndex);
  }

  emit(command: EngineCommand): void {
    this.#commands.push(command);
  }

  /** Emits a command once the current term and vote are durable (spec: A-2, I-3). */
  emitWhenPersisted(command: EngineCommand): void {
    if (this.pendingMetadata === undefined) this.#commands.push(command);
    else this.#held.push({ sequence: this.#issuedSequence, command });
  }

  /** Sequence number of the newest metadata that is not known to be durable. */
  get pendingMetadata(): number | undefined {
    return this.#issuedSequence === this.#persistedSequence ? undefined : this.#issuedSequence;
  }

  /** Requests a write of term and vote; several changes in one call are written once. */
  #persistMetadata(): void {
    const fresh = this.#metadataSlot < 0;
    if (fresh) {
      this.#metadataSlot = this.#commands.length;
      this.#issuedSequence++;
    }
    this.#commands[this.#metadataSlot] = {
      kind: 'persistMetadata',
      term: this.term,
      votedFor: this.votedFor,
      sequence: this.#issuedSequence,
    };
  }

  metadataPersisted(sequence: number): void {
    assert(sequence <= this.#issuedSequence, `metadata ${sequence} was never written`);
    if (sequence <= this.#persistedSequence) return;
    this.#persistedSequence = sequence;
    let released = 0;
    for (; released < this.#held.length; released++) {
      const { sequence: needed, command } = this.#held[released] as Held;
      if (needed > sequence) break;
      this.#commands.push(command);
    }
    this.#held.splice(0, released);
  }

  /** Removes the replies that still wait for metadata, when the server closes. */
  takeHeldCommands(): EngineCommand[] {
    return this.#held.splice(0).map((held) => held.command);
  }

  /** Raises the term and forgets the vote and leader of the old one (spec: consensus 2.7). */
  raiseTerm(newTerm: number): void {
    if (!this.#hardState.raiseTerm(newTerm)) return;
    this.#persistMetadata();
    this.setLeader(undefined);
  }

  /** Raft, figure 2: at most one vote a term, durable before the reply. */
  voteFor(candidateId: RaftPeerId): void {
    if (this.#hardState.voteFor(candidateId)) this.#persistMetadata();
  }

  setLeader(leaderId: RaftPeerId | undefined): void {
    if (leaderId === this.leaderId) return;
    this.leaderId = leaderId;
    if (leaderId === undefined) this.noLeaderSinceMs = this.nowMs;
    else {
      this.firstElection = false;
      this.silentRounds = 0;
      this.transferBackoff.end(leaderId);
    }
    this.emit({ kind: 'leaderChanged', leaderId });
    if (leaderId !== undefined) settleTransfer(this, leaderId);
  }

  /**
   * Whether requests are accepted (spec: consensus 7.1). A leader that steps down of its own accord
   * redirects writes, which clients retry. Clients treat `steppingDown` as final, so it is only for
   * a requested transfer.
   */
  leaderCheck(readOnly: boolean): LeaderCheck {
    const { leader, transfer } = this;
    if (leader === undefined) return 'notLeader';
    if (!leader.ready) return 'notReady';
    if (readOnly) return 'ok';
    if (transfer?.isYield === false) return 'steppingDown';
    const leaves = transfer !== undefined || leader.leaveAtMs !== Number.POSITIVE_INFINITY;
    return leaves ? 'notLeader' : 'ok';
  }

  get hasApplyStalled(): boolean {
    return this.appliedIndex < this.stalledApplyIndex;
  }

  get expectsSilence(): boolean {
    const { silence } = this;
    return (
      silence?.term === this.term && this.nowMs < silence.untilMs && this.leaderId !== undefined
    );
  }

  /**
   * The server is not paused, not installing a snapshot and not waiting for a stalled disk. One
   * that has given way for lack of progress campaigns last: only it may have the whole log.
   */
  get mayCampaign(): boolean {
    const sinceStallMs = this.nowMs - (this.unprovenStallsMs.at(-1) ?? Number.NEGATIVE_INFINITY);
    const hasGivenWay = this.hasApplyStalled || sinceStallMs < this.config.stepDownWaitTimeMs;
    if ((hasGivenWay || this.stateTrust !== 'trusted') && this.priorityCounts) return false;
    if (this.advice.isCutOff === true && this.priorityCounts) return false;
    const isStalled =
      this.flushIndex === this.stalledFlushIndex && this.flushIndex < this.log.lastIndex;
    return !this.electionsPaused && !this.paused && !this.replacing && !isStalled;
  }

  /**
   * Whether priorities decide a tied vote. After a long time without a leader, the voter with the
   * highest priority evidently cannot win, and must not refuse all others forever.
   */
  get priorityCounts(): boolean {
    if (this.leaderId !== undefined) return true;
    return this.nowMs - this.noLeaderSinceMs < PRIORITY_TIMEOUTS * this.config.rpcTimeoutMaxMs;
  }

  onCapacity(nowMs: number): boolean {
    if (this.timer?.isSilent(nowMs) !== true) return false;
    this.timer.postpone(nowMs);
    this.#onDeadline?.();
    return true;
  }

  setRole(role: RaftPeerRole, stepDownReason: StepDownReason | undefined): void {
    const isOver = role === RaftPeerRole.FOLLOWER || role === RaftPeerRole.LISTENER;
    if (isOver) this.campaigns.end(this, this.nowMs);
    this.role = role;
    this.roleSinceMs = this.nowMs;
    this.#emitCommit();
    this.emit({ kind: 'roleChanged', role, term: this.term, stepDownReason });
  }

  /**
   * Draws a random election timeout (spec: E-1). It grows while nobody replies, because the peers
   * may be overloaded by the elections of many groups.
   */
  drawTimeoutMs(): number {
    const doublings = Math.min(
      Math.max(0, this.silentRounds - ROUNDS_BEFORE_BACKOFF),
      DOUBLINGS_MAX,
    );
    return this.#drawPlainTimeoutMs() * 2 ** doublings;
  }

  #drawPlainTimeoutMs(): number {
    const { config } = this;
    const { firstElectionTimeoutMinMs, firstElectionTimeoutMaxMs, rpcTimeoutMinMs } = config;
    if (!this.firstElection) {
      return randomInteger(this.random, rpcTimeoutMinMs, config.rpcTimeoutMaxMs);
    }
    const first = randomInteger(this.random, firstElectionTimeoutMinMs, firstElectionTimeoutMaxMs);
    // Leader stickiness after a start also applies to the server's vote for itself (spec: H-25).
    return config.leaderLeaseEnabled ? Math.max(first, rpcTimeoutMinMs) : first;
  }

  /**
   * A follower commits what is proven and durable locally (spec: consensus 3.5); a leader counts
   * its quorum instead (spec: I-9).
   */
  followCommit(): void {
    if (this.leader !== undefined) return;
    const commit = Math.min(this.provenCommit, this.flushIndex);
    if (commit <= this.commitIndex) return;
    this.metadataEntries.takeLastOther(this.commitIndex, commit);
    this.indices.commitUpTo(commit);
    this.configurations.settle(commit);
    this.roles.followConfiguration();
  }

  wake(record: Progress): void {
    record.wakePending = true;
    if (this.leader !== undefined) this.leader.wakeWanted = true;
  }

  wakeAll(): void {
    if (this.leader === undefined) return;
    for (const record of this.leader.records.values()) record.wakePending = true;
    this.leader.wakeWanted = true;
  }

  /** Returns and clears the commands. Commits and wake-ups are coalesced into one command each. */
  takeCommands(): EngineCommand[] {
    this.#emitCommit();
    if (this.leader?.wakeWanted) {
      this.leader.wakeWanted = false;
      for (const record of this.leader.records.values()) {
        if (record.wakePending) this.emit({ kind: 'wakeAppender', peerId: record.peerId });
        record.wakePending = false;
      }
    }
    const commands = this.#commands;
    this.#commands = [];
    this.#metadataSlot = -1;
    return commands;
  }

  #emitCommit(): void {
    if (this.commitIndex <= this.#sentCommit) return;
    this.#sentCommit = this.commitIndex;
    this.emit({ kind: 'commit', commitIndex: this.commitIndex });
  }
}
