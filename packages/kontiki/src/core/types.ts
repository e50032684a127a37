import type { RaftConfiguration } from '../protocol/configuration.js';
import type { CallId, RaftPeerId } from '../protocol/ids.js';
import type { RaftPeerRole } from '../protocol/peer.js';
import type { TermIndex } from '../protocol/term-index.js';
import type { EngineCommand, StepDownReason } from './commands.js';
import type { LeaderAdvice } from './leader-advice.js';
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

/**
 * The interface of the consensus engine. It is synchronous and deterministic, and handles terms,
 * indices and sizes, never entry bytes.
 *
 * Duties of its driver:
 *
 * 1. Call one method at a time, each with `nowMs` from one monotonic clock. After every call,
 *    execute `takeCommands()` in order. Do not call the engine while executing commands; queue new
 *    inputs until the batch is done.
 * 2. Call `tick` when `deadlineMs()` is reached. A late tick is allowed; deliver queued input
 *    first.
 * 3. `persistMetadata`: write term and vote durably, then call `onMetadataPersisted(sequence)`. The
 *    engine holds back every message that depends on it (spec: A-2, I-3).
 * 4. `appendEntries` / `appendOwn`: append the entries in command order, before any others. Report
 *    each durable prefix with `onLogFlushed` and the truncation generation that was current when
 *    the entries were appended. Report a log failure with `onLogFailed`.
 * 5. For a state machine entry, call `propose` and append the entry at once at the returned
 *    position.
 * 6. `commit`: apply entries in order, and report with `onApplied`.
 * 7. The commands `replyVote`, `replyAppend` and `failAppend` carry the replies to peers, and name
 *    the request by the id that the driver chose.
 * 8. A woken appender calls `nextFor`, reads the offered entries, then calls `commitSend`
 *    synchronously just before it writes the frame. Undefined means that the offer is stale: ask
 *    again.
 * 9. Report each reply of a peer with the epoch of the appender that sent the request.
 */

/** Identifies an offer; checked again when it is used. */
export interface SendToken {
  readonly term: number;
  readonly epoch: number;
  readonly from: number;
}

/** What a follower needs next. */
export type AppendOffer =
  | {
      readonly kind: 'entries';
      readonly token: SendToken;
      readonly from: number;
      readonly to: number;
    }
  | { readonly kind: 'heartbeat'; readonly token: SendToken }
  /** The log no longer holds what the follower needs. */
  | { readonly kind: 'snapshot'; readonly token: SendToken }
  /** Nothing until then, or until the appender is woken. */
  | { readonly kind: 'idle'; readonly untilMs: number };

/** Why a leader check failed. */
export type LeaderCheck = 'ok' | 'notLeader' | 'notReady' | 'steppingDown';

/**
 * What is known of a member's state. One that is not trusted campaigns only when no other has won
 * for long, since only it may have the whole log. One that is outvoted refuses a transfer too.
 */
export type StateTrust = 'trusted' | 'doubted' | 'outvoted';

/** Progress of one follower, for replies, metrics and group info. */
export interface FollowerInfo {
  readonly peerId: RaftPeerId;
  readonly nextIndex: number;
  readonly matchIndex: number;
  readonly commitIndex: number;
  readonly caughtUp: boolean;
  readonly lastResponseElapsedMs: number;
}

/** The first entry that any follower needs, and that one needs after a snapshot; or Infinity. */
export interface NeededIndices {
  readonly any: number;
  readonly catchingUp: number;
}

/** Levels for watches. */
export interface WatchLevels {
  readonly majority: number;
  readonly all: number;
  readonly majorityCommitted: number;
  readonly allCommitted: number;
}

/** A leader's snapshot request that is in progress. */
export interface InstallTicket {
  /** False: the sender is not this server's leader. */
  readonly accepted: boolean;
  /** The term before the leader's was adopted, for the reply. */
  readonly term: number;
  /** The election timer that is held; private to the engine. */
  readonly timer: { end(nowMs: number): void } | undefined;
}

/** The engine of one division. Created by `createEngine` in `core/engine.ts`. */
export interface RaftEngine {
  readonly selfId: RaftPeerId;
  readonly role: RaftPeerRole;
  readonly currentTerm: number;
  readonly votedFor: RaftPeerId | undefined;
  readonly leaderId: RaftPeerId | undefined;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  readonly flushIndex: number;
  readonly configuration: RaftConfiguration;
  /** STARTING until a leader contacts a server that is not in its configuration. */
  readonly lifeCycle: 'starting' | 'running' | 'closed';
  /** Last entry, or the snapshot's position when the log is empty. */
  readonly lastEntry: TermIndex | undefined;
  /** Watch levels; undefined unless leader. */
  readonly watchLevels: WatchLevels | undefined;

  /** The newest known configuration at or before `index`, to be stored before the log is purged. */
  configurationUpTo(index: number): RaftConfiguration | undefined;
  start(nowMs: number): void;
  /** While the division is paused it does not campaign; its role stays. */
  setPaused(paused: boolean, nowMs: number): void;
  /** Stops the engine and fails all held requests. */
  close(nowMs: number): void;
  tick(nowMs: number): void;
  /** When `tick` must be called at the latest; Infinity if never. */
  deadlineMs(): number;
  takeCommands(): EngineCommand[];

  onVoteRequest(requestId: number, request: VoteRequest, nowMs: number): void;
  /** `reply` is undefined when the call failed. */
  onVoteReply(
    electionId: number,
    from: RaftPeerId,
    reply: VoteReply | undefined,
    nowMs: number,
  ): void;
  onAppendRequest(requestId: number, request: AppendRequest, nowMs: number): void;

  onMetadataPersisted(sequence: number, nowMs: number): void;
  /** Everything up to `flushed` that was appended under `generation` is durable. */
  onLogFlushed(flushed: TermIndex, generation: number, nowMs: number): void;
  onLogFailed(message: string, nowMs: number): void;
  onApplied(index: number, nowMs: number): void;
  /** Whether writes wait for the state machine before they are proposed. */
  setStartingWrites(hasAny: boolean): void;
  neededIndices(nowMs: number): NeededIndices;
  /** The state machine took or loaded a snapshot. */
  onSnapshotTaken(snapshot: TermIndex, nowMs: number): void;
  /** A leader's snapshot request; end it by `endInstall`. */
  beginInstall(leaderId: RaftPeerId, leaderTerm: number, nowMs: number): InstallTicket;
  endInstall(ticket: InstallTicket, nowMs: number): void;
  /**
   * While true, requests with entries get INCONSISTENCY, because a snapshot is being fetched or
   * installed.
   */
  setInstalling(installing: boolean): void;
  /**
   * The data of `first`, which is not durable, cannot be had. Returns the generation for truncating
   * the log at its index, or undefined to keep waiting. A leader steps down.
   */
  dropUnflushed(first: TermIndex, nowMs: number): number | undefined;
  /**
   * The state comes from a snapshot that the state machine fetched by itself. It may cover a
   * configuration change that this server never saw, so the former members could elect it. Its vote
   * requests therefore carry its configuration index, and a voter that knows a later configuration
   * refuses; every majority of the former members includes one.
   */
  markConfigurationStale(): void;
  readonly isConfigurationStale: boolean;
  /** A later configuration is committed. */
  markConfigurationCurrent(): void;
  /**
   * Before a snapshot is installed: the index and generation for truncating a log that contradicts
   * it, or undefined. This server does not campaign until `setInstalling(false)`.
   */
  prepareInstall(
    snapshot: TermIndex,
    nowMs: number,
  ): { readonly truncateFrom: number; readonly generation: number } | undefined;
  /**
   * The state machine has loaded a leader's snapshot, and the log must drop what it covers. Returns
   * the generation of entries that are appended from now on.
   */
  onSnapshotInstalled(snapshot: TermIndex, nowMs: number): number;
  /**
   * Adopts the configuration of an accepted snapshot request; true when it differs (spec: H-10).
   */
  adoptConfiguration(configuration: RaftConfiguration, nowMs: number): boolean;
  /**
   * Leader: a snapshot did not arrive at a follower, or there is none that could be sent
   * (`hasNone`).
   */
  onSnapshotFailed(peerId: RaftPeerId, epoch: number, hasNone: boolean, nowMs: number): void;
  /** Leader: the transfer of a snapshot to a follower has reached another stage. */
  onSnapshotTransfer(id: RaftPeerId, epoch: number, stage: SnapshotTransfer, nowMs: number): void;
  /** Leader: a follower replied to a snapshot request. */
  onSnapshotReply(
    peerId: RaftPeerId,
    epoch: number,
    reply: SnapshotReplyReceived,
    nowMs: number,
  ): void;
  /** Leader: a follower has the snapshot at `index`. */
  onFollowerInstalled(peerId: RaftPeerId, epoch: number, index: number, nowMs: number): void;
  /** Entries below `startIndex` were purged from the log. */
  onLogPurged(startIndex: number): void;

  leaderCheck(readOnly: boolean): LeaderCheck;
  /** Reserves the next position for a state machine entry; undefined unless leader and ready. */
  propose(nowMs: number): TermIndex | undefined;
  /** Call after a batch of proposals; wakes the appenders once. */
  proposed(nowMs: number): void;
  /**
   * Confirms leadership for a read, and ends in `readReady` or `readFailed`. `nowMs` must be read
   * from the clock after the read arrived, because the lease is judged by it. The read index is at
   * least `baseIndex`, by default the commit index.
   */
  readIndex(readId: number, nowMs: number, baseIndex?: number): void;
  /**
   * The read index for a follower's request, if that request proves the leadership by itself
   * (spec: consensus 7.4). Otherwise undefined, and the read needs `readIndex`.
   */
  provenReadIndex(
    followerId: RaftPeerId,
    followerTerm: number,
    baseIndex?: number,
  ): number | undefined;
  /** No higher commit index is sent to followers; it only rises (spec: H-28). */
  setVisibleIndex(index: number, nowMs: number): void;
  /** While true, each commit is sent to followers at once, because a request waits for that. */
  setCommitUrgent(isUrgent: boolean, nowMs: number): void;
  /** Sends the commit index to this follower now (RATIS-2392). */
  pushCommit(peerId: RaftPeerId, nowMs: number): void;
  /** This is a leader whose lease is valid now. */
  hasLease(nowMs: number): boolean;
  stepDown(reason: StepDownReason, nowMs: number): void;

  /**
   * Changes the configuration, and ends in `configurationDone` or `configurationFailed` (spec:
   * consensus 4).
   */
  setConfiguration(requestId: number, request: SetConfigurationRequest, nowMs: number): void;
  /**
   * Transfers leadership to `target`, or steps down when it is undefined. Ends in `transferDone` or
   * `transferFailed` (spec: consensus 2.9). A `timeoutMs` of 0 means the RPC request timeout.
   */
  transferLeadership(
    requestId: number,
    target: RaftPeerId | undefined,
    timeoutMs: number,
    nowMs: number,
  ): void;
  /**
   * Transfers leadership to the best voter because this server is about to close; writes are
   * redirected meanwhile. Ends in `transferDone`, also on a non-leader, or in `transferFailed`:
   * when the target did not take over (a retry chooses another), or as 'notReady' when no voter is
   * available.
   */
  handOver(requestId: number, nowMs: number): void;
  /** TimeoutNow: a leader asks this server to campaign. */
  onStartLeaderElection(requestId: number, timeoutNow: TimeoutNow, nowMs: number): void;
  /** `accepted` is undefined when the call failed. */
  onStartLeaderElectionReply(
    transferId: number,
    accepted: boolean | undefined,
    nowMs: number,
  ): void;
  /** While paused, this server starts no election. */
  setElectionsPaused(paused: boolean, nowMs: number): void;
  readonly electionsPaused: boolean;
  setStateTrust(trust: StateTrust): void;
  /** The advice holds until the next. A leader acts on it at once. */
  advise(advice: LeaderAdvice, nowMs: number): void;
  /**
   * Until `untilMs` or the end of the term, silence is no sign of failure: a follower keeps its
   * leader, and a leader keeps its role. Leases and read indices do not depend on this.
   */
  expectSilence(untilMs: number): void;

  nextFor(peerId: RaftPeerId, nowMs: number): AppendOffer;
  /**
   * About to write entries from..from+count-1 (count 0: a heartbeat). Undefined: the offer is
   * stale.
   */
  commitSend(
    peerId: RaftPeerId,
    token: SendToken,
    count: number,
    nowMs: number,
  ): AppendHeader | undefined;
  /**
   * A heartbeat that may be sent at any time, as often as needed, until the appender is stopped;
   * undefined when the follower needs none.
   */
  standInHeartbeat(peerId: RaftPeerId): AppendHeader | undefined;
  onAppendReply(peerId: RaftPeerId, epoch: number, reply: AppendReplyReceived, nowMs: number): void;
  /**
   * The appender's stream ended. `failed` is the request that the peer named, if any; `clean` means
   * that it ended without an error (spec: consensus 3.8.2). Everything in flight is forgotten.
   */
  onAppendStreamEnded(
    peerId: RaftPeerId,
    epoch: number,
    failed: { readonly callId: CallId; readonly isHeartbeat: boolean } | undefined,
    clean: boolean,
    nowMs: number,
  ): void;
  /** The appender has left the stream of its heartbeats, so those in flight get no reply. */
  onHeartbeatsDropped(peerId: RaftPeerId, epoch: number, nowMs: number): void;

  followers(nowMs: number): FollowerInfo[];
  /** The match index as in `followers`, without allocating; undefined for an unknown follower. */
  matchIndexOf(peerId: RaftPeerId): number | undefined;
  /** Visits the match index of every follower. */
  eachMatchIndex(visit: (peerId: RaftPeerId, matchIndex: number) => void): void;
  /**
   * Milliseconds since the leader's last message, and its requests in progress (spec: consensus
   * 2.1); undefined without a timer.
   */
  followerTimer(
    nowMs: number,
  ): { readonly elapsedMs: number; readonly outstanding: number } | undefined;
  /** Term at an index of the log or the snapshot, undefined if unknown. */
  termAt(index: number): number | undefined;
  readonly roleSinceMs: number;
  /** When the last leader was lost, or the server started; meaningful only while none is known. */
  readonly noLeaderSinceMs: number;
}
