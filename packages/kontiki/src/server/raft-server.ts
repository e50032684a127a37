import { InvalidArgumentError, messageOf, toError } from '../common/errors.js';
import { type Logger, NULL_LOGGER, withPrefix } from '../common/logger.js';
import type { Runtime, Timers } from '../common/runtime.js';
import { SparseWarnings } from '../common/sparse-warnings.js';
import type { Tracing } from '../common/tracing.js';
import type { RaftProperties } from '../config/raft-properties.js';
import { Campaigns } from '../core/index.js';
import { MetricRegistries } from '../metrics/metric-registries.js';
import type { MetricRegistry } from '../metrics/metric-registry.js';
import { PROCESS_METRICS, SERVER_CALL_METRICS } from '../metrics/sets/server-metrics.js';
import {
  AlreadyClosedException,
  AlreadyExistsException,
  GroupMismatchException,
  IllegalArgumentException,
} from '../protocol/exceptions.js';
import { createGroup, type RaftGroup } from '../protocol/group.js';
import { RaftGroupId, type RaftPeerId } from '../protocol/ids.js';
import type { AdminRequest, RaftClientReply, RaftClientRequest } from '../protocol/requests.js';
import { meteredService } from '../rpc/call-meter.js';
import { formatAddress } from '../rpc/listen-error.js';
import { AdminProtocolService } from '../rpc/ratis/server/admin-protocol-service.js';
import { ClientProtocolService } from '../rpc/ratis/server/client-protocol-service.js';
import { RaftServerProtocolService } from '../rpc/ratis/server/raft-server-protocol-service.js';
import { CheckedSlots } from '../rpc/tls/slots.js';
import type { ServiceDefinition } from '../rpc/transport.js';
import { type TransportInUse, transportInUse } from '../rpc/transport-in-use.js';
import { nodeFileSystem, nodeRuntime, type VirtualFileSystem } from '../runtime/index.js';
import { tracingOf } from '../runtime/open-telemetry.js';
import type { StateMachine, StateMachineRegistry } from '../statemachine/types.js';
import {
  discoverGroups,
  finishRemovals,
  removeGroupStorage,
  StorageUnavailableError,
} from '../storage/index.js';
import type { StartupOption } from '../storage/types.js';
import { AccessControl, certifiedRoles, checkAccess } from './access/access-control.js';
import { AdminRequests } from './admin-requests.js';
import { AdminResults } from './admin-results.js';
import { Division } from './division/division.js';
import { type BoundAddress, Listeners, type TlsSlots, tlsOfService } from './listeners.js';
import { MonitoringServer } from './monitoring/monitoring-server.js';
import { PauseMonitor } from './pause-monitor.js';
import { PeerConnections } from './peer-connections.js';
import {
  groupsOf,
  propertiesOf,
  type RaftServerOptions,
  registryOf,
} from './raft-server-options.js';
import { RequestRouter } from './request-router.js';
import { ServerReconfiguration } from './server-reconfiguration.js';
import type { AccessRole } from './shared/access-rules.js';
import { inParallel, Semaphore } from './shared/in-parallel.js';
import { Scheduler } from './shared/scheduler.js';
import { readServerConfig, type ServerConfig } from './shared/server-config.js';
import { SnapshotTransfers } from './snapshot/send/snapshot-transfers.js';
import { ConnectionMetrics } from './telemetry/connection-metrics.js';

/** More would not be faster, and take more memory and files at a time. */
const GROUPS_AT_ONCE = 64;

/** How long open calls may go on when the server closes. */
const CLOSE_GRACE_MS = 1000;

/** Resolves when some work has ended, to its error if it has failed, or after `limitMs`. */
function settledWithin(work: Promise<void>, limitMs: number, timers: Timers): Promise<unknown> {
  return new Promise((resolve) => {
    const timer = timers.schedule(limitMs, () => resolve(undefined));
    const end = (error?: unknown): void => {
      timer.cancel();
      resolve(error);
    };
    work.then(() => end(), end);
  });
}

/** What was begun, to be waited for later: until then, nobody misses its error. */
function settled(work: Promise<void> | undefined): () => Promise<void> {
  const outcome = Promise.resolve(work).then(
    () => undefined,
    (error: unknown) => toError(error),
  );
  return async () => {
    const error = await outcome;
    if (error !== undefined) throw error;
  };
}

/** A server that takes part in any number of groups. */
export class RaftServer {
  readonly id: RaftPeerId;
  readonly properties: RaftProperties;
  /** Changes the configuration while the server runs, as far as that can be done. */
  readonly reconfiguration: ServerReconfiguration;
  /** What is measured in this server. */
  readonly metrics = new MetricRegistries();
  /** What is measured of the process. */
  readonly processMetrics: MetricRegistry;
  readonly #config: ServerConfig;
  readonly #logger: Logger;
  readonly #runtime: Runtime;
  readonly #fileSystem: VirtualFileSystem;
  readonly #tracing: Tracing | undefined;
  readonly #registry: StateMachineRegistry;
  readonly #startupOption: StartupOption | 'AUTO';
  readonly #groups: readonly RaftGroup[];
  readonly #divisions = new Map<string, Division>();
  readonly #usedMachines = new WeakSet<StateMachine>();
  readonly #scheduler: Scheduler;
  readonly #lastSnapshots = new Semaphore(GROUPS_AT_ONCE);
  readonly #snapshotTransfers: SnapshotTransfers;
  readonly #campaigns = new Campaigns();
  readonly #tls: CheckedSlots;
  readonly #transport: TransportInUse;
  readonly #peers: PeerConnections;
  readonly #listeners: Listeners;
  readonly #clientService: ClientProtocolService;
  readonly #admin: AdminRequests;
  readonly #pauses: PauseMonitor;
  readonly #monitoring: MonitoringServer | undefined;
  #isStarted = false;
  #starting: Promise<void> | undefined;
  #opening: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  /** Additions of groups happen one after the other. */
  /** Groups that are being added, by id. */
  readonly #additions = new Map<string, Promise<void>>();
  /** Groups that are on their way out, by id: a new division must not find their directories. */
  readonly #removals = new Map<string, Promise<void>>();

  private constructor(options: RaftServerOptions) {
    this.id = options.id;
    this.properties = propertiesOf(options);
    this.#config = readServerConfig(this.properties);
    const certified = certifiedRoles(this.#config, options.tls ?? {});
    const check = ({ access }: ServerConfig) => checkAccess(access, certified);
    check(this.#config);
    this.reconfiguration = new ServerReconfiguration(this.properties, this.#config, check);
    const labels = { server: options.id };
    this.processMetrics = this.metrics.acquireSet(PROCESS_METRICS, options.id, labels);
    this.#logger = withPrefix(options.logger ?? NULL_LOGGER, options.id);
    for (const warning of this.properties.takeWarnings()) this.#logger.log('warn', warning);
    this.#runtime = options.runtime ?? nodeRuntime();
    this.#fileSystem = options.fileSystem ?? nodeFileSystem();
    this.#tracing = tracingOf(this.properties, options.tracing, this.#logger);
    this.#registry = registryOf(options);
    this.#startupOption = options.startupOption ?? 'AUTO';
    this.#groups = groupsOf(options);
    this.#tls = this.#checkTls(options.tls ?? {});
    const tls = this.#tls.initial;
    this.#transport = transportInUse(options.transport, this.properties, {
      runtime: this.#runtime,
      logger: this.#logger,
    });
    this.#scheduler = new Scheduler(this.#runtime, this.#transport);
    this.#snapshotTransfers = new SnapshotTransfers(this.#runtime);
    const { transport } = this.#transport;
    this.#peers = new PeerConnections(
      transport,
      { tls: tls.server ?? tls.default, limits: this.#config.transport },
      {
        heartbeatChannel: this.#config.heartbeatChannel,
        requestTimeoutMs: this.#config.rpcRequestTimeoutMs,
        appendConnections: this.#config.appendConnections,
        connectionPolicy: this.#config.connectionPolicy,
        nowMs: () => this.#runtime.clock.nowMs(),
      },
      new ConnectionMetrics(this.metrics, this.id),
      this.#logger,
    );
    this.#pauses = this.#createPauseMonitor();
    const { monitoring } = this.#config;
    if (monitoring.port >= 0) {
      this.#monitoring = new MonitoringServer(this, monitoring, this.#runtime.clock, this.#logger);
    }
    const { clock, timers } = this.#runtime;
    const outcomes = new AdminResults(() => clock.nowMs(), this.#config.retryCacheExpiryMs);
    this.#admin = new AdminRequests(this, outcomes, timers);
    const router = new RequestRouter(this, this.#admin, new SparseWarnings(this.#logger, clock));
    this.#clientService = new ClientProtocolService(
      router,
      this.#config.transport.maxOutboundMessageBytes,
    );
    const access = new AccessControl({
      serverId: this.id,
      config: this.#config,
      certified,
      authorize: options.authorize,
      logger: this.#logger,
      clock: this.#runtime.clock,
    });
    const calls = this.metrics.acquireSet(SERVER_CALL_METRICS, this.id);
    const serviceOf = (role: AccessRole, service: ServiceDefinition) =>
      meteredService(access.guard(role, service), calls);
    this.#listeners = new Listeners(transport, this.#config, tls, {
      server: serviceOf('peer', new RaftServerProtocolService(router).definition),
      client: serviceOf('client', this.#clientService.definition),
      admin: serviceOf('administrator', new AdminProtocolService(router).definition),
    });
  }

  /**
   * A server that is not started. Throws InvalidArgumentError or ConfigurationError on options that
   * are not acceptable, TlsConfigurationError on a TLS slot that can't be used.
   */
  static create(options: RaftServerOptions): RaftServer {
    return new RaftServer(options);
  }

  /**
   * Opens the groups, then accepts requests. Rejects when one can't be opened or a port is taken;
   * everything is closed again then.
   */
  start(): Promise<void> {
    this.#starting ??= this.#start();
    return this.#starting;
  }

  /**
   * New connections, to and from this server, use other certificates; those that are open keep
   * theirs. Slots that are not given stay. Throws InvalidArgumentError for a slot that the server
   * was made without, TlsConfigurationError for an unusable one; all slots then stay as they were.
   */
  updateTls(tls: TlsSlots): void {
    this.#tls.renew(tls, this.#transport.updateTls);
  }

  /** Why new TLS connections fail by now, such as a certificate that expired while in use. */
  get tlsFault(): string | undefined {
    return this.#tls.fault();
  }

  #checkTls(tls: TlsSlots): CheckedSlots {
    const services = ['server', 'client', 'admin'] as const;
    const used = services.map((service) => tlsOfService(this.#config, tls, service));
    const hasPeers = () =>
      [...this.#groups, ...[...this.#divisions.values()].map(({ group }) => group)].some(
        ({ peers }) => peers.length > 1,
      );
    return new CheckedSlots(tls, { end: 'server', logger: this.#logger, used, hasPeers });
  }

  /**
   * Before a close that is planned: this server asks for no votes any more, and another one takes
   * over each group that it leads, so that writes need not wait until its loss is noticed. Resolves
   * when that is done, or nobody can take over. Never rejects.
   */
  handOver(): Promise<void> {
    return inParallel(this.#divisions.values(), GROUPS_AT_ONCE, async (division) => {
      try {
        if (await division.handOver()) return;
        this.#logger.log('info', `${division.memberId} still leads: no other voter keeps up`);
      } catch (error) {
        // It closes already.
        this.#logger.log('info', `${division.memberId} was not handed over: ${messageOf(error)}`);
      }
    });
  }

  /** Closes all groups, then the listeners. Idempotent; never rejects. */
  close(): Promise<void> {
    // Not at once: a state machine that is told of it may close the server, too.
    this.#closing ??= Promise.resolve().then(() => this.#close());
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** It was closed, or closes, by whoever it was: it does so itself after a very long pause. */
  get isClosed(): boolean {
    return this.#closing !== undefined;
  }

  /** All groups are open, and requests are accepted; `start` has resolved. */
  get isStarted(): boolean {
    return this.#isStarted;
  }

  get groupIds(): readonly RaftGroupId[] {
    return [...this.#divisions.values()].map((division) => division.groupId);
  }

  /** Address of the main listener, once it is bound. */
  get address(): BoundAddress {
    return this.#listeners.serverAddress;
  }

  get clientAddress(): BoundAddress {
    return this.#listeners.clientAddress;
  }

  get adminAddress(): BoundAddress {
    return this.#listeners.adminAddress;
  }

  /** Where metrics and health are served; undefined when they are not. */
  get monitoringAddress(): BoundAddress | undefined {
    return this.#monitoring?.address;
  }

  findDivision(groupId: RaftGroupId): Division | undefined {
    return this.#divisions.get(groupId.uuid);
  }

  /** Throws GroupMismatchException when the group is not hosted here. */
  getDivision(groupId: RaftGroupId): Division {
    const division = this.findDivision(groupId);
    if (division !== undefined) return division;
    throw new GroupMismatchException(`${this.id}: ${groupId} not found.`);
  }

  /**
   * Carries a client's request out, without a socket. Rejects with errors that no reply can tell.
   */
  async submit(request: RaftClientRequest): Promise<RaftClientReply> {
    return this.getDivision(request.groupId).submitClientRequest(request);
  }

  /** Carries an admin request out, without a socket. */
  submitAdmin(request: AdminRequest): Promise<RaftClientReply> {
    return new Promise((resolve, reject) => {
      this.#admin.submit(request, { onReply: resolve, onFailure: reject });
    });
  }

  /**
   * Hosts another group from now on. Rejects with AlreadyExistsException,
   * AlreadyClosedException, or what its start fails with.
   */
  async addGroup(group: RaftGroup, format: boolean): Promise<void> {
    const { uuid } = group.groupId;
    const before = this.#additions.get(uuid) ?? Promise.resolve();
    const addition = before.then(() => this.#add(group, format ? 'FORMAT' : 'RECOVER'));
    const end = addition.catch(() => undefined); // told to who asked for it
    this.#additions.set(uuid, end);
    try {
      await addition;
    } finally {
      if (this.#additions.get(uuid) === end) this.#additions.delete(uuid);
    }
  }

  /**
   * Hosts a group no longer, and disposes of its directory if asked. Rejects
   * with GroupMismatchException, or with StorageUnavailableError when the directory stays: the
   * group is closed then, and another attempt goes on from there.
   */
  async removeGroup(
    groupId: RaftGroupId,
    options: { readonly deleteDirectory: boolean; readonly renameDirectory: boolean },
  ): Promise<void> {
    const division = this.findDivision(groupId);
    if (division === undefined) {
      throw new GroupMismatchException(`${this.id}: Group ${groupId} not found.`);
    }
    const { uuid } = groupId;
    this.#divisions.delete(uuid);
    const removal = this.#remove(division, options).catch((error: unknown) => {
      // The group would be back at the next start: until then, its removal can be tried again.
      if (division.storageDirectory !== undefined) this.#divisions.set(uuid, division);
      throw error;
    });
    this.#removals.set(
      uuid,
      removal.catch(() => undefined), // told to who asked for it
    );
    try {
      await removal;
    } finally {
      this.#removals.delete(uuid);
    }
  }

  async #remove(
    division: Division,
    options: { readonly deleteDirectory: boolean; readonly renameDirectory: boolean },
  ): Promise<void> {
    // The server may have yet to open it, or be at it. A start that hangs is given up.
    const { closeTimeoutMs } = this.#config;
    const failure = await settledWithin(division.start(), closeTimeoutMs, this.#runtime.timers);
    await division.close(true);
    division.tellRemoval();
    const { storageDirectory: rootDirectory } = division;
    const { deleteDirectory, renameDirectory } = options;
    if (rootDirectory === undefined) {
      // It was never this server's: another one has it, or the disk fails. It would come back.
      if (failure !== undefined && (deleteDirectory || renameDirectory)) throw failure;
      return;
    }
    if (division.isStorageOpen && (deleteDirectory || renameDirectory)) {
      throw new StorageUnavailableError(`${rootDirectory} stays: its disk does not answer`);
    }
    await removeGroupStorage({
      ...this.#removal(),
      rootDirectory,
      timers: this.#runtime.timers,
      deleteDirectory,
      renameDirectory,
    });
  }

  #removal() {
    const { removedGroupsDir: removedGroupsDirectory } = this.#config;
    return { fs: this.#fileSystem, logger: this.#logger, removedGroupsDirectory };
  }

  async #start(): Promise<void> {
    this.#checkOpen();
    this.#opening = this.#open();
    try {
      await this.#opening;
      this.#checkOpen();
    } catch (error) {
      await this.close();
      throw error;
    }
    this.#pauses.start();
    this.#isStarted = true;
    const count = this.#divisions.size;
    const address = formatAddress(this.address.host, this.address.port);
    this.#logger.log('info', `serves ${count} ${count === 1 ? 'group' : 'groups'} at ${address}`);
  }

  /** Stops where it is when the server is closed meanwhile. */
  async #open(): Promise<void> {
    await finishRemovals(this.#config.storageDirs, this.#removal());
    const onDisk = await discoverGroups(this.#config.storageDirs, this.#fileSystem);
    this.#checkOpen();
    for (const group of this.#groups) {
      const found = onDisk.includes(group.groupId.uuid) ? 'RECOVER' : 'FORMAT';
      const startupOption = this.#startupOption === 'AUTO' ? found : this.#startupOption;
      this.#host(group, startupOption, this.#machineFor(group.groupId));
    }
    for (const uuid of onDisk) this.#registerFound(RaftGroupId.parse(uuid));
    const [first, ...others] = this.#divisions.values();
    // Health is told while a long log is read.
    const monitoring = settled(this.#monitoring?.listen());
    // A directory that is in use is found before a port that is, and tells more.
    if (first !== undefined) await this.#startFound(first);
    await monitoring();
    this.#checkOpen();
    // Those that start early need answers from elsewhere meanwhile; one that has not started says
    // so.
    await this.#listeners.listen();
    await inParallel(others, GROUPS_AT_ONCE, (division) => {
      this.#checkOpen();
      return this.#startFound(division);
    });
    this.#checkOpen();
  }

  /** One that is removed while it starts takes nobody along. */
  async #startFound(division: Division): Promise<void> {
    try {
      await division.start();
    } catch (error) {
      if (this.findDivision(division.groupId) === division) throw error;
      const text = `${division.memberId} was removed while it started: ${messageOf(error)}`;
      this.#logger.log('info', text);
    }
  }

  /** A group that is on disk but was not given: its configuration comes from there (spec: M-2). */
  #registerFound(groupId: RaftGroupId): void {
    if (this.#divisions.has(groupId.uuid)) return;
    const stateMachine = this.#newMachine(groupId);
    if (stateMachine === undefined) {
      const text =
        `${groupId} is on disk, but there is no state machine for it, so it is not served. ` +
        `If it is the group that you mean, start with its id (--raftGroup ${groupId.uuid})`;
      this.#logger.log('warn', text);
      return;
    }
    this.#host(createGroup(groupId, []), 'RECOVER', stateMachine);
  }

  #machineFor(groupId: RaftGroupId): StateMachine {
    const stateMachine = this.#newMachine(groupId);
    if (stateMachine !== undefined) return stateMachine;
    throw new IllegalArgumentException(`there is no state machine for ${groupId}`);
  }

  /** Refuses one that may hold the state of another group, or of this one before its removal. */
  #newMachine(groupId: RaftGroupId): StateMachine | undefined {
    const stateMachine = this.#registry(groupId);
    if (stateMachine === undefined || !this.#usedMachines.has(stateMachine)) return stateMachine;
    throw new InvalidArgumentError(
      `the state machine for ${groupId} has served a group before: give the server a ` +
        '`stateMachineRegistry` that makes a new one each time',
    );
  }

  #host(
    group: RaftGroup,
    startupOption: StartupOption,
    stateMachine: StateMachine,
    keepsPeers = false,
  ): Division {
    this.#usedMachines.add(stateMachine);
    const division = new Division({
      selfId: this.id,
      group,
      startupOption,
      keepsPeers,
      stateMachine,
      config: this.#config,
      fileSystem: this.#fileSystem,
      runtime: this.#runtime,
      logger: this.#logger,
      scheduler: this.#scheduler,
      campaigns: this.#campaigns,
      lastSnapshots: this.#lastSnapshots,
      snapshotTransfers: this.#snapshotTransfers,
      metrics: this.metrics,
      tracing: this.#tracing,
      stubsOf: (peer) => this.#peers.stubsOf(peer),
      leadershipLost: (groupId) => this.#clientService.leadershipLost(groupId),
    });
    this.#divisions.set(group.groupId.uuid, division);
    return division;
  }

  #checkOpen(): void {
    if (this.#closing !== undefined) throw new AlreadyClosedException(`${this.id} is closed`);
  }

  async #add(group: RaftGroup, startupOption: StartupOption): Promise<void> {
    const { groupId } = group;
    await this.#removals.get(groupId.uuid);
    this.#checkOpen();
    const existing = this.findDivision(groupId);
    if (existing !== undefined && !existing.isHalfMade) {
      throw new AlreadyExistsException(`${this.id}: ${groupId} already exists.`);
    }
    // Without one, what exists stays: it may wait for its first leader.
    const stateMachine = this.#machineFor(groupId);
    if (existing !== undefined) {
      await this.removeGroup(groupId, { deleteDirectory: true, renameDirectory: false });
      this.#checkOpen();
    }
    const division = this.#host(group, startupOption, stateMachine, true);
    try {
      await division.start();
    } catch (error) {
      this.#divisions.delete(groupId.uuid);
      // It was not told of anything yet.
      if (division.storageDirectory === undefined) this.#usedMachines.delete(stateMachine);
      throw error;
    }
  }

  async #close(): Promise<void> {
    this.#pauses.stop();
    // A group that is being added is closed like the others, and its addition rejects.
    const divisions = [...this.#divisions.values()];
    for (const division of divisions) division.serverCloses();
    await Promise.all(divisions.map((division) => division.close()));
    // What is being opened can only be closed once it is open, unless its disk hangs; whoever
    // started it hears of a failure.
    const open = [this.#opening, ...this.#additions.values(), ...this.#removals.values()];
    const settled = Promise.allSettled(open).then(() => undefined);
    await settledWithin(settled, this.#config.closeTimeoutMs, this.#runtime.timers);
    try {
      await this.#listeners.close(CLOSE_GRACE_MS);
    } catch (error) {
      this.#logger.log('error', `failed to close the listeners: ${messageOf(error)}`);
    }
    await this.#monitoring?.close();
    this.#peers.close(0);
    await this.#transport.close();
    this.#scheduler.close();
  }

  #createPauseMonitor(): PauseMonitor {
    const { engine, closeThresholdMs } = this.#config;
    return new PauseMonitor({
      runtime: this.#runtime,
      logger: this.#logger,
      thresholdMs: engine.sleepDeviationThresholdMs,
      stepDownMs: engine.stepDownWaitTimeMs,
      closeMs: closeThresholdMs,
      stalls: this.processMetrics.instruments(PROCESS_METRICS).stall,
      stepDown: () => {
        for (const division of this.#divisions.values()) division.stepDownAfterPause();
      },
      close: () => void this.close(),
    });
  }
}
