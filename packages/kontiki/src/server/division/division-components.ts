import { decodePeer, encodePeer } from '../../proto/wire/index.js';
import type { RaftClientReply, RaftClientRequest } from '../../protocol/requests.js';
import { INVALID_INDEX } from '../../protocol/term-index.js';
import { Updater } from '../apply/updater.js';
import { openIdentity } from '../identity/open-identity.js';
import { ReadBase } from '../read/read-base.js';
import { ReadRequests } from '../read/read-requests.js';
import { AppendRequests } from '../replication/append-requests.js';
import { Appenders } from '../replication/appenders.js';
import { Membership } from '../replication/membership.js';
import { Votes } from '../replication/votes.js';
import { hasReports, MemberReports } from '../reports/member-reports.js';
import { CommitInfos } from '../shared/commit-infos.js';
import { Replies } from '../shared/replies.js';
import { BackupCopies } from '../snapshot/backup-copies.js';
import { SnapshotInstalls } from '../snapshot/receive/snapshot-installs.js';
import { StateReplacement } from '../snapshot/receive/state-replacement.js';
import { SnapshotSource } from '../snapshot/snapshot-source.js';
import { Snapshots } from '../snapshot/take.js';
import type { DivisionView } from '../telemetry/division-gauges.js';
import { OperatorLog } from '../telemetry/operator-log.js';
import { Transactions } from '../write/transactions.js';
import { Watches } from '../write/watches.js';
import { WriteCompletions } from '../write/write-completions.js';
import { WriteRequests } from '../write/write-requests.js';
import { ApplyEvents } from './apply-events.js';
import { ClientRequests } from './client-requests.js';
import type { CoreEnvironment, DivisionContext } from './division-context.js';
import type { OpenedDivision } from './division-open.js';
import type { Driver } from './driver.js';
import { StallWatch } from './stall-watch.js';

/** The state machine's index at its most recent pause. */
export interface PausePoint {
  readonly index: number;
  readonly isPaused: boolean;
}

export function createContext(
  environment: CoreEnvironment,
  opened: OpenedDivision,
  driver: Driver,
): DivisionContext {
  const { selfId, groupId } = environment;
  const { clock } = environment.runtime;
  const commitInfos = new CommitInfos(selfId, { encode: encodePeer, decode: decodePeer });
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
    replies: new Replies(selfId, groupId, () => commitInfos.listFor(opened.engine.role)),
    // Bound functions are cheaper to call than closures until V8 has optimized their callers.
    nowMs: clock.nowMs.bind(clock),
    submit: driver.submit.bind(driver),
    isBusy: () => driver.isBusy,
    settleLater: driver.settleLater.bind(driver),
    isRunning: () => environment.isServing() && opened.engine.lifeCycle === 'running',
  };
}

/** Creates the components of a division, and connects them with each other. */
export class DivisionComponents {
  readonly watches: Watches;
  readonly writes: WriteRequests;
  readonly transactions: Transactions;
  readonly updater: Updater;
  readonly readBase: ReadBase;
  readonly reads: ReadRequests;
  readonly requests: ClientRequests;
  readonly appends: AppendRequests;
  readonly votes: Votes;
  readonly membership: Membership;
  readonly snapshots: Snapshots;
  readonly snapshotSource: SnapshotSource;
  readonly backupCopies: BackupCopies;
  readonly appenders: Appenders;
  readonly installs: SnapshotInstalls;
  readonly replacement: StateReplacement;
  readonly reports: MemberReports | undefined;
  readonly stalls: StallWatch;

  constructor(
    parts: DivisionContext,
    { snapshotIndex, appliedIndex, dataStore, storedReports }: OpenedDivision,
    pausedAt: () => PausePoint | undefined,
  ) {
    const refusal = (request: RaftClientRequest): RaftClientReply | undefined =>
      this.reports?.refusal === undefined ? undefined : notLeaderReply(parts, request);
    this.watches = watchesOf(parts);
    this.writes = new WriteRequests(parts, this.watches, {
      onAppended: (request, index) => this.reads.writeAppended(request, index),
      onReplied: (index) => this.readBase.onReplied(index),
    });
    const { pending } = this.writes;
    this.transactions = new Transactions(pending);
    dataStore?.bind(this.transactions);
    const completions = new WriteCompletions(parts, pending, {
      reply: (write, reply, nowMs) =>
        this.readBase.reply(write, refusal(write.request) ?? reply, nowMs),
    });
    const isFetching = (): boolean => this.installs.isFetching;
    const events = new ApplyEvents(parts, this.transactions, completions, {
      isFetching,
      applied: (index) => this.reports?.applied(index),
    });
    this.updater = new Updater(parts.log, parts.stateMachine, appliedIndex, events);
    this.readBase = new ReadBase(parts.config, this.updater);
    this.reads = new ReadRequests(parts, {
      base: this.readBase,
      appliedIndex: () => this.updater.appliedIndex,
      readableIndex: () => this.readableIndex,
      refusal,
      whenIndexed: (client, next) => this.writes.whenIndexed(client, next),
      isFetching,
      isReplacing: () => this.installs.isReplacing,
      pausedAt,
    });
    this.requests = new ClientRequests(parts, this, refusal);
    this.stalls = new StallWatch(parts);
    this.replacement = new StateReplacement(parts, this.updater);
    const { updater, replacement } = this;
    const sendState = (peerId: string): void => this.appenders.sendState(peerId);
    this.reports = hasReports(parts.stateMachine)
      ? new MemberReports(parts, { updater, replacement, sendState }, storedReports)
      : undefined;
    this.appends = new AppendRequests(parts, this.reports);
    this.votes = new Votes(parts);
    this.membership = new Membership(parts);
    const isInstalling = (): boolean => this.installs.inProgress;
    this.snapshots = new Snapshots(parts, this.updater, snapshotIndex, isInstalling);
    this.snapshotSource = new SnapshotSource(parts, this.snapshots);
    this.backupCopies = new BackupCopies(parts, this.snapshotSource, this.snapshots.purger);
    this.appenders = new Appenders(parts, pending, this.snapshotSource, this.reports);
    this.installs = new SnapshotInstalls(parts, {
      updater,
      replacement,
      snapshotsSettled: () => this.snapshots.settled(),
      truncated: (index) => this.truncated(index),
      generationChanged: (generation) => {
        this.writes.generation = generation;
      },
      skipped: (index) => this.#skipped(index),
      failReads: () => this.reads.fetchBegins(),
    });
    parts.meter.observe(viewOf(parts, this));
  }

  /** The last entry that a linearizable read may count on. */
  get readableIndex(): number {
    return this.reports?.comparedIndex ?? this.updater.appliedIndex;
  }

  /** Forgets the writes from `index` on, whose entries are truncated. */
  truncated(index: number): void {
    this.writes.truncate(index);
    this.transactions.truncate(index);
  }

  /** Handles an installed snapshot that covers entries never applied here (spec: H-26). */
  #skipped(index: number): void {
    this.writes.skip(index);
    this.transactions.skip(index);
    this.snapshots.installed(index);
    this.reports?.installed(index);
  }
}

/** After this reply a client tries another member, or fails if it has asked for this very one. */
function notLeaderReply(
  { engine, replies, isRunning }: DivisionContext,
  request: RaftClientRequest,
): RaftClientReply {
  const error = replies.notLeader(isRunning(), engine.leaderId, engine.configuration);
  return replies.exception(request, error);
}

function watchesOf({ config, engine, replies, nowMs, meter }: DivisionContext): Watches {
  const limits = {
    elementLimit: config.watchElementLimit,
    timeoutMs: config.watchTimeoutMs,
    denominationMs: config.watchDenominationMs,
  };
  return new Watches(replies, limits, () => engine.watchLevels, nowMs, meter);
}

/** The values that the gauges read. */
function viewOf(
  { engine, commitInfos, retryCache, stateMachine, meter, nowMs }: DivisionContext,
  { updater, writes, watches, appenders, reports, stalls }: DivisionComponents,
): DivisionView {
  return {
    engine,
    commitInfos,
    nowMs,
    get calledIndex() {
      return updater.calledIndex;
    },
    get reportedIndex() {
      return Math.min(stateMachine.lastAppliedTermIndex.index, updater.appliedIndex);
    },
    get snapshotIndex() {
      return stateMachine.getLatestSnapshot()?.termIndex.index ?? INVALID_INDEX;
    },
    get retryCache() {
      return retryCache.statistics;
    },
    get pendingWrites() {
      return writes.limits;
    },
    get isStalled() {
      return stalls.reason !== undefined;
    },
    get stateDiffers() {
      return Object.values(reports?.known.differences ?? {})
        .flat()
        .includes(engine.selfId);
    },
    get lastElectionMs() {
      return meter.lastElectionMs;
    },
    pendingWatches: (level) => watches.sizeOf(level),
    pendingAppends: (peerId) => appenders.pendingOf(peerId),
  };
}
