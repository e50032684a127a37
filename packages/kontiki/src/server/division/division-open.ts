import { InvalidArgumentError, messageOf } from '../../common/errors.js';
import { withEvent } from '../../common/log-events.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import { ConfigurationError } from '../../config/errors.js';
import type { EngineState } from '../../core/config.js';
import { type Campaigns, createEngine } from '../../core/index.js';
import type { RaftEngine } from '../../core/types.js';
import { EntryKind } from '../../proto/wire/types.js';
import { initialConfiguration, type RaftConfiguration } from '../../protocol/configuration.js';
import type { RaftGroup } from '../../protocol/group.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type { MemberReport } from '../../protocol/member-report.js';
import { sharedAddressOf } from '../../protocol/misrouting.js';
import { INVALID_INDEX, type TermIndex } from '../../protocol/term-index.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import type { StateMachine, StateMachineServer } from '../../statemachine/types.js';
import { withDiskAdvice } from '../../storage/disk-advice.js';
import {
  isNewStorage,
  namedError,
  openMemoryLog,
  openStorage,
  removeHalfMadeGroup,
} from '../../storage/index.js';
import { readIdentityFile, type StoredIdentity } from '../../storage/meta/group-identity-file.js';
import {
  readLineageFile,
  readOtherHistoryFile,
  type StoredLineage,
} from '../../storage/meta/lineage-file.js';
import { readMemberReports } from '../../storage/meta/member-reports-file.js';
import { CONFIGURATION_FILE, lostMembersError } from '../../storage/meta/raft-meta-conf.js';
import { join } from '../../storage/paths.js';
import type {
  OpenedLog,
  RaftLog,
  RaftLogListener,
  RaftStorage,
  StartupOption,
} from '../../storage/types.js';
import { DataStore } from '../apply/data-store.js';
import type { StateMachineCalls } from '../apply/state-machine-calls.js';
import { type FetchStream, GroupStreams } from '../datastream/group-streams.js';
import { hasReports } from '../reports/member-reports.js';
import { RetryCache } from '../retry-cache/retry-cache.js';
import { RetryCacheStore } from '../retry-cache/retry-cache-store.js';
import type { ServerConfig } from '../shared/server-config.js';
import type { DivisionMeter } from '../telemetry/division-meter.js';
import type { PendingWrite } from '../write/pending-write.js';
import { knownConfigurations } from './known-configurations.js';
import { openLogOfState } from './log-of-state.js';
import { openedIndexOf } from './opened-index.js';
import { compareStartArguments, otherIdOf } from './start-arguments.js';

/** Options of `openDivision`. */
export interface DivisionOpenOptions {
  readonly selfId: RaftPeerId;
  /** The initial peers; empty for a group found on disk (spec: M-2). */
  readonly group: RaftGroup;
  readonly startupOption: StartupOption;
  /** Persist the initial peers, because they will not be passed again at the next start. */
  readonly keepsPeers?: boolean;
  readonly stateMachine: StateMachine;
  readonly calls: StateMachineCalls;
  readonly config: ServerConfig;
  readonly fileSystem: VirtualFileSystem;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly logListener: RaftLogListener;
  /** Submits a write on behalf of the state machine. */
  write(message: Uint8Array): Promise<Uint8Array | undefined>;
  /** Stops the division on behalf of the state machine. */
  fail(error: Error): void;
  readonly codeOfPeers: NonNullable<StateMachineServer['codeOfPeers']>;
  readonly spaceOfPeers: NonNullable<StateMachineServer['spaceOfPeers']>;
  readonly announceSilence: NonNullable<StateMachineServer['announceSilence']>;
  readonly meter: DivisionMeter;
  /** Undefined while data streams are disabled. */
  readonly fetchStream?: FetchStream | undefined;
  appliedIndex(): number;
  /** Shared by all groups of the server. */
  readonly campaigns: Campaigns;
  /** Called once this division has locked its storage directory. */
  onStorage(rootDirectory: string): void;
  /** Called when the engine's deadline changes. */
  onDeadline(): void;
}

/** A division's opened storage, and the engine built from it. */
export interface OpenedDivision {
  readonly storage: RaftStorage;
  readonly log: RaftLog;
  readonly engine: RaftEngine;
  readonly dataStore: DataStore | undefined;
  readonly dataStreams: GroupStreams | undefined;
  readonly snapshotIndex: number;
  /** The last entry in the state that was opened. It may be later than the snapshot. */
  readonly appliedIndex: number;
  readonly identity: StoredIdentity | undefined;
  readonly lineage: StoredLineage | undefined;
  readonly storedReports?: MemberReport | undefined;
  readonly retryCache: RetryCache<PendingWrite>;
  readonly retryCacheStore: RetryCacheStore<PendingWrite>;
}

/**
 * Opens storage, state machine and log in the specified order (spec: storage 9). On failure, closes
 * whatever was opened.
 */
export async function openDivision(options: DivisionOpenOptions): Promise<OpenedDivision> {
  const { fileSystem, group, stateMachine, calls } = options;
  const storage = await openStorageOf(options);
  options.onStorage(storage.rootDirectory);
  let log: RaftLog | undefined;
  let isInitialized = false;
  try {
    // A stored group opens even with duplicate addresses: it can only be repaired while running.
    const shared = isNewStorage(storage) ? sharedAddressOf(group.peers) : undefined;
    if (shared !== undefined) throw new InvalidArgumentError(shared);
    const history = await readHistory(options, storage.currentDirectory);
    const fromFile = await storage.readConfiguration();
    const snapshotConfiguration = await storage.readTold();
    const path = join(storage.currentDirectory, CONFIGURATION_FILE);
    const isDamaged = !fromFile && !isNewStorage(storage) && (await fileSystem.exists(path));
    if (options.keepsPeers === true && !fromFile && !isDamaged && group.peers.length > 0) {
      await storage.persistConfiguration(initialConfiguration(group.peers));
    }
    const server = serverOf(options);
    await calls.run('initialize', () => stateMachine.initialize(server, storage));
    isInitialized = true;
    const snapshot = stateMachine.getLatestSnapshot()?.termIndex;
    const snapshotIndex = snapshot?.index ?? INVALID_INDEX;
    const caches = retryCacheOf(options, storage);
    const stores = dataStoresOf(options, () => log);
    const opened = await openLogOf(options, snapshot, { storage, dataStore: stores.dataStore });
    log = opened.log;
    if (isDamaged && opened.configurations.length === 0 && log.startIndex > 0) {
      throw lostMembersError(storage.currentDirectory);
    }
    const appliedIndex = openedIndexOf(stateMachine, log, storage);
    const isAhead = appliedIndex > snapshotIndex || stateMachine.durableApi !== undefined;
    await caches.retryCacheStore.load(appliedIndex, log, isAhead);
    const configurations = knownConfigurations({
      peers: group.peers,
      fromFile,
      snapshotConfiguration,
      fromLog: opened.configurations,
      startIndex: log.startIndex,
      lastIndex: log.lastIndex,
      snapshotIndex,
      termAt: (index) => opened.log.termAt(index),
    });
    // The log contradicts the snapshot configuration. Delete it before a purge hides that.
    const newest = configurations.at(-1)?.index ?? INVALID_INDEX;
    if (snapshotConfiguration !== undefined && snapshotConfiguration.index > newest)
      await storage.persistTold(undefined);
    const state = engineState(storage, opened, snapshot, appliedIndex, configurations);
    const engine = engineOf(options, state);
    checkStartArguments(options, engine);
    await checkFetchedSnapshot(storage, log, engine, snapshotIndex);
    return { storage, log, engine, ...stores, ...caches, snapshotIndex, appliedIndex, ...history };
  } catch (error) {
    if (isInitialized) await closeMachine(options);
    await log?.close();
    await storage.close();
    if (isNewStorage(storage)) await removeNew(options, storage.rootDirectory);
    const named = namedError(error, `${group.groupId} cannot be opened`);
    throw withDiskAdvice(named, storage.rootDirectory);
  }
}

function serverOf(options: DivisionOpenOptions): StateMachineServer {
  const { selfId: id, group, runtime, write, fail, codeOfPeers, announceSilence, config } = options;
  const { retryCacheExpiryMs } = config;
  const timeouts = { retryCacheExpiryMs, electionTimeoutMs: config.engine.rpcTimeoutMinMs };
  return {
    id,
    groupId: group.groupId,
    runtime,
    write,
    fail,
    codeOfPeers,
    announceSilence,
    spaceOfPeers: options.spaceOfPeers,
    ...timeouts,
  };
}

function retryCacheOf(
  { config, fileSystem: fs, logger, runtime, stateMachine }: DivisionOpenOptions,
  storage: RaftStorage,
): Pick<OpenedDivision, 'retryCache' | 'retryCacheStore'> {
  const findReply = stateMachine.durableApi?.findReply?.bind(stateMachine.durableApi);
  const retryCache = new RetryCache<PendingWrite>(config.retryCacheExpiryMs, findReply);
  const nowMs = (): number => runtime.clock.nowMs();
  return {
    retryCache,
    retryCacheStore: new RetryCacheStore({ storage, fs, logger }, retryCache, nowMs),
  };
}

/** Rejects with OtherHistoryError, before anything is changed, if the member has stopped. */
async function readHistory(
  { config, fileSystem, logger, stateMachine }: DivisionOpenOptions,
  directory: string,
): Promise<Pick<OpenedDivision, 'identity' | 'lineage' | 'storedReports'>> {
  if (config.useMemoryLog) return { identity: undefined, lineage: undefined };
  const stopped = await readOtherHistoryFile(fileSystem, directory);
  if (stopped !== undefined) throw stopped;
  const identity = await readIdentityFile(fileSystem, directory);
  const lineage = await readLineageFile(fileSystem, directory, logger);
  if (!hasReports(stateMachine)) return { identity, lineage };
  return {
    identity,
    lineage,
    storedReports: await readMemberReports(fileSystem, directory, logger),
  };
}

function engineOf(options: DivisionOpenOptions, state: EngineState): RaftEngine {
  const { selfId, config, runtime, campaigns } = options;
  return createEngine({
    selfId,
    config: config.engine,
    state,
    random: runtime.random,
    nowMs: runtime.clock.nowMs(),
    campaigns,
    onDeadline: () => options.onDeadline(),
  });
}

function openStorageOf(options: DivisionOpenOptions): Promise<RaftStorage> {
  const { config, fileSystem, runtime, logger, group } = options;
  return openStorage({
    volumes: config.storageDirs,
    groupUuid: group.groupId.uuid,
    startupOption: options.startupOption,
    freeSpaceMinBytes: config.freeSpaceMinBytes,
    fs: fileSystem,
    runtime,
    logger,
  });
}

/** Throws InvalidArgumentError for the directory of another member, and logs other differences. */
function checkStartArguments(options: DivisionOpenOptions, engine: RaftEngine): void {
  const stored = engine.configuration;
  const { selfId, group, config, logger } = options;
  const start = { selfId, peers: group.peers, port: config.listeners.server.port, stored };
  const otherId = otherIdOf(start, engine.votedFor);
  if (otherId !== undefined) throw new InvalidArgumentError(otherId);
  for (const { level, text } of compareStartArguments(start)) {
    logger.log(level, text, withEvent({ code: 'start-arguments-overridden' }));
  }
}

/** Where the data that is not in the log goes: state machine data and data streams. */
function dataStoresOf(
  options: DivisionOpenOptions,
  logOf: () => RaftLog | undefined,
): Pick<OpenedDivision, 'dataStore' | 'dataStreams'> {
  const { stateMachine, calls, runtime, logger, config } = options;
  const { dataApi, streamApi } = stateMachine;
  const dataStreams =
    streamApi &&
    new GroupStreams({
      ...{ api: streamApi, runtime, logger },
      run: (what, call) => calls.run(what, call),
      linkTimeoutMs: config.streamLinkTimeoutMs,
      fetch: options.fetchStream,
      appliedIndex: () => options.appliedIndex(),
      holds: ({ term, index }) => {
        const log = logOf();
        if (log === undefined) return false;
        return index < log.startIndex || (index <= log.flushIndex && log.termAt(index) === term);
      },
    });
  const dataStore = (dataApi ?? dataStreams) && new DataStore(dataApi, calls, dataStreams);
  return { dataStore, dataStreams };
}

/** Marks the configuration stale if a snapshot fetched by the state machine may hide a change. */
async function checkFetchedSnapshot(
  storage: RaftStorage,
  log: RaftLog,
  engine: RaftEngine,
  snapshotIndex: number,
): Promise<void> {
  if (!(await storage.readFetching())) return;
  // With no snapshot, or one within the log, the log contains every configuration change.
  const hasGap = snapshotIndex !== INVALID_INDEX && log.startIndex > snapshotIndex;
  if (hasGap) engine.markConfigurationStale();
  else await storage.persistFetching(false);
}

/**
 * Removes the directory of a new group that failed to open, so that the group can be added again
 * and a restart does not find a group without members.
 */
async function removeNew(options: DivisionOpenOptions, rootDirectory: string): Promise<void> {
  const { fileSystem: fs, logger } = options;
  try {
    await removeHalfMadeGroup({ fs, logger }, rootDirectory);
  } catch (error) {
    logger.log('warn', `failed to remove ${rootDirectory}: ${messageOf(error)}`, { error });
  }
}

/** Closes the state machine after a failed start, without masking the original error. */
async function closeMachine({ stateMachine, calls, logger }: DivisionOpenOptions): Promise<void> {
  try {
    await calls.run('close', () => stateMachine.close());
  } catch (error) {
    logger.log('error', `failed to close the state machine: ${messageOf(error)}`, { error });
  }
}

/**
 * Opens the on-disk or in-memory log (spec: storage 12). Throws ConfigurationError if state machine
 * data is combined with an in-memory log, since that data would never be written.
 */
async function openLogOf(
  options: DivisionOpenOptions,
  snapshot: TermIndex | undefined,
  found: Pick<OpenedDivision, 'storage' | 'dataStore'>,
): Promise<OpenedLog> {
  const { config, fileSystem, logListener, logger, runtime, meter } = options;
  const snapshotIndex = snapshot?.index ?? INVALID_INDEX;
  if (!config.useMemoryLog) {
    return openLogOfState(snapshot, {
      ...found,
      snapshotIndex,
      config: options.stateMachine.durableApi
        ? { ...config.log, ...config.logIfDurable }
        : config.log,
      listener: logListener,
      fs: fileSystem,
      runtime,
      logger,
      metrics: meter.logRegistry,
    });
  }
  if (found.dataStore !== undefined) {
    const key = 'raft.server.log.use.memory';
    const text = `${key} = true: the state machine of ${options.group.groupId} stores state`;
    throw new ConfigurationError(key, `${text} machine data, which needs a log on disk`);
  }
  return openMemoryLog({ listener: logListener, runtime, snapshotIndex });
}

function engineState(
  storage: RaftStorage,
  opened: OpenedLog,
  snapshot: EngineState['snapshot'],
  appliedIndex: number,
  configurations: readonly RaftConfiguration[],
): EngineState {
  const { log, lastMetadataCommitIndex } = opened;
  return {
    term: storage.metadata.term,
    votedFor: storage.metadata.votedFor,
    startIndex: log.startIndex,
    lastIndex: log.lastIndex,
    termRuns: opened.termRuns,
    snapshot,
    commitIndex: Math.max(appliedIndex, lastMetadataCommitIndex),
    lastMetadataCommitIndex,
    configurations,
    kindAt: (index) => log.kindAt(index) ?? EntryKind.NONE,
  };
}
