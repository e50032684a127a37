import type { RaftConfiguration } from '../protocol/configuration.js';
import type { CallId, RaftPeerId } from '../protocol/ids.js';
import type { RaftPeerRole } from '../protocol/peer.js';
import type { TermIndex } from '../protocol/term-index.js';
import type { EngineCommand, StepDownReason } from './commands.js';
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
 * The consensus engine's face. Synchronous and deterministic; it deals in
 * terms, indices and sizes, never in entry bytes.
 *
 * Duties of whoever drives it:
 *
 * 1. Call one method at a time, each with `nowMs` of one monotonic clock; after every call take
 *    `takeCommands()` and carry the commands out in order. Do not call the engine while carrying
 *    out commands; inputs that arise meanwhile wait until the batch is through.
 * 2. Call `tick` when `deadlineMs()` is reached. A late tick is allowed: input that waited is to be
 *    given first.
 * 3. `persistMetadata`: write term and vote durably, then call `onMetadataPersisted(sequence)`. The
 *    engine itself holds back every message that depends on it (spec: A-2, I-3).
 * 4. `appendEntries` / `appendOwn`: give the entries to the log in command order, before anything
 *    else is given to it; report each durable prefix by `onLogFlushed` with the generation of the
 *    newest truncation that was in force when the entries were appended. A failure of the log is
 *    reported by `onLogFailed`.
 * 5. Entries of state machine requests: ask `propose`, and append them at once, in that order, at
 *    the position it returned.
 * 6. `commit`: apply entries in order, and report by `onApplied`.
 * 7. Replies to peers' requests are sent by the commands `replyVote`, `replyAppend`, `failAppend`,
 *    which name the request by the id that the driver chose.
 * 8. Appenders ask `nextFor` when woken, read what was offered, then call `commitSend`
 *    synchronously just before the frame is written. An undefined answer means that the offer is
 *    stale: ask again.
 * 9. Peers' replies are reported with the epoch of the appender that sent the request.
 */

/** Names an offer; checked again when it is used. */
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

/** Progress of one follower, for replies, metrics and group info. */
export interface FollowerInfo {
  readonly peerId: RaftPeerId;
  readonly nextIndex: number;
  readonly matchIndex: number;
  readonly commitIndex: number;
  readonly caughtUp: boolean;
  readonly lastResponseElapsedMs: number;
}

/** Levels for watches. */
export interface WatchLevels {
  readonly majority: number;
  readonly all: number;
  readonly majorityCommitted: number;
  readonly allCommitted: number;
}

/** A snapshot request of a leader under way. */
export interface InstallTicket {
  /** False: the sender is not this server's leader. */
  readonly accepted: boolean;
  /** Term before the leader's was taken over: for the reply. */
  readonly term: number;
  /** The election timer that is held; the engine's own affair. */
  readonly timer: { end(nowMs: number): void } | undefined;
}

/** The engine of one division. Made by `createEngine(options)` in `core/engine.ts`. */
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

  /** The newest configuration that is known at or before `index`, for what the log lets go of. */
  configurationUpTo(index: number): RaftConfiguration | undefined;
  start(nowMs: number): void;
  /** While the division is paused it does not campaign; its role stays. */
  setPaused(paused: boolean, nowMs: number): void;
  /** Stops everything; answers what is held with failures. */
  close(nowMs: number): void;
  tick(nowMs: number): void;
  /** When `tick` must be called at the latest; Infinity if never. */
  deadlineMs(): number;
  takeCommands(): EngineCommand[];

  onVoteRequest(requestId: number, request: VoteRequest, nowMs: number): void;
  /** `reply` undefined: the call failed. */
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
  /** The state machine took or loaded a snapshot. */
  onSnapshotTaken(snapshot: TermIndex, nowMs: number): void;
  /** A leader's snapshot request; end it by `endInstall`. */
  beginInstall(leaderId: RaftPeerId, leaderTerm: number, nowMs: number): InstallTicket;
  endInstall(ticket: InstallTicket, nowMs: number): void;
  /**
   * While true, requests with entries are answered INCONSISTENCY: a snapshot is being fetched or
   * put in place.
   */
  setInstalling(installing: boolean): void;
  /**
   * The state is of a snapshot that the state machine has fetched by itself. It may cover a change
   * of the members that nobody told this server, which could win an election among those of before.
   * So its requests say how far it knows them; who knows of later ones, as one of each majority of
   * those of before, refuses.
   */
  markConfigurationStale(): void;
  readonly isConfigurationStale: boolean;
  /** A later configuration is committed. */
  markConfigurationCurrent(): void;
  /**
   * Before a snapshot is put in place: where the log must be cut (under the generation given),
   * because it contradicts the snapshot; undefined if nowhere. This server does not campaign until
   * `setInstalling(false)`.
   */
  prepareInstall(
    snapshot: TermIndex,
    nowMs: number,
  ): { readonly truncateFrom: number; readonly generation: number } | undefined;
  /**
   * The state machine runs on a leader's snapshot; the log is to drop what it covers. What is
   * appended from now on has the generation that this returns.
   */
  onSnapshotInstalled(snapshot: TermIndex, nowMs: number): number;
  /** The configuration bundled with an accepted snapshot request; true if it is another one. */
  adoptConfiguration(configuration: RaftConfiguration, nowMs: number): boolean;
  /**
   * Leader: a snapshot did not arrive at a follower, or there is none that could be sent
   * (`hasNone`).
   */
  onSnapshotFailed(peerId: RaftPeerId, epoch: number, hasNone: boolean, nowMs: number): void;
  /** Leader: the transfer of a snapshot to a follower has reached another stage. */
  onSnapshotTransfer(id: RaftPeerId, epoch: number, stage: SnapshotTransfer, nowMs: number): void;
  /** Leader: a follower answered a snapshot request. */
  onSnapshotReply(
    peerId: RaftPeerId,
    epoch: number,
    reply: SnapshotReplyReceived,
    nowMs: number,
  ): void;
  /** Leader: a follower has the snapshot at `index`. */
  onFollowerInstalled(peerId: RaftPeerId, epoch: number, index: number, nowMs: number): void;
  /** Entries below `startIndex` are gone from the log. */
  onLogPurged(startIndex: number): void;

  leaderCheck(readOnly: boolean): LeaderCheck;
  /** Reserves the next position for a state machine entry; undefined unless leader and ready. */
  propose(nowMs: number): TermIndex | undefined;
  /** After all proposals of a turn: wakes the appenders once. */
  proposed(nowMs: number): void;
  /**
   * A request to confirm leadership for a read; answered by `readReady` or `readFailed`. `nowMs` is
   * read from the clock after the read arrived: a lease is judged by it. The read index is at least
   * `baseIndex`, by default the commit index.
   */
  readIndex(readId: number, nowMs: number, baseIndex?: number): void;
  /** Followers are told of no commit index above this; it only rises. */
  setVisibleIndex(index: number, nowMs: number): void;
  /** While true, followers are told of commits at once: somebody waits until they know. */
  setCommitUrgent(isUrgent: boolean, nowMs: number): void;
  /** Somebody waits until this follower knows the commit index (RATIS-2392). */
  pushCommit(peerId: RaftPeerId, nowMs: number): void;
  /** This is a leader whose lease is valid now. */
  hasLease(nowMs: number): boolean;
  stepDown(reason: StepDownReason, nowMs: number): void;

  /** Changes the members; answered by `configurationDone` or `configurationFailed`. */
  setConfiguration(requestId: number, request: SetConfigurationRequest, nowMs: number): void;
  /**
   * Has `target` take over, or gives up the office when it is undefined; answered by `transferDone`
   * or `transferFailed`. `timeoutMs` 0 is the time of an RPC.
   */
  transferLeadership(
    requestId: number,
    target: RaftPeerId | undefined,
    timeoutMs: number,
    nowMs: number,
  ): void;
  /**
   * Has the best voter take over, because this server is about to close; writes are sent elsewhere
   * meanwhile. Answered by `transferDone`, also when there is no office to give up; by
   * `transferFailed` when the one that was chosen did not take over (ask again, and another one is
   * chosen), as 'notReady' when no voter keeps up.
   */
  handOver(requestId: number, nowMs: number): void;
  /** A leader asks this server to campaign. */
  onStartLeaderElection(requestId: number, invitation: TimeoutNow, nowMs: number): void;
  /** `accepted` undefined: the call failed. */
  onStartLeaderElectionReply(
    transferId: number,
    accepted: boolean | undefined,
    nowMs: number,
  ): void;
  /** While paused, this server starts no election. */
  setElectionsPaused(paused: boolean, nowMs: number): void;
  readonly electionsPaused: boolean;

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
   * The appender's stream ended. `failed` names the request when the peer told which one; `clean`
   * when the peer completed the stream without an error. Everything in
   * flight is forgotten.
   */
  onAppendStreamEnded(
    peerId: RaftPeerId,
    epoch: number,
    failed: { readonly callId: CallId; readonly isHeartbeat: boolean } | undefined,
    clean: boolean,
    nowMs: number,
  ): void;

  followers(nowMs: number): FollowerInfo[];
  /** As `followers` tells it, without making a list; undefined when there is no such follower. */
  matchIndexOf(peerId: RaftPeerId): number | undefined;
  /** The same of all followers. */
  eachMatchIndex(visit: (peerId: RaftPeerId, matchIndex: number) => void): void;
  /**
   * Milliseconds since the last message of the leader, and operations under way; undefined without
   * a timer.
   */
  followerTimer(
    nowMs: number,
  ): { readonly elapsedMs: number; readonly outstanding: number } | undefined;
  /** Term at an index of the log or the snapshot, undefined if unknown. */
  termAt(index: number): number | undefined;
  readonly roleSinceMs: number;
  /** When the last leader was lost, or the server started; of meaning while none is known. */
  readonly noLeaderSinceMs: number;
}
