import { InvalidArgumentError, messageOf } from '../../common/errors.js';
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
import { sharedAddressOf } from '../../protocol/misrouting.js';
import { INVALID_INDEX, type TermIndex } from '../../protocol/term-index.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import type { StateMachine } from '../../statemachine/types.js';
import {
  isNewStorage,
  namedError,
  type OpenLogOptions,
  openLog,
  openMemoryLog,
  openStorage,
  removeHalfMadeGroup,
} from '../../storage/index.js';
import { readIdentityFile, type StoredIdentity } from '../../storage/meta/group-identity-file.js';
import type {
  OpenedLog,
  RaftLog,
  RaftLogListener,
  RaftStorage,
  StartupOption,
} from '../../storage/types.js';
import { DataStore } from '../apply/data-store.js';
import type { StateMachineCalls } from '../apply/state-machine-calls.js';
import { RetryCache } from '../retry-cache/retry-cache.js';
import { RetryCacheStore } from '../retry-cache/retry-cache-store.js';
import type { ServerConfig } from '../shared/server-config.js';
import type { DivisionMeter } from '../telemetry/division-meter.js';
import type { PendingWrite } from '../write/pending-write.js';
import { knownConfigurations } from './known-configurations.js';
import { compareStartArguments } from './start-arguments.js';

/** What a division is opened with. */
export interface DivisionOpenOptions {
  readonly selfId: RaftPeerId;
  /** Peers to start with; none for a group found on disk (spec: M-2). */
  readonly group: RaftGroup;
  readonly startupOption: StartupOption;
  /** Nobody gives the peers again at the next start, so they are kept. */
  readonly keepsPeers?: boolean;
  readonly stateMachine: StateMachine;
  readonly calls: StateMachineCalls;
  readonly config: ServerConfig;
  readonly fileSystem: VirtualFileSystem;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly logListener: RaftLogListener;
  /** Of the state machine itself. */
  write(message: Uint8Array): Promise<Uint8Array | undefined>;
  readonly meter: DivisionMeter;
  /** Of all groups of the server. */
  readonly campaigns: Campaigns;
  /** The directory is locked: it belongs to this division. */
  onStorage(rootDirectory: string): void;
  /** Of the engine, which is to be looked at again. */
  onDeadline(): void;
}

/** A division's parts on disk, and the engine made from them. */
export interface OpenedDivision {
  readonly storage: RaftStorage;
  readonly log: RaftLog;
  readonly engine: RaftEngine;
  readonly dataStore: DataStore | undefined;
  readonly snapshotIndex: number;
  readonly identity: StoredIdentity | undefined;
  readonly retryCache: RetryCache<PendingWrite>;
  readonly retryCacheStore: RetryCacheStore<PendingWrite>;
}

/**
 * Opens storage, state machine and log in the order of the specification (spec: storage 9).
 * Whatever fails, what was opened is closed again.
 */
export async function openDivision(options: DivisionOpenOptions): Promise<OpenedDivision> {
  const { config, fileSystem, runtime, logger, group, stateMachine, calls } = options;
  const storage = await openStorageOf(options);
  options.onStorage(storage.rootDirectory);
  let log: RaftLog | undefined;
  let isInitialized = false;
  try {
    // A stored group opens whatever its addresses are: it can be repaired only while it runs.
    const shared = isNewStorage(storage) ? sharedAddressOf(group.peers) : undefined;
    if (shared !== undefined) throw new InvalidArgumentError(shared);
    const fromFile = await storage.readConfiguration();
    const told = await storage.readTold();
    const identity = config.useMemoryLog
      ? undefined
      : await readIdentityFile(fileSystem, storage.currentDirectory);
    if (options.keepsPeers === true && fromFile === undefined && group.peers.length > 0) {
      await storage.persistConfiguration(initialConfiguration(group.peers));
    }
    const { selfId: id, write } = options;
    const server = { id, groupId: group.groupId, runtime, write };
    await calls.run('initialize', () => stateMachine.initialize(server, storage));
    isInitialized = true;
    const snapshot = stateMachine.getLatestSnapshot()?.termIndex;
    const retryCache = new RetryCache<PendingWrite>(config.retryCacheExpiryMs);
    const retryCacheStore = new RetryCacheStore(
      { storage, fs: fileSystem, logger },
      retryCache,
      () => runtime.clock.nowMs(),
    );
    const api = stateMachine.dataApi;
    const dataStore = api === undefined ? undefined : new DataStore(api, calls);
    const opened = await openLogOf(options, snapshot, { storage, dataStore });
    log = opened.log;
    await retryCacheStore.load(snapshot?.index ?? INVALID_INDEX, log);
    const configurations = knownConfigurations({
      peers: group.peers,
      fromFile,
      told,
      fromLog: opened.configurations,
      startIndex: log.startIndex,
      lastIndex: log.lastIndex,
      snapshotIndex: snapshot?.index ?? INVALID_INDEX,
      termAt: (index) => opened.log.termAt(index),
    });
    // The log has refuted it. Once that is purged, nobody could tell any more.
    const newest = configurations.at(-1)?.index ?? INVALID_INDEX;
    if (told !== undefined && told.index > newest) await storage.persistTold(undefined);
    const state = engineState(storage, opened, snapshot, configurations);
    const engine = createEngine({
      selfId: options.selfId,
      config: config.engine,
      state,
      random: runtime.random,
      nowMs: runtime.clock.nowMs(),
      campaigns: options.campaigns,
      onDeadline: () => options.onDeadline(),
    });
    const snapshotIndex = snapshot?.index ?? INVALID_INDEX;
    await doubtFetched(storage, log, engine, snapshotIndex);
    reportStartArguments(options, engine.configuration);
    return {
      storage,
      log,
      engine,
      dataStore,
      snapshotIndex,
      identity,
      retryCache,
      retryCacheStore,
    };
  } catch (error) {
    if (isInitialized) await closeMachine(options);
    await log?.close();
    await storage.close();
    if (isNewStorage(storage)) await removeNew(options, storage.rootDirectory);
    throw namedError(error, `${group.groupId} cannot be opened`);
  }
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

function reportStartArguments(options: DivisionOpenOptions, stored: RaftConfiguration): void {
  const { selfId, group, config, logger } = options;
  const start = { selfId, peers: group.peers, port: config.listeners.server.port, stored };
  for (const { level, text } of compareStartArguments(start)) logger.log(level, text);
}

/** A snapshot that the state machine has fetched tells nothing of the members. */
async function doubtFetched(
  storage: RaftStorage,
  log: RaftLog,
  engine: RaftEngine,
  snapshotIndex: number,
): Promise<void> {
  if (!(await storage.readFetching())) return;
  // Without a snapshot, or with one inside of the log, the log tells of all changes.
  const isBehind = snapshotIndex !== INVALID_INDEX && log.startIndex > snapshotIndex;
  if (isBehind) engine.markConfigurationStale();
  else await storage.persistFetching(false);
}

/**
 * A group that could not be opened when it was made leaves nothing: it can be added again, and no
 * start finds a group without members.
 */
async function removeNew(options: DivisionOpenOptions, rootDirectory: string): Promise<void> {
  const { fileSystem: fs, logger } = options;
  try {
    await removeHalfMadeGroup({ fs, logger }, rootDirectory);
  } catch (error) {
    logger.log('warn', `the new ${rootDirectory} stays: ${messageOf(error)}`, { error });
  }
}

/** After a failed start: what it throws must not hide why. */
async function closeMachine({ stateMachine, calls, logger }: DivisionOpenOptions): Promise<void> {
  try {
    await calls.run('close', () => stateMachine.close());
  } catch (error) {
    logger.log('error', `failed to close the state machine: ${messageOf(error)}`, { error });
  }
}

/**
 * The log on disk, or in memory (spec: storage 12). Throws ConfigurationError when the state
 * machine keeps data beside a log in memory, which would never be written.
 */
async function openLogOf(
  options: DivisionOpenOptions,
  snapshot: TermIndex | undefined,
  found: Pick<OpenLogOptions, 'storage' | 'dataStore'>,
): Promise<OpenedLog> {
  const { config, fileSystem, logListener, logger, runtime, meter } = options;
  const snapshotIndex = snapshot?.index ?? INVALID_INDEX;
  if (!config.useMemoryLog) {
    return openFitting(snapshot, {
      ...found,
      snapshotIndex,
      config: config.log,
      listener: logListener,
      fs: fileSystem,
      runtime,
      logger,
      metrics: meter.logRegistry,
    });
  }
  if (found.dataStore !== undefined) {
    const key = 'raft.server.log.use.memory';
    const text = `${key} = true: the state machine of ${options.group.groupId} keeps data beside`;
    throw new ConfigurationError(key, `${text} the log, which needs one on disk`);
  }
  return openMemoryLog({ listener: logListener, runtime, snapshotIndex });
}

/**
 * A snapshot that the state machine fetched by itself is on the disk before the log knows of it
 * (spec: consensus 5.4). What contradicts it was never committed, and goes, as when it is put in
 * place.
 */
async function openFitting(
  snapshot: TermIndex | undefined,
  options: OpenLogOptions,
): Promise<OpenedLog> {
  const opened = await openLog(options);
  const { log } = opened;
  const term = snapshot === undefined ? undefined : log.termAt(snapshot.index);
  if (snapshot === undefined || term === undefined || term === snapshot.term) return opened;
  const { index } = snapshot;
  options.logger.log('warn', `the log contradicts the snapshot at ${index}: it is cut there`);
  try {
    log.truncate(index, 0);
    await log.settled();
  } finally {
    await log.close();
  }
  return openLog(options);
}

function engineState(
  storage: RaftStorage,
  opened: OpenedLog,
  snapshot: EngineState['snapshot'],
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
    commitIndex: Math.max(snapshot?.index ?? INVALID_INDEX, lastMetadataCommitIndex),
    lastMetadataCommitIndex,
    configurations,
    kindAt: (index) => log.kindAt(index) ?? EntryKind.NONE,
  };
}
