import type { LeaderAdvice } from '../../core/leader-advice.js';
import type { VoteReply, VoteRequest } from '../../core/messages.js';
import type { AppendEntriesRequestMessage, LogEntry } from '../../proto/wire/types.js';
import { allPeers, type RaftConfiguration } from '../../protocol/configuration.js';
import { IllegalArgumentException, ServerNotReadyException } from '../../protocol/exceptions.js';
import type { RaftGroup } from '../../protocol/group.js';
import { memberIdText, type RaftGroupId, type RaftPeerId } from '../../protocol/ids.js';
import { STOPPED_SERVING } from '../../protocol/misrouting.js';
import { type RaftPeer, RaftPeerRole } from '../../protocol/peer.js';
import type {
  CommitInfo,
  LogInfo,
  MemberDiagnostics,
  RaftClientReply,
  RaftClientRequest,
  RoleInfo,
} from '../../protocol/requests.js';
import type { InstallSnapshotRequest, ReadIndexRequest } from '../../protocol/server-messages.js';
import type { TermIndex } from '../../protocol/term-index.js';
import {
  type AppendSink,
  type InstallSnapshotAnswer,
  lastingReply,
  type Outcome,
  type ReplySink,
} from '../../rpc/ratis/server/handler.js';
import type { RequestCheck } from '../../rpc/ratis/server/identity-check.js';
import type { StateMachine } from '../../statemachine/types.js';
import type { GroupStreams } from '../datastream/group-streams.js';
import type { RemoteReadIndices } from '../read/remote-read-indices.js';
import type { Membership } from '../replication/membership.js';
import { logInfoOf, roleInfoOf } from '../shared/role-info.js';
import { diagnosticsOf } from './diagnostics.js';
import type { DivisionInspection } from './division-context.js';
import type { DivisionCore } from './division-core.js';
import { DivisionLifeCycle } from './division-life-cycle.js';
import type { DivisionOptions } from './division-options.js';
import { type FollowerIndices, followerIndicesOf } from './follower-indices.js';
import type { LifeCycleState } from './life-cycle-state.js';
import { readLog } from './read-log.js';

/** One server's membership in one Raft group: its log, state machine and consensus state. */
export class Division {
  readonly groupId: RaftGroupId;
  /** The member id, as `peer@group`. */
  readonly memberId: string;
  readonly stateMachine: StateMachine;
  readonly #options: DivisionOptions;
  readonly #life: DivisionLifeCycle;

  /** @internal */
  constructor(options: DivisionOptions) {
    this.#options = options;
    this.groupId = options.group.groupId;
    this.memberId = memberIdText(options.selfId, this.groupId);
    this.stateMachine = options.stateMachine;
    this.#life = new DivisionLifeCycle(options, this.memberId, (request) =>
      this.submitClientRequest(request),
    );
  }

  get lifeCycleState(): LifeCycleState {
    return this.#life.state;
  }

  /** The error that made the division close itself or prevented a clean close, if any. */
  get failure(): Error | undefined {
    return this.#life.failure;
  }

  /** True if the division was closed permanently: its server left the group or removed it. */
  get hasLeft(): boolean {
    return this.#life.hasLeft;
  }

  /** Why this member makes no progress, such as an apply that hangs; otherwise undefined. */
  get stall(): string | undefined {
    return this.#life.servingCore?.components.stalls.reason;
  }

  /** Why this member serves no client, if its state differs from that of others. @internal */
  get refusal(): string | undefined {
    return this.#life.core?.components.reports?.refusal;
  }

  /** The applied index, as far as the outcomes are known to be the leader's. @internal */
  get readableIndex(): number {
    return this.#life.core?.components.readableIndex ?? -1;
  }

  /** Whether a pause of the process that has just ended was announced by a leader. @internal */
  get excusesPause(): boolean {
    return this.#life.core?.components.reports?.silence.excusesPause === true;
  }

  get role(): RaftPeerRole {
    return this.#life.core?.parts.engine.role ?? RaftPeerRole.FOLLOWER;
  }

  get isLeader(): boolean {
    return this.role === RaftPeerRole.LEADER;
  }

  /** True if this server is the leader and has applied the first entry of its term. */
  get isLeaderReady(): boolean {
    return this.#life.core?.parts.engine.leaderCheck(true) === 'ok';
  }

  get currentTerm(): number {
    return this.#life.core?.parts.engine.currentTerm ?? 0;
  }

  get leaderId(): RaftPeerId | undefined {
    return this.#life.core?.parts.engine.leaderId;
  }

  get commitIndex(): number {
    return this.#life.core?.parts.engine.commitIndex ?? -1;
  }

  /** The index up to which all entries have been applied. */
  get appliedIndex(): number {
    return this.#life.core?.components.updater.appliedIndex ?? -1;
  }

  get configuration(): RaftConfiguration | undefined {
    return this.#life.core?.parts.engine.configuration;
  }

  /**
   * The group identity, which distinguishes this group from others with the same group id, as 32
   * hexadecimal digits. Undefined until the members have agreed on it.
   */
  get identity(): string | undefined {
    return this.#life.core?.parts.identity.established;
  }

  /** @internal */
  get identityCheck(): RequestCheck | undefined {
    return this.#life.servingCore?.parts.identity;
  }

  /**
   * True if the group never had members, as when the process was killed while adding it.
   *
   * @internal
   */
  get isHalfMade(): boolean {
    const engine = this.#life.core?.parts.engine;
    if (engine === undefined || engine.lastIndex >= 0 || engine.currentTerm > 0) return false;
    return allPeers(engine.configuration).length === 0;
  }

  /** The group with all voters and listeners of the current and the old configuration. */
  get group(): RaftGroup {
    const { configuration } = this;
    const peers = configuration === undefined ? this.#options.group.peers : allPeers(configuration);
    return { groupId: this.groupId, peers };
  }

  /** Undefined before the start, and when the state machine takes no streams. @internal */
  get dataStreams(): GroupStreams | undefined {
    return this.#life.core === undefined ? undefined : this.#life.opened?.dataStreams;
  }

  /** Who may have the data of an entry: its members, the present ones, the leader's. @internal */
  peersAround(index: number): RaftPeer[] {
    const parts = this.#life.core?.parts;
    const former = parts?.engine.configurationUpTo(index);
    const reported = parts?.commitInfos.reportedPeers ?? [];
    return [...(former === undefined ? [] : allPeers(former)), ...this.group.peers, ...reported];
  }

  /** @internal */
  dropUnflushed(entry: LogEntry): void {
    this.#life.core?.events.dropUnflushed(entry);
  }

  /** The next and match index of every other member; empty unless this server is the leader. */
  get followerIndices(): readonly FollowerIndices[] {
    return this.#life.core === undefined ? [] : followerIndicesOf(this.#life.core.parts);
  }

  get commitInfos(): readonly CommitInfo[] {
    const parts = this.#life.core?.parts;
    return parts?.commitInfos.listFor(parts.engine.role) ?? [];
  }

  /**
   * What the group had committed when this server joined in; undefined until a leader says.
   *
   * @internal
   */
  get firstCommitHeard(): number | undefined {
    return this.#life.core?.parts.commitInfos.catchUpIndex;
  }

  get retryCacheStatistics() {
    return this.#life.core?.parts.retryCache.statistics ?? { size: 0, hits: 0, misses: 0 };
  }

  /** The role and its timers. Throws ServerNotReadyException before the start. */
  get roleInfo(): RoleInfo {
    return roleInfoOf(this.#running().parts);
  }

  /** The positions of the log. Throws ServerNotReadyException before the start. */
  get logInfo(): LogInfo {
    return logInfoOf(this.#running().parts);
  }

  /**
   * Read-only access to internal state, for the test kit's invariant checkers. Undefined before the
   * start.
   *
   * @internal
   */
  get inspection(): DivisionInspection | undefined {
    return this.#life.core?.parts;
  }

  /**
   * Where follower reads get their read index, for the test kit's invariant checkers.
   *
   * @internal
   */
  get remoteReadIndices(): Pick<RemoteReadIndices, 'ask'> | undefined {
    return this.#life.core?.components.reads.remote;
  }

  /**
   * Counts of pending operations by kind, for the test kit's invariant checkers.
   *
   * @internal
   */
  get outstanding(): Readonly<Record<string, number>> {
    return this.#life.core?.outstanding ?? {};
  }

  /**
   * Returns recent measurements and problems. Rejects with ServerNotReadyException before the
   * start.
   */
  async diagnostics(): Promise<MemberDiagnostics> {
    const { parts, components } = this.#running();
    const readEntry = async (index: number) => (await this.readLog(index, index))[0];
    return diagnosticsOf(
      parts,
      this.#life.failure,
      this.stall,
      components.reports?.known,
      readEntry,
    );
  }

  /**
   * Reads the log entries from `from` to `to` inclusive (by default all), without state machine
   * data. Rejects with RaftLogIOException if an entry is unreadable. Throws ServerNotReadyException
   * before the start.
   */
  readLog(from = 0, to = Number.POSITIVE_INFINITY): Promise<LogEntry[]> {
    return readLog(this.#running().parts.log, from, to);
  }

  /** The storage directory, `<volume>/<group uuid>`; undefined until it is opened. */
  get storageDirectory(): string | undefined {
    return this.#life.storageDirectory;
  }

  /**
   * True if the division is closed but its files remain open because the disk hangs. They are
   * closed when the disk responds.
   *
   * @internal
   */
  get isStorageOpen(): boolean {
    return this.#life.isStorageOpen;
  }

  isStorageHealthy(): Promise<boolean> {
    return this.#life.opened?.storage.isHealthy() ?? Promise.resolve(false);
  }

  /**
   * Opens the storage and starts participating in the group. Rejects if that fails, or with
   * AlreadyClosedException if the division is closed in the meantime; nothing is left open.
   */
  start(): Promise<void> {
    return this.#life.start();
  }

  /**
   * Stops serving requests and pauses the state machine; the role and timeouts are unchanged.
   * Resolves to false if the division is not running. If the state machine throws, rejects with
   * that error and closes the division.
   */
  pause(): Promise<boolean> {
    return this.#life.pause();
  }

  /**
   * Reinitializes the state machine from disk, reapplies the entries it lacks, and resumes serving.
   * Resolves to false if the division is not paused. If the state machine throws, rejects with that
   * error and closes the division.
   */
  resume(): Promise<boolean> {
    return this.#life.resume();
  }

  /** Executes a client request in process. Rejects with errors that a reply cannot carry. */
  submitClientRequest(request: RaftClientRequest): Promise<RaftClientReply> {
    return new Promise((resolve, reject) => {
      const onReply = (reply: RaftClientReply): void => resolve(lastingReply(reply));
      this.submit(request, { onReply, onFailure: reject });
    });
  }

  /** @internal */
  submit(request: RaftClientRequest, sink: ReplySink): void {
    if (this.#life.core === undefined) sink.onFailure(this.#notReady());
    else this.#life.core.components.requests.submit(request, sink);
  }

  /** @internal */
  appendEntries(request: AppendEntriesRequestMessage, sink: AppendSink): void {
    const core = this.#life.servingCore;
    if (core === undefined) sink.onFailure(this.#notReady());
    else core.components.appends.submit(request, sink);
  }

  /** @internal */
  requestVote(request: VoteRequest, done: Outcome<VoteReply>): void {
    const core = this.#life.servingCore;
    if (core === undefined) done(this.#notReady(), undefined);
    else core.components.votes.onRequest(request, done);
  }

  /** @internal */
  installSnapshot(request: InstallSnapshotRequest, done: Outcome<InstallSnapshotAnswer>): void {
    const core = this.#life.servingCore;
    if (core === undefined) done(this.#notReady(), undefined);
    else core.components.installs.submit(request, done);
  }

  /** @internal */
  readIndex(request: ReadIndexRequest, done: Outcome<number>): void {
    const core = this.#life.core;
    if (core === undefined || !core.parts.isRunning()) {
      done(this.#notReady(), undefined);
      return;
    }
    core.parts.submit(() => {
      core.components.reports?.readsAt(request.requestorId);
      core.components.reads.serveReadIndex(request, done);
    });
  }

  /** @internal */
  startLeaderElection(
    leaderId: RaftPeerId,
    leaderLastEntry: TermIndex | undefined,
    done: Outcome<boolean>,
  ): void {
    if (this.#life.core === undefined) done(this.#notReady(), undefined);
    else this.#life.core.components.membership.onTimeoutNow(leaderId, leaderLastEntry, done);
  }

  /**
   * Membership changes and leadership transfer. Throws ServerNotReadyException before the start.
   *
   * @internal
   */
  get membership(): Membership {
    return this.#running().components.membership;
  }

  /** See `RaftServer.handOver`. Resolves to false if no other voter is caught up. */
  async handOver(): Promise<boolean> {
    const core = this.#life.core;
    return core === undefined || !core.parts.isRunning() || core.components.membership.handOver();
  }

  /**
   * Tells this member which voters should lead. A member that does not run ignores it.
   *
   * @internal
   */
  advise(advice: LeaderAdvice): void {
    const core = this.#life.core;
    if (core?.parts.isRunning() === true) core.components.membership.advise(advice);
  }

  /**
   * Makes a leader step down after a process pause.
   *
   * @internal
   */
  stepDownAfterPause(): void {
    const parts = this.#life.core?.parts;
    if (this.isLeader) parts?.submit(() => parts.engine.stepDown('JVM_PAUSE', parts.nowMs()));
  }

  /** Takes a snapshot, unless the latest is recent enough. Resolves to the snapshot's index. */
  takeSnapshot(creationGap: number, timeoutMs: number): Promise<number> {
    return new Promise((resolve, reject) => {
      const core = this.#life.core;
      if (core === undefined || !core.parts.isRunning()) {
        reject(this.#notReady());
        return;
      }
      core.parts.submit(() =>
        core.components.snapshots.request(creationGap, timeoutMs, (index, error) => {
          if (index === undefined) reject(error ?? this.#notReady());
          else resolve(index);
        }),
      );
    });
  }

  /**
   * Replaces the state with that of the leader, and resolves to its index. An outvoted member that
   * is named as its own source keeps its state, and may lead while others copy it.
   *
   * @internal
   */
  async replaceState(leaderId: RaftPeerId, timeoutMs: number): Promise<number> {
    const components = this.#life.servingCore?.components;
    if (components === undefined) throw this.#notReady();
    if (leaderId === this.#options.selfId && components.reports?.chooseOwnState() === true)
      return this.appliedIndex;
    if (components.reports !== undefined)
      return components.replacement.request(leaderId, timeoutMs);
    throw new IllegalArgumentException(`the state machine of ${this.memberId} has no digestApi`);
  }

  /**
   * Applies the committed entries, then closes the state machine, log and storage. Idempotent;
   * never rejects. Pass `isRemoval` if the server will no longer host the group.
   */
  close(isRemoval = false): Promise<void> {
    return this.#life.close(isRemoval);
  }

  /**
   * Notifies the state machine that the group is removed: only once, although removing the
   * directory may take several attempts.
   *
   * @internal
   */
  tellRemoval(): void {
    this.#life.notifyRemoval();
  }

  /**
   * Notifies the state machine that the whole server is shutting down.
   *
   * @internal
   */
  serverCloses(failure?: Error): void {
    this.#life.notifyServerShutdown(failure);
  }

  #running(): DivisionCore {
    const { core } = this.#life;
    if (core === undefined) throw this.#notReady();
    return core;
  }

  #notReady(): ServerNotReadyException {
    const { core, failure } = this.#life;
    // A division that has run reports its failure in its diagnostics.
    const why =
      core === undefined && failure !== undefined ? `; ${STOPPED_SERVING}: ${failure.message}` : '';
    return new ServerNotReadyException(`${this.memberId} is in ${this.lifeCycleState} state${why}`);
  }
}
