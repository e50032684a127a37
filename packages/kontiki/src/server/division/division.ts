import { toError } from '../../common/errors.js';
import { type Logger, withPrefix } from '../../common/logger.js';
import type { VoteReply, VoteRequest } from '../../core/messages.js';
import type { AppendEntriesRequestMessage, LogEntry } from '../../proto/wire/types.js';
import { allPeers, type RaftConfiguration } from '../../protocol/configuration.js';
import { AlreadyClosedException, ServerNotReadyException } from '../../protocol/exceptions.js';
import type { RaftGroup } from '../../protocol/group.js';
import { memberIdText, type RaftGroupId, type RaftPeerId } from '../../protocol/ids.js';
import { type RaftPeer, RaftPeerRole } from '../../protocol/peer.js';
import type {
  CommitInfo,
  LogInfo,
  MemberDiagnostics,
  RaftClientReply,
  RaftClientRequest,
  RoleInfo,
} from '../../protocol/requests.js';
import type { InstallSnapshotRequest } from '../../protocol/server-messages.js';
import type { TermIndex } from '../../protocol/term-index.js';
import {
  type AppendSink,
  type InstallSnapshotAnswer,
  lastingReply,
  type Outcome,
  type ReplySink,
} from '../../rpc/ratis/server/handler.js';
import type { RequestCheck } from '../../rpc/ratis/server/identity-check.js';
import type { StateMachine, StateMachineEvents } from '../../statemachine/types.js';
import { withDiskAdvice } from '../../storage/disk-advice.js';
import { namedError, RaftLogIOException } from '../../storage/index.js';
import type { RaftLogListener } from '../../storage/types.js';
import { StateMachineCalls } from '../apply/state-machine-calls.js';
import { notifyStateMachine } from '../apply/state-machine-events.js';
import type { GroupStreams } from '../datastream/group-streams.js';
import type { Membership } from '../replication/membership.js';
import { logInfoOf, roleInfoOf } from '../shared/role-info.js';
import { DivisionMeter } from '../telemetry/division-meter.js';
import { OwnWrites } from '../write/own-writes.js';
import { CloseLimit } from './close-limit.js';
import { diagnosticsOf } from './diagnostics.js';
import { closeDivision } from './division-close.js';
import type { DivisionInspection } from './division-context.js';
import { DivisionCore } from './division-core.js';
import { type OpenedDivision, openDivision } from './division-open.js';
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
  readonly #logger: Logger;
  readonly #calls: StateMachineCalls;
  readonly #meter: DivisionMeter;
  #state: LifeCycleState = 'NEW';
  #opened: OpenedDivision | undefined;
  #core: DivisionCore | undefined;
  #starting: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #storageDirectory: string | undefined;
  #failure: Error | undefined;
  #hasLeft = false;
  #isRemovalNotified = false;
  readonly #closeLimit: CloseLimit;
  #isStorageOpen = false;

  /** @internal */
  constructor(options: DivisionOptions) {
    this.#options = options;
    this.groupId = options.group.groupId;
    this.memberId = memberIdText(options.selfId, this.groupId);
    this.stateMachine = options.stateMachine;
    this.#logger = withPrefix(options.logger, this.memberId);
    this.#calls = new StateMachineCalls(options.runtime);
    this.#closeLimit = new CloseLimit({
      ...options,
      calls: this.#calls,
      updater: () => this.#core?.updater,
      storageDirectory: () => this.#storageDirectory,
      onTimeout: (error) => this.#onCloseTimeout(error),
    });
    const { metrics, selfId, runtime } = options;
    this.#meter = new DivisionMeter(metrics, selfId, this.groupId, () => runtime.clock.nowMs());
  }

  get lifeCycleState(): LifeCycleState {
    const isStarting = this.#core?.parts.engine.lifeCycle === 'starting';
    return this.#state === 'RUNNING' && isStarting ? 'STARTING' : this.#state;
  }

  /** The error that made the division close itself or prevented a clean close, if any. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  /** True if the division was closed permanently: its server left the group or removed it. */
  get hasLeft(): boolean {
    return this.#hasLeft;
  }

  get role(): RaftPeerRole {
    return this.#core?.parts.engine.role ?? RaftPeerRole.FOLLOWER;
  }

  get isLeader(): boolean {
    return this.role === RaftPeerRole.LEADER;
  }

  /** True if this server is the leader and has applied the first entry of its term. */
  get isLeaderReady(): boolean {
    return this.#core?.parts.engine.leaderCheck(true) === 'ok';
  }

  get currentTerm(): number {
    return this.#core?.parts.engine.currentTerm ?? 0;
  }

  get leaderId(): RaftPeerId | undefined {
    return this.#core?.parts.engine.leaderId;
  }

  get commitIndex(): number {
    return this.#core?.parts.engine.commitIndex ?? -1;
  }

  /** The index up to which all entries have been applied. */
  get appliedIndex(): number {
    return this.#core?.updater.appliedIndex ?? -1;
  }

  get configuration(): RaftConfiguration | undefined {
    return this.#core?.parts.engine.configuration;
  }

  /**
   * The group identity, which distinguishes this group from others with the same group id, as 32
   * hexadecimal digits. Undefined until the members have agreed on it.
   */
  get identity(): string | undefined {
    return this.#core?.parts.identity.established;
  }

  /** @internal */
  get identityCheck(): RequestCheck | undefined {
    return this.#state === 'RUNNING' ? this.#core?.parts.identity : undefined;
  }

  /**
   * True if the group never had members, as when the process was killed while adding it.
   *
   * @internal
   */
  get isHalfMade(): boolean {
    const engine = this.#core?.parts.engine;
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
    return this.#core === undefined ? undefined : this.#opened?.dataStreams;
  }

  /** Who may have the data of an entry: its members, the present ones, the leader's. @internal */
  peersAround(index: number): RaftPeer[] {
    const parts = this.#core?.parts;
    const former = parts?.engine.configurationUpTo(index);
    const reported = parts?.commitInfos.reportedPeers ?? [];
    return [...(former === undefined ? [] : allPeers(former)), ...this.group.peers, ...reported];
  }

  /** @internal */
  dropUnflushed(entry: LogEntry): void {
    this.#core?.dropUnflushed(entry);
  }

  /** The next and match index of every other member; empty unless this server is the leader. */
  get followerIndices(): readonly FollowerIndices[] {
    return this.#core === undefined ? [] : followerIndicesOf(this.#core.parts);
  }

  get commitInfos(): readonly CommitInfo[] {
    return this.#core?.parts.commitInfos.list ?? [];
  }

  /**
   * What the group had committed when this server joined in; undefined until a leader says.
   *
   * @internal
   */
  get firstCommitHeard(): number | undefined {
    return this.#core?.parts.commitInfos.catchUpIndex;
  }

  get retryCacheStatistics() {
    return this.#core?.parts.retryCache.statistics ?? { size: 0, hits: 0, misses: 0 };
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
    return this.#core?.parts;
  }

  /**
   * Counts of pending operations by kind, for the test kit's invariant checkers.
   *
   * @internal
   */
  get outstanding(): Readonly<Record<string, number>> {
    return this.#core?.outstanding ?? {};
  }

  /**
   * Returns recent measurements and problems. Rejects with ServerNotReadyException before the
   * start.
   */
  async diagnostics(): Promise<MemberDiagnostics> {
    return diagnosticsOf(this.#running().parts, this.#failure);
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
    return this.#storageDirectory;
  }

  /**
   * True if the division is closed but its files remain open because the disk hangs. They are
   * closed when the disk responds.
   *
   * @internal
   */
  get isStorageOpen(): boolean {
    return this.#isStorageOpen;
  }

  isStorageHealthy(): Promise<boolean> {
    return this.#opened?.storage.isHealthy() ?? Promise.resolve(false);
  }

  /**
   * Opens the storage and starts participating in the group. Rejects if that fails, or with
   * AlreadyClosedException if the division is closed in the meantime; nothing is left open.
   */
  start(): Promise<void> {
    this.#starting ??= this.#start();
    return this.#starting;
  }

  async #start(): Promise<void> {
    this.#checkOpen();
    this.#state = 'STARTING';
    try {
      this.#opened = await openDivision({ ...this.#options, ...this.#openHooks() });
    } catch (error) {
      // A concurrent close does its own cleanup.
      if (this.#closing === undefined) {
        this.#state = 'CLOSED';
        this.#meter.release();
      }
      throw error;
    }
    this.#checkOpen();
    this.#core = new DivisionCore(this.#environment(), this.#opened);
    this.#state = 'RUNNING';
    this.#core.start();
  }

  /**
   * Stops serving requests and pauses the state machine; the role and timeouts are unchanged.
   * Resolves to false if the division is not running. If the state machine throws, rejects with
   * that error and closes the division.
   */
  async pause(): Promise<boolean> {
    const core = this.#core;
    if (core === undefined || this.lifeCycleState !== 'RUNNING') return false;
    this.#state = 'PAUSING';
    return this.#transition('PAUSING', 'PAUSED', () => core.pause());
  }

  /**
   * Reinitializes the state machine from disk, reapplies the entries it lacks, and resumes serving.
   * Resolves to false if the division is not paused. If the state machine throws, rejects with that
   * error and closes the division.
   */
  async resume(): Promise<boolean> {
    const core = this.#core;
    if (core === undefined || this.#state !== 'PAUSED') return false;
    this.#state = 'STARTING';
    return this.#transition('STARTING', 'RUNNING', () => core.resume());
  }

  /** Resolves to false if the division closes during the transition. */
  async #transition(
    from: LifeCycleState,
    to: LifeCycleState,
    action: () => Promise<void>,
  ): Promise<boolean> {
    try {
      await action();
    } catch (error) {
      if (this.#state !== from) return false;
      this.#fail(toError(error));
      throw error;
    }
    if (this.#state !== from) return false;
    this.#state = to;
    return true;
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
    if (this.#core === undefined) sink.onFailure(this.#notReady());
    else this.#core.requests.submit(request, sink);
  }

  /** @internal */
  appendEntries(request: AppendEntriesRequestMessage, sink: AppendSink): void {
    if (this.#core === undefined || this.#state !== 'RUNNING') sink.onFailure(this.#notReady());
    else this.#core.appends.submit(request, sink);
  }

  /** @internal */
  requestVote(request: VoteRequest, done: Outcome<VoteReply>): void {
    if (this.#core === undefined || this.#state !== 'RUNNING') done(this.#notReady(), undefined);
    else this.#core.votes.onRequest(request, done);
  }

  /** @internal */
  installSnapshot(request: InstallSnapshotRequest, done: Outcome<InstallSnapshotAnswer>): void {
    if (this.#core === undefined || this.#state !== 'RUNNING') done(this.#notReady(), undefined);
    else this.#core.installs.submit(request, done);
  }

  /** @internal */
  readIndex(from: RaftPeerId, request: RaftClientRequest, done: Outcome<number>): void {
    const core = this.#core;
    if (core === undefined || !core.parts.isRunning()) done(this.#notReady(), undefined);
    else core.parts.submit(() => core.reads.serveReadIndex(from, request, done));
  }

  /** @internal */
  startLeaderElection(
    leaderId: RaftPeerId,
    leaderLastEntry: TermIndex | undefined,
    done: Outcome<boolean>,
  ): void {
    if (this.#core === undefined) done(this.#notReady(), undefined);
    else this.#core.membership.onTimeoutNow(leaderId, leaderLastEntry, done);
  }

  /**
   * Membership changes and leadership transfer. Throws ServerNotReadyException before the start.
   *
   * @internal
   */
  get membership(): Membership {
    return this.#running().membership;
  }

  /** See `RaftServer.handOver`. Resolves to false if no other voter is caught up. */
  async handOver(): Promise<boolean> {
    const core = this.#core;
    return core === undefined || !core.parts.isRunning() || core.membership.handOver();
  }

  /**
   * Makes a leader step down after a process pause.
   *
   * @internal
   */
  stepDownAfterPause(): void {
    const parts = this.#core?.parts;
    if (this.isLeader) parts?.submit(() => parts.engine.stepDown('JVM_PAUSE', parts.nowMs()));
  }

  /** Takes a snapshot, unless the latest is recent enough. Resolves to the snapshot's index. */
  takeSnapshot(creationGap: number, timeoutMs: number): Promise<number> {
    return new Promise((resolve, reject) => {
      const core = this.#core;
      if (core === undefined || !core.parts.isRunning()) {
        reject(this.#notReady());
        return;
      }
      core.parts.submit(() =>
        core.snapshots.request(creationGap, timeoutMs, (index, error) => {
          if (index === undefined) reject(error ?? this.#notReady());
          else resolve(index);
        }),
      );
    });
  }

  /**
   * Applies the committed entries, then closes the state machine, log and storage. Idempotent;
   * never rejects. Pass `isRemoval` if the server will no longer host the group.
   */
  close(isRemoval = false): Promise<void> {
    if (isRemoval) this.#hasLeft = true;
    this.#closing ??= this.#close(isRemoval);
    return this.#closing;
  }

  /**
   * Notifies the state machine that the group is removed: only once, although removing the
   * directory may take several attempts.
   *
   * @internal
   */
  tellRemoval(): void {
    if (this.#isRemovalNotified) return;
    this.#isRemovalNotified = true;
    this.#notify((events) => events.notifyGroupRemove?.());
  }

  /**
   * Notifies the state machine that the whole server is shutting down.
   *
   * @internal
   */
  serverCloses(): void {
    const parts = this.#core?.parts;
    if (parts === undefined || this.#closing !== undefined) return;
    this.#notify((events) => events.notifyServerShutdown?.(roleInfoOf(parts), true));
  }

  async #close(isRemoval: boolean): Promise<void> {
    const wasFailed = this.#state === 'EXCEPTION';
    this.#state = 'CLOSING';
    let isClosed = false;
    const closed = this.#closeAll(isRemoval, wasFailed).then(() => {
      isClosed = true;
      this.#isStorageOpen = false;
    });
    await this.#closeLimit.keep(closed);
    this.#isStorageOpen = !isClosed;
    this.#meter.release();
    this.#state = 'CLOSED';
  }

  async #closeAll(isRemoval: boolean, wasFailed: boolean): Promise<void> {
    // Wait for a pending start first. Its error is reported to the caller of `start`.
    await this.#starting?.catch(() => undefined);
    if (this.#opened === undefined) return;
    const core = this.#core;
    await closeDivision(this.#opened, {
      logger: this.#logger,
      wasFailed,
      stop: () => core?.stop(isRemoval, (take) => this.#closeLimit.withSnapshotPermit(take)),
      closeStateMachine: () => this.#calls.run('close', () => this.stateMachine.close()),
    });
  }

  #onCloseTimeout(error: Error): void {
    this.#failure ??= error;
    this.#logger.log('error', `closing without waiting any longer: ${error.message}`, { error });
  }

  /**
   * Closes this division after a broken invariant, a log failure or a state machine error. Other
   * divisions keep running.
   */
  #fail(error: Error): void {
    if (this.#failure !== undefined || this.#closing !== undefined) return;
    const named = namedError(error, `${this.memberId} cannot continue`);
    this.#failure = withDiskAdvice(named, this.storageDirectory ?? 'its storage');
    this.#state = 'EXCEPTION';
    this.#logger.log('error', `closing after a failure: ${named.message}`, { error });
    this.#closeSoon();
  }

  #closeSoon(): void {
    this.#options.runtime.timers.enqueue(() => void this.close());
  }

  #openHooks() {
    const { selfId, runtime } = this.#options;
    const submit = (request: RaftClientRequest) => this.submitClientRequest(request);
    const own = new OwnWrites({ runtime, selfId, groupId: this.groupId, submit });
    return {
      logger: this.#logger,
      logListener: this.#logListener(),
      calls: this.#calls,
      meter: this.#meter,
      write: (message: Uint8Array) => own.write(message),
      onStorage: (rootDirectory: string) => {
        this.#storageDirectory = rootDirectory;
      },
      appliedIndex: () => this.appliedIndex,
      onDeadline: () => this.#core?.wakeNow(),
    };
  }

  #logListener(): RaftLogListener {
    return {
      onFlushed: (flushed, generation) => {
        this.#meter.probe.flushed(flushed.index);
        const parts = this.#core?.parts;
        parts?.submit(() => parts.engine.onLogFlushed(flushed, generation, parts.nowMs()));
      },
      onFailed: (error, entry) => {
        // The close has aborted the fetch of a data stream: nothing is broken.
        const { signal } = this.#opened?.dataStreams ?? {};
        if (this.#closing !== undefined && error === signal?.reason) return;
        const parts = this.#core?.parts;
        parts?.submit(() => parts.engine.onLogFailed(error.message, parts.nowMs()));
        this.#notify((events) => events.notifyLogFailed?.(error, entry));
        this.#fail(error instanceof RaftLogIOException ? error : toError(error));
      },
    };
  }

  #environment() {
    return {
      ...this.#options,
      groupId: this.groupId,
      memberId: this.memberId,
      logger: this.#logger,
      meter: this.#meter,
      calls: this.#calls,
      fail: (error: Error) => this.#fail(error),
      leadershipLost: () => this.#options.leadershipLost(this.groupId),
      closeDivision: (reason: string) => this.#leave(reason),
      isServing: () => this.#state === 'RUNNING',
    };
  }

  /** Closes the division because this server left the group. */
  #leave(reason: string): void {
    this.#hasLeft = true;
    this.#logger.log('warn', `this server left the group: ${reason}`);
    const parts = this.#core?.parts;
    if (parts !== undefined) {
      this.#notify((events) => events.notifyServerShutdown?.(roleInfoOf(parts), false));
    }
    this.#closeSoon();
  }

  #notify(callback: (events: StateMachineEvents) => void): void {
    notifyStateMachine({ stateMachine: this.stateMachine, logger: this.#logger }, callback);
  }

  #checkOpen(): void {
    if (this.#closing === undefined) return;
    throw new AlreadyClosedException(`${this.memberId} is closed`);
  }

  #running(): DivisionCore {
    if (this.#core === undefined) throw this.#notReady();
    return this.#core;
  }

  #notReady(): ServerNotReadyException {
    return new ServerNotReadyException(`${this.memberId} is in ${this.lifeCycleState} state`);
  }
}
