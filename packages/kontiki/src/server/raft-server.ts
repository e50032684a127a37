import { InvalidArgumentError, messageOf } from '../common/errors.js';
import { type Logger, NULL_LOGGER, withPrefix } from '../common/logger.js';
import type { Runtime } from '../common/runtime.js';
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
import { usesNetty } from '../rpc/rpc-type.js';
import { CheckedSlots } from '../rpc/tls/slots.js';
import type { ServiceDefinition } from '../rpc/transport.js';
import { type TransportInUse, transportInUse } from '../rpc/transport-in-use.js';
import { nodeFileSystem, nodeRuntime, type VirtualFileSystem } from '../runtime/index.js';
import { tracingOf } from '../runtime/open-telemetry.js';
import { warnAboutOptions } from '../runtime/option-warnings.js';
import type { StateMachine, StateMachineRegistry } from '../statemachine/types.js';
import { discoverGroups, finishRemovals } from '../storage/index.js';
import type { StartupOption } from '../storage/types.js';
import { AccessControl, certifiedRoles } from './access/access-control.js';
import { AdminRequests } from './admin-requests.js';
import { AdminResults } from './admin-results.js';
import { accessCheckOf, dataStreamsOf } from './data-stream-setup.js';
import type { DataStreams } from './datastream/data-streams.js';
import { Division } from './division/division.js';
import {
  type BoundAddress,
  checkNettyListener,
  dataStreamSlotOf,
  Listeners,
  type TlsSlots,
  tlsOfService,
} from './listeners.js';
import { MonitoringServer } from './monitoring/monitoring-server.js';
import { PauseMonitor } from './pause-monitor.js';
import { PeerConnections } from './peer-connections.js';
import {
  groupsOf,
  propertiesOf,
  type RaftServerOptions,
  registryOf,
  SERVER_OPTIONS,
} from './raft-server-options.js';
import { removeDivision } from './remove-division.js';
import { RequestRouter } from './request-router.js';
import { ServerReconfiguration } from './server-reconfiguration.js';
import type { AccessRole } from './shared/access-rules.js';
import { inParallel, Semaphore } from './shared/in-parallel.js';
import { Scheduler } from './shared/scheduler.js';
import { readServerConfig, type ServerConfig } from './shared/server-config.js';
import { settled, settledWithin } from './shared/settled.js';
import { SnapshotTransfers } from './snapshot/send/snapshot-transfers.js';
import { ConnectionMetrics } from './telemetry/connection-metrics.js';

/** Higher concurrency is no faster, and uses more memory and open files. */
const GROUPS_AT_ONCE = 64;

/** How long in-flight calls may continue when the server closes. */
const CLOSE_GRACE_MS = 1000;

/** A Raft server. It can be a member of any number of groups. */
export class RaftServer {
  readonly id: RaftPeerId;
  readonly properties: RaftProperties;
  /** Changes the reloadable settings while the server is running. */
  readonly reconfiguration: ServerReconfiguration;
  /** This server's metrics. */
  readonly metrics = new MetricRegistries();
  /** Metrics of the Node.js process. */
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
  readonly #dataStreams: DataStreams | undefined;
  readonly #clientService: ClientProtocolService;
  readonly #admin: AdminRequests;
  readonly #pauses: PauseMonitor;
  readonly #monitoring: MonitoringServer | undefined;
  #isStarted = false;
  #starting: Promise<void> | undefined;
  #opening: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  /** Pending additions by group id. Additions of the same group run one at a time. */
  readonly #additions = new Map<string, Promise<void>>();
  /** Pending removals by group id. A new division must not open a directory being removed. */
  readonly #removals = new Map<string, Promise<void>>();

  private constructor(options: RaftServerOptions) {
    this.id = options.id;
    this.properties = propertiesOf(options);
    this.#config = readServerConfig(this.properties);
    if (usesNetty(options.transport, this.properties))
      checkNettyListener(this.#config, options.tls);
    const certified = certifiedRoles(this.#config, options.tls ?? {});
    const check = accessCheckOf(this.properties, options.tls ?? {}, certified);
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
    this.#tls = this.#checkTls(options);
    const tls = this.#tls.initial;
    this.#transport = transportInUse(options.transport, this.properties, {
      runtime: this.#runtime,
      logger: this.#logger,
    });
    this.#scheduler = new Scheduler(this.#runtime, this.#transport);
    this.#snapshotTransfers = new SnapshotTransfers(this.#runtime);
    const { transport } = this.#transport;
    this.#peers = this.#createPeerConnections(tls);
    this.#pauses = this.#createPauseMonitor();
    const { monitoring } = this.#config;
    if (monitoring.port >= 0) {
      this.#monitoring = new MonitoringServer(this, monitoring, this.#runtime.clock, this.#logger);
    }
    const { clock, timers } = this.#runtime;
    const adminResults = new AdminResults(() => clock.nowMs(), this.#config.retryCacheExpiryMs);
    this.#admin = new AdminRequests(this, adminResults, timers);
    const router = new RequestRouter(this, this.#admin, new SparseWarnings(this.#logger, clock));
    this.#clientService = new ClientProtocolService(
      router,
      this.#config.transport.maxOutboundMessageBytes,
    );
    const context = { config: this.#config, runtime: this.#runtime, logger: this.#logger, tls };
    const { id: serverId, authorize } = options;
    const access = new AccessControl({ ...context, serverId, certified, authorize, clock });
    this.#dataStreams = dataStreamsOf(this, options, context);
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
   * Creates a server without starting it. Throws InvalidArgumentError or ConfigurationError on
   * invalid options, and TlsConfigurationError on an unusable TLS slot.
   */
  static create(options: RaftServerOptions): RaftServer {
    warnAboutOptions('RaftServer.create', options, SERVER_OPTIONS);
    return new RaftServer(options);
  }

  /**
   * Opens the groups, then accepts requests. Rejects if a group cannot be opened or a port is in
   * use; nothing is left open.
   */
  start(): Promise<void> {
    this.#starting ??= this.#start();
    return this.#starting;
  }

  /**
   * Replaces the certificates for new inbound and outbound connections; open connections keep
   * theirs. Omitted slots are unchanged. Throws InvalidArgumentError for a slot that the server was
   * created without, and TlsConfigurationError for an unusable one; no slot is changed then.
   */
  updateTls(tls: TlsSlots): void {
    this.#tls.renew(tls, (made, next) => {
      this.#transport.updateTls(made, next);
      const renewed = next[dataStreamSlotOf(made)];
      if (renewed !== undefined) this.#dataStreams?.updateTls(renewed);
    });
  }

  /** The reason why new TLS connections fail, if any, such as an expired certificate. */
  get tlsFault(): string | undefined {
    return this.#tls.fault();
  }

  #checkTls({ tls = {}, transport }: RaftServerOptions): CheckedSlots {
    const services = ['server', 'client', 'admin'] as const;
    const used = services.map((service) => tlsOfService(this.#config, tls, service));
    if (this.properties.get('raft.datastream.type') === 'NETTY')
      used.push(tls[dataStreamSlotOf(tls)]);
    const hasPeers = () =>
      [...this.#groups, ...[...this.#divisions.values()].map(({ group }) => group)].some(
        ({ peers }) => peers.length > 1,
      );
    const logger = this.#logger;
    return new CheckedSlots(tls, { end: 'server', logger, transport, used, hasPeers });
  }

  /**
   * Prepares for a planned shutdown: stops starting elections and transfers the leadership of every
   * group that this server leads, so that writes need not wait for an election timeout. Resolves
   * when the transfers are done or no peer can take over. Never rejects.
   */
  handOver(): Promise<void> {
    return inParallel(this.#divisions.values(), GROUPS_AT_ONCE, async (division) => {
      try {
        if (await division.handOver()) return;
        this.#logger.log('info', `${division.memberId} still leads: no other voter keeps up`);
      } catch (error) {
        // The division is already closing.
        this.#logger.log('info', `${division.memberId} was not handed over: ${messageOf(error)}`);
      }
    });
  }

  /** Closes all groups, then the listeners. Idempotent; never rejects. */
  close(): Promise<void> {
    // Deferred, because a state machine notified of the shutdown may call `close` again.
    this.#closing ??= Promise.resolve().then(() => this.#close());
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** True once closing has begun. The server also closes itself after a very long process pause. */
  get isClosed(): boolean {
    return this.#closing !== undefined;
  }

  /** True once `start` has resolved: all groups are open and requests are accepted. */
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

  /** Where data streams are accepted, once that is bound; undefined when they are disabled. */
  get dataStreamAddress(): BoundAddress | undefined {
    return this.#dataStreams?.address;
  }

  /** The address of the metrics and health endpoint; undefined if it is disabled. */
  get monitoringAddress(): BoundAddress | undefined {
    return this.#monitoring?.address;
  }

  findDivision(groupId: RaftGroupId): Division | undefined {
    return this.#divisions.get(groupId.uuid);
  }

  /** Returns a group's division. Throws GroupMismatchException if the group is not hosted here. */
  getDivision(groupId: RaftGroupId): Division {
    const division = this.findDivision(groupId);
    if (division !== undefined) return division;
    throw new GroupMismatchException(`${this.id}: ${groupId} not found.`);
  }

  /** Executes a client request in process. Rejects with errors that a reply cannot carry. */
  async submit(request: RaftClientRequest): Promise<RaftClientReply> {
    return this.getDivision(request.groupId).submitClientRequest(request);
  }

  /** Executes an admin request in process. */
  submitAdmin(request: AdminRequest): Promise<RaftClientReply> {
    return new Promise((resolve, reject) => {
      this.#admin.submit(request, { onReply: resolve, onFailure: reject });
    });
  }

  /**
   * Starts hosting another group. Rejects with AlreadyExistsException, AlreadyClosedException, or
   * the error that prevented the group from starting.
   */
  async addGroup(group: RaftGroup, format: boolean): Promise<void> {
    const { uuid } = group.groupId;
    const before = this.#additions.get(uuid) ?? Promise.resolve();
    const addition = before.then(() => this.#add(group, format ? 'FORMAT' : 'RECOVER'));
    const end = addition.catch(() => undefined); // reported to the caller below
    this.#additions.set(uuid, end);
    try {
      await addition;
    } finally {
      if (this.#additions.get(uuid) === end) this.#additions.delete(uuid);
    }
  }

  /**
   * Stops hosting a group, and deletes or renames its directory if requested. Rejects with
   * GroupMismatchException, or with StorageUnavailableError if the directory cannot be removed; the
   * group is then closed, and calling again resumes the removal.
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
    const { closeTimeoutMs } = this.#config;
    const deps = { ...this.#removal(), timers: this.#runtime.timers, closeTimeoutMs };
    const removal = removeDivision(division, options, deps).catch((error: unknown) => {
      // The group would reappear at the next start, so keep it listed to allow a retry.
      if (division.storageDirectory !== undefined) this.#divisions.set(uuid, division);
      throw error;
    });
    this.#removals.set(
      uuid,
      removal.catch(() => undefined), // reported to the caller below
    );
    try {
      await removal;
    } finally {
      this.#removals.delete(uuid);
    }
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

  /** Stops early if the server is closed in the meantime. */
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
    // Serve health checks while a long log is being loaded.
    const monitoring = settled(this.#monitoring?.listen());
    // Open one group first: a locked directory is a more useful error than a port in use.
    if (first !== undefined) await this.#startFound(first);
    await monitoring();
    this.#checkOpen();
    if (this.#dataStreams !== undefined) await this.#dataStreams.listen();
    // Listen now, because groups that start early need to communicate. A group that has not started
    // replies that it is not ready.
    await this.#listeners.listen();
    await inParallel(others, GROUPS_AT_ONCE, (division) => {
      this.#checkOpen();
      return this.#startFound(division);
    });
    this.#checkOpen();
  }

  /** A group that is removed while starting does not fail the server's start. */
  async #startFound(division: Division): Promise<void> {
    try {
      await division.start();
    } catch (error) {
      if (this.findDivision(division.groupId) === division) throw error;
      const text = `${division.memberId} was removed while it started: ${messageOf(error)}`;
      this.#logger.log('info', text);
    }
  }

  /** Hosts a group found only on disk, using its stored configuration (spec: M-2). */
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

  /** Refuses a used state machine, which may hold the state of another or a removed group. */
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
    const streams = this.#dataStreams;
    const division: Division = new Division({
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
      fetchStream: streams && ((entry, signal) => streams.fetch(division, entry, signal)),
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
    // Get the state machine first: if there is none, keep the existing division, which may be
    // waiting for its first leader.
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
      // The state machine was never initialized, so it can be reused.
      if (division.storageDirectory === undefined) this.#usedMachines.delete(stateMachine);
      throw error;
    }
  }

  async #close(): Promise<void> {
    this.#pauses.stop();
    // A group being added is closed like the others, and `addGroup` rejects.
    const divisions = [...this.#divisions.values()];
    for (const division of divisions) division.serverCloses();
    await Promise.all(divisions.map((division) => division.close()));
    // Wait for pending starts, additions and removals, unless the disk hangs. Their errors are
    // reported to their callers.
    const open = [this.#opening, ...this.#additions.values(), ...this.#removals.values()];
    const settled = Promise.allSettled(open).then(() => undefined);
    await settledWithin(settled, this.#config.closeTimeoutMs, this.#runtime.timers);
    try {
      if (this.#dataStreams !== undefined) await this.#dataStreams.close();
      await this.#listeners.close(CLOSE_GRACE_MS);
    } catch (error) {
      this.#logger.log('error', `failed to close the listeners: ${messageOf(error)}`);
    }
    await this.#monitoring?.close();
    this.#peers.close(0);
    await this.#transport.close();
    this.#scheduler.close();
  }

  #createPeerConnections(tls: TlsSlots): PeerConnections {
    return new PeerConnections(
      this.#transport.transport,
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
