import { AssertionFailedError, messageOf, toError } from '../../common/errors.js';
import type { EngineCommand } from '../../core/commands.js';
import { decodePeer, encodePeer } from '../../proto/wire/index.js';
import type { EntryKind, LogEntry } from '../../proto/wire/types.js';
import { allPeers, type RaftConfiguration } from '../../protocol/configuration.js';
import { ServerNotReadyException } from '../../protocol/exceptions.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import { INVALID_INDEX } from '../../protocol/term-index.js';
import type { StateMachineEvents } from '../../statemachine/types.js';
import type { DataStore } from '../apply/data-store.js';
import { notifyStateMachine } from '../apply/state-machine-events.js';
import type { Transaction } from '../apply/transaction-context.js';
import { type ApplyResult, Updater, type UpdaterHooks } from '../apply/updater.js';
import { openIdentity } from '../identity/open-identity.js';
import { ReadBase } from '../read/read-base.js';
import { ReadRequests } from '../read/read-requests.js';
import { AppendRequests } from '../replication/append-requests.js';
import { Appenders } from '../replication/appenders.js';
import { Membership } from '../replication/membership.js';
import { Votes } from '../replication/votes.js';
import { CommitInfos } from '../shared/commit-infos.js';
import { Replies } from '../shared/replies.js';
import { roleInfoOf } from '../shared/role-info.js';
import type { WriteResult } from '../shared/write-result.js';
import { SnapshotInstalls } from '../snapshot/receive/snapshot-installs.js';
import { Snapshots } from '../snapshot/take.js';
import type { DivisionView } from '../telemetry/division-gauges.js';
import { OperatorLog } from '../telemetry/operator-log.js';
import type { PendingWrite } from '../write/pending-write.js';
import { Transactions } from '../write/transactions.js';
import { Watches } from '../write/watches.js';
import { WriteRequests } from '../write/write-requests.js';
import { ClientRequests } from './client-requests.js';
import { type CommandEvents, CommandRunner } from './command-runner.js';
import type { CoreEnvironment, DivisionContext } from './division-context.js';
import type { OpenedDivision } from './division-open.js';
import { Driver, type DriverHooks } from './driver.js';

/** How often the log cache is updated with the entries that are still needed. */
const POSITIONS_INTERVAL_MS = 25;

/** A running division: wires the components together and implements the driver's hooks. */
export class DivisionCore implements DriverHooks, CommandEvents, UpdaterHooks {
  readonly parts: DivisionContext;
  readonly requests: ClientRequests;
  readonly reads: ReadRequests;
  readonly appends: AppendRequests;
  readonly votes: Votes;
  readonly membership: Membership;
  readonly snapshots: Snapshots;
  readonly installs: SnapshotInstalls;
  readonly updater: Updater;
  readonly #environment: CoreEnvironment;
  readonly #snapshotIndex: number;
  readonly #dataStore: DataStore | undefined;
  readonly #driver: Driver;
  readonly #runner: CommandRunner;
  readonly #writes: WriteRequests;
  readonly #watches: Watches;
  readonly #appenders: Appenders;
  readonly #transactions: Transactions;
  readonly #readBase: ReadBase;
  #wasLeader = false;
  #isApplyDeferred = false;
  #closing = false;
  /** The state machine's index at its most recent pause. */
  #pausedAt: { readonly index: number; readonly isPaused: boolean } | undefined;
  #positionsAtMs = 0;

  constructor(environment: CoreEnvironment, opened: OpenedDivision) {
    this.#environment = environment;
    const { engine, log } = opened;
    this.#snapshotIndex = opened.snapshotIndex;
    this.#dataStore = opened.dataStore;
    this.#driver = new Driver(engine, environment.runtime, environment.scheduler, this);
    this.parts = this.#createParts(environment, opened);
    const { parts } = this;
    this.#watches = watchesOf(parts);
    this.#writes = new WriteRequests(parts, this.#watches, {
      onAppended: (request, index) => this.reads.writeAppended(request, index),
      onReplied: (index) => this.#readBase.onReplied(index),
    });
    this.#transactions = new Transactions(this.#writes.pending);
    opened.dataStore?.bind(this.#transactions);
    this.updater = new Updater(log, parts.stateMachine, opened.snapshotIndex, this);
    this.#readBase = new ReadBase(parts.config, this.updater);
    this.reads = new ReadRequests(parts, {
      base: this.#readBase,
      appliedIndex: () => this.updater.appliedIndex,
      whenIndexed: (client, next) => this.#writes.whenIndexed(client, next),
      isFetching: () => this.installs.isFetching,
      isReplacing: () => this.installs.isReplacing,
      pausedAt: () => this.#pausedAt,
    });
    this.requests = new ClientRequests(parts, {
      writes: this.#writes,
      reads: this.reads,
      watches: this.#watches,
    });
    this.appends = new AppendRequests(parts);
    this.votes = new Votes(parts);
    this.membership = new Membership(parts);
    this.snapshots = new Snapshots(
      parts,
      this.updater,
      opened.snapshotIndex,
      () => this.installs.inProgress,
    );
    this.#appenders = new Appenders(parts, this.#writes.pending, (index) => {
      this.snapshots.replaceCorrupted(index);
    });
    this.installs = new SnapshotInstalls(parts, {
      updater: this.updater,
      snapshotsSettled: () => this.snapshots.settled(),
      truncated: (index) => this.truncated(index),
      generationChanged: (generation) => this.generationChanged(generation),
      skipped: (index) => this.#skipped(index),
      failReads: () => this.reads.fetchBegins(),
    });
    parts.meter.observe(this.#view());
    this.#runner = new CommandRunner(parts, {
      appends: this.appends,
      appenders: this.#appenders,
      votes: this.votes,
      membership: this.membership,
      reads: this.reads,
      updater: this.updater,
      events: this,
    });
  }

  /** Counts of pending operations by kind; all 0 when the division is idle (spec: I-23). */
  get outstanding(): Readonly<Record<string, number>> {
    return {
      writes: this.#writes.size,
      permits: this.parts.engine.role === RaftPeerRole.LEADER ? this.#writes.limits.elements : 0,
      transactions: this.#transactions.size,
      reads: this.reads.size,
      watches: this.#watches.size,
    };
  }

  start(): void {
    const { engine, log, nowMs, commitInfos, selfId, operatorLog } = this.parts;
    const { startIndex, lastIndex } = log;
    const term = engine.currentTerm;
    operatorLog.opened({ term, startIndex, lastIndex, snapshotIndex: this.#snapshotIndex });
    commitInfos.setConfiguration(engine.configuration);
    this.#driver.submit(() => {
      engine.start(nowMs());
      this.updater.setCommitIndex(engine.commitIndex);
      commitInfos.update(selfId, engine.commitIndex);
    });
  }

  /**
   * Pauses the state machine once no apply is in flight, and stops applying entries (spec:
   * consensus 1.6). Rejects if the state machine throws or the division fails first.
   */
  pause(): Promise<void> {
    const { engine, stateMachine, calls, submit, nowMs, memberId } = this.parts;
    submit(() => engine.setPaused(true, nowMs()));
    return new Promise((resolve, reject) => {
      const job = async (): Promise<void> => {
        try {
          await this.snapshots.settled();
          await this.#holdData();
          this.#pausedAt = { index: this.updater.calledIndex, isPaused: true };
          await calls.run('pause', () => stateMachine.pause());
          this.updater.pause();
          resolve();
        } catch (error) {
          reject(toError(error));
          throw error;
        }
      };
      const dropped = (): void => reject(new ServerNotReadyException(`${memberId} closes`));
      this.snapshots.whenQueued(() => this.updater.exclusive(job, dropped));
    });
  }

  /** State machine data may be unavailable while the state machine is paused. */
  async #holdData(): Promise<void> {
    const { log } = this.parts;
    if (this.#dataStore === undefined) return;
    // Composed requests reach the log one at a time, so wait until none is left.
    do await log.settled();
    while (log.pendingEntries > 0);
    await this.#dataStore.hold();
    if (this.parts.dataStreams !== undefined) await this.parts.dataStreams.suspend();
  }

  /**
   * Reinitializes a paused state machine from disk and reapplies the later entries (spec: consensus
   * 1.6). Rejects if the state machine throws.
   */
  async resume(): Promise<void> {
    const { engine, stateMachine, calls, log, nowMs } = this.parts;
    await calls.run('reinitialize', () => stateMachine.reinitialize());
    this.#dataStore?.release();
    this.parts.dataStreams?.resume();
    const { index } = stateMachine.lastAppliedTermIndex;
    const snapshot = stateMachine.getLatestSnapshot()?.termIndex;
    if (snapshot?.index === index && index > this.updater.appliedIndex) {
      await this.installs.fetchedInPause(snapshot);
    }
    if (index + 1 < log.startIndex) {
      const text = `the state machine is at ${index}, the log begins at ${log.startIndex}`;
      throw new AssertionFailedError(text);
    }
    this.updater.resume(index);
    if (this.#pausedAt !== undefined) this.#pausedAt = { ...this.#pausedAt, isPaused: false };
    this.#driver.submit(() => engine.setPaused(false, nowMs()));
  }

  /**
   * Stops all work: fails pending requests and applies the committed entries (spec: consensus 1.4).
   * The final snapshot is taken through `withSnapshotPermit`.
   */
  async stop(
    isRemoval: boolean,
    withSnapshotPermit: (take: () => Promise<void>) => Promise<void>,
    skipsSnapshot: boolean,
  ): Promise<void> {
    const { engine, nowMs } = this.parts;
    this.#closing = true;
    this.#driver.submit(() => {
      engine.close(nowMs());
    });
    this.#releaseLeadership();
    this.#writes.close();
    this.#appenders.stopAll();
    this.appends.failAll();
    this.votes.failAll();
    this.membership.failAll();
    this.reads.failAll();
    // Do this before waiting for snapshot installs: a paused state machine would block them.
    const applied = new Promise<void>((resolve) => {
      this.snapshots.whenQueued(() => this.updater.finish(resolve));
    });
    await Promise.all([this.installs.close(), this.parts.identity.close()]);
    await applied;
    this.#readBase.flush();
    await this.snapshots.settled();
    await this.parts.calls.settled();
    this.reads.failQueries();
    this.#driver.close();
    try {
      await withSnapshotPermit(() => this.snapshots.atStop(isRemoval, skipsSnapshot));
    } catch (error) {
      this.parts.logger.log('error', `no snapshot was taken on close: ${messageOf(error)}`, {
        error,
      });
    }
  }

  // DriverHooks

  flushProposals(): void {
    this.#writes.flushToLog();
  }

  run(command: EngineCommand): void {
    this.#runner.run(command);
    if (command.kind === 'appendEntries' && !this.#wasLeader) this.#applyLater();
  }

  work(nowMs: number): boolean {
    const { engine, log } = this.parts;
    let did = false;
    this.parts.identity.update();
    if (this.#writes.hasProposals) {
      // The engine may append its own entry here. Return, so that its command is executed before an
      // appender asks for that entry.
      this.#writes.announce(nowMs);
      return true;
    }
    if (this.reads.indices.start(nowMs)) did = true;
    engine.setCommitUrgent(this.#watches.waitForCommit, nowMs);
    if (this.#appenders.pump(nowMs)) did = true;
    if (!this.#isApplyDeferred && this.updater.step()) {
      if (!this.#closing) engine.onApplied(this.updater.appliedIndex, nowMs);
      did = true;
    }
    this.#readBase.update(nowMs);
    const { visibleIndex } = this.#readBase;
    if (visibleIndex !== undefined) engine.setVisibleIndex(visibleIndex, nowMs);
    this.reads.waiters.update(this.updater.appliedIndex, nowMs);
    this.#watches.update(nowMs);
    this.snapshots.update(nowMs);
    this.parts.retryCache.update(nowMs);
    if (nowMs >= this.#positionsAtMs && log.isCaching) {
      this.#positionsAtMs = nowMs + POSITIONS_INTERVAL_MS;
      log.setPositions({
        appliedIndex: this.updater.appliedIndex,
        snapshotIndex: this.parts.stateMachine.getLatestSnapshot()?.termIndex.index ?? -1,
        followerNextIndices: engine.followers(nowMs).map((follower) => follower.matchIndex + 1),
      });
    }
    return did;
  }

  /** A follower first starts writing new entries, so that applying overlaps with the fsync. */
  #applyLater(): void {
    if (this.#isApplyDeferred) return;
    this.#isApplyDeferred = true;
    this.nextTick(() => {
      this.#isApplyDeferred = false;
    });
  }

  /** Wakes the driver because the engine's deadline changed without an input. */
  wakeNow(): void {
    this.#driver.wakeNow();
  }

  workAtMs(): number {
    return Math.min(
      this.#appenders.pumpAtMs(),
      this.reads.waiters.deadlineMs,
      this.#readBase.deadlineMs,
      this.#watches.deadlineMs,
      this.snapshots.deadlineMs,
      this.updater.deadlineMs,
      this.parts.retryCache.deadlineMs,
    );
  }

  failed(error: Error): void {
    this.#environment.fail(error);
  }

  // UpdaterHooks

  nowMs(): number {
    return this.parts.nowMs();
  }

  wake(): void {
    this.#driver.settleLater();
  }

  nextTick(callback: () => void): void {
    this.parts.runtime.timers.defer(() => this.parts.submit(callback));
  }

  readFailed(error: Error): void {
    const text = `cannot read committed entries, retrying in 1 s: ${messageOf(error)}`;
    this.parts.logger.log('warn', text, { error });
  }

  transactionOf(entry: LogEntry): Transaction {
    return this.#transactions.forApply(entry);
  }

  completed(entry: LogEntry, transaction: Transaction, result: ApplyResult): void {
    const { retryCache, replies } = this.parts;
    const { call } = transaction;
    if (call === undefined) return;
    const writeResult: WriteResult = {
      logIndex: entry.index,
      message: result.message,
      failure: result.failure === undefined ? undefined : failureOf(replies, result.failure),
    };
    const nowMs = this.parts.nowMs();
    const waiting = retryCache.complete(call.clientId, call.callId, writeResult, nowMs);
    const own = this.#writes.pending.get(entry.term, entry.index);
    if (own !== undefined) {
      this.parts.meter.probe.applied(entry.index);
      this.#writes.applied(own);
      this.#reply(own, writeResult, nowMs);
    }
    if (waiting !== undefined && waiting !== own) this.#reply(waiting, writeResult, nowMs);
  }

  #reply(write: PendingWrite, writeResult: WriteResult, nowMs: number): void {
    if (write.request !== write.logged) {
      const { clientId, callId } = write.request;
      this.parts.retryCache.complete(clientId.bytes, callId, writeResult, nowMs);
    }
    if (!write.isAwaited) return;
    this.#readBase.reply(write, this.parts.replies.ofResult(write.request, writeResult), nowMs);
  }

  committed(kind: EntryKind): void {
    this.parts.meter.committed(kind);
  }

  configurationApplied(_entry: LogEntry, configuration: RaftConfiguration): void {
    const { engine, storage, fail } = this.parts;
    const failed = (error: unknown): void => fail(toError(error));
    storage.persistConfiguration(configuration).catch(failed);
    // The next snapshot may already be on disk and cover further configuration changes.
    if (!engine.isConfigurationStale || this.installs.isFetching) return;
    engine.markConfigurationCurrent();
    storage.persistFetching(false).catch(failed);
  }

  // CommandEvents

  /** Discards the stored snapshot configuration when an older one comes back into force. */
  configurationInForce(configuration: RaftConfiguration): void {
    const { storage, fail } = this.parts;
    if (configuration.index >= storage.toldIndex) return;
    storage.persistTold(undefined).catch((error) => fail(toError(error)));
  }

  truncated(index: number): void {
    this.#writes.truncate(index);
    this.#transactions.truncate(index);
  }

  /** No member could provide the data stream of this entry. */
  dropUnflushed(entry: LogEntry): void {
    const { engine, log, logger, nowMs, submit } = this.parts;
    submit(() => {
      const generation = this.#closing ? undefined : engine.dropUnflushed(entry, nowMs());
      if (generation === undefined) return;
      const text = `drops the unacknowledged entries from ${entry.index} on`;
      logger.log('warn', `${text}: their data stream cannot be fetched, and no leader has it`);
      this.truncated(entry.index);
      log.truncate(entry.index, generation);
      this.generationChanged(generation);
    });
  }

  /** Handles an installed snapshot that covers entries never applied here (spec: H-26). */
  #skipped(index: number): void {
    this.#writes.skip(index);
    this.#transactions.skip(index);
    this.snapshots.installed(index);
  }

  generationChanged(generation: number): void {
    this.#writes.generation = generation;
  }

  roleChanged(command: EngineCommand & { kind: 'roleChanged' }): void {
    // Closing is logged separately.
    if (!this.#closing) {
      this.parts.operatorLog.roleChanged(command.role, command.term, command.stepDownReason);
    }
    this.parts.meter.roleChanged(command.role);
    this.#releaseLeadership();
    if (command.role !== RaftPeerRole.LEADER) return;
    this.#wasLeader = true;
    this.#writes.leadershipGained();
  }

  leaderChanged(leaderId: string | undefined): void {
    if (leaderId === undefined) return;
    this.reads.remote.leaderChanged(leaderId);
    const { memberId, engine, operatorLog } = this.parts;
    if (leaderId !== this.parts.selfId) operatorLog.follows(leaderId, engine.currentTerm);
    this.#notify((events) => events.notifyLeaderChanged?.(memberId, leaderId));
  }

  leaderReady(): void {
    this.#notify((events) => events.notifyLeaderReady?.());
  }

  becameRunning(): void {
    this.parts.logger.log('debug', 'takes part in the group');
  }

  entriesTaken(): void {
    this.installs.entriesTaken();
  }

  extendedNoLeader(): void {
    this.parts.operatorLog.noLeaderForLong();
    this.#notify((events) => events.notifyExtendedNoLeader?.(roleInfoOf(this.parts)));
  }

  followerSlow(peerId: string): void {
    const peers = allPeers(this.parts.engine.configuration);
    const peer = peers.find((one) => one.id === peerId);
    if (peer === undefined) return;
    this.#notify((events) => events.notifyFollowerSlowness?.(roleInfoOf(this.parts), peer));
  }

  closeDivision(reason: string): void {
    this.#environment.closeDivision(reason);
  }

  /** Fails all requests pending on this leader, once per leadership (spec: consensus 3.12). */
  #releaseLeadership(): void {
    if (!this.#wasLeader) return;
    this.#wasLeader = false;
    this.#readBase.flush();
    const { replies, engine, isRunning } = this.parts;
    const transactions = this.#writes.leadershipLost();
    this.#notify((events) => events.notifyNotLeader?.(transactions));
    this.#watches.failAll(replies.notLeader(isRunning(), engine.leaderId, engine.configuration));
    this.requests.leadershipLost();
    this.#environment.leadershipLost();
  }

  /** The values that the gauges read. */
  #view(): DivisionView {
    const { engine, commitInfos, retryCache, stateMachine, meter, nowMs } = this.parts;
    const core = this;
    return {
      engine,
      commitInfos,
      nowMs,
      get calledIndex() {
        return core.updater.calledIndex;
      },
      get reportedIndex() {
        return Math.min(stateMachine.lastAppliedTermIndex.index, core.updater.appliedIndex);
      },
      get snapshotIndex() {
        return stateMachine.getLatestSnapshot()?.termIndex.index ?? INVALID_INDEX;
      },
      get retryCache() {
        return retryCache.statistics;
      },
      get pendingWrites() {
        return core.#writes.limits;
      },
      get lastElectionMs() {
        return meter.lastElectionMs;
      },
      pendingWatches: (level) => this.#watches.sizeOf(level),
      pendingAppends: (peerId) => this.#appenders.pendingOf(peerId),
    };
  }

  #notify(callback: (events: StateMachineEvents) => void): void {
    notifyStateMachine(this.parts, callback);
  }

  #createParts(environment: CoreEnvironment, opened: OpenedDivision): DivisionContext {
    const { selfId, groupId, runtime } = environment;
    const commitInfos = new CommitInfos(selfId, { encode: encodePeer, decode: decodePeer });
    const driver = this.#driver;
    return {
      ...environment,
      operatorLog: new OperatorLog(environment.logger),
      storage: opened.storage,
      log: opened.log,
      engine: opened.engine,
      commitInfos,
      retryCache: opened.retryCache,
      dataStreams: opened.dataStreams,
      retryCacheStore: opened.retryCacheStore,
      identity: openIdentity({
        ...environment,
        engine: opened.engine,
        directory: environment.config.useMemoryLog ? undefined : opened.storage.currentDirectory,
        stored: opened.identity,
        storedLineage: opened.lineage,
        logsCommits: environment.config.engine.logMetadataEnabled,
      }),
      replies: new Replies(selfId, groupId, () => commitInfos.list),
      nowMs: () => runtime.clock.nowMs(),
      submit: (input) => driver.submit(input),
      isBusy: () => driver.isBusy,
      settleLater: () => driver.settleLater(),
      isRunning: () => environment.isServing() && opened.engine.lifeCycle === 'running',
    };
  }
}

function failureOf(replies: Replies, error: Error) {
  const { causeClass, causeMessage } = replies.stateMachineException(error);
  return { causeClass, causeMessage };
}

function watchesOf({ config, engine, replies, nowMs, meter }: DivisionContext): Watches {
  const limits = {
    elementLimit: config.watchElementLimit,
    timeoutMs: config.watchTimeoutMs,
    denominationMs: config.watchDenominationMs,
  };
  return new Watches(replies, limits, () => engine.watchLevels, nowMs, meter);
}
