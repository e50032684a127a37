import { messageOf } from '../common/errors.js';
import { type Logger, NULL_LOGGER, withPrefix } from '../common/logger.js';
import type { Runtime } from '../common/runtime.js';
import { SparseWarnings } from '../common/sparse-warnings.js';
import type { Tracing } from '../common/tracing.js';
import type { RaftProperties } from '../config/raft-properties.js';
import { Campaigns } from '../core/index.js';
import { MetricRegistries } from '../metrics/metric-registries.js';
import type { MetricRegistry } from '../metrics/metric-registry.js';
import { PROCESS_METRICS, SERVER_CALL_METRICS } from '../metrics/sets/server-metrics.js';
import { AlreadyClosedException, GroupMismatchException } from '../protocol/exceptions.js';
import type { RaftGroup } from '../protocol/group.js';
import type { RaftGroupId, RaftPeerId } from '../protocol/ids.js';
import type { AdminRequest, RaftClientReply, RaftClientRequest } from '../protocol/requests.js';
import { meteredService } from '../rpc/call-meter.js';
import { formatAddress } from '../rpc/listen-error.js';
import { AdminProtocolService } from '../rpc/ratis/server/admin-protocol-service.js';
import { ClientProtocolService } from '../rpc/ratis/server/client-protocol-service.js';
import { RaftServerProtocolService } from '../rpc/ratis/server/raft-server-protocol-service.js';
import { usesNetty } from '../rpc/rpc-type.js';
import { NO_THREADS, threadsOfBoth } from '../rpc/thread-count.js';
import { CheckedSlots } from '../rpc/tls/slots.js';
import type { ServiceDefinition } from '../rpc/transport.js';
import { type TransportInUse, transportInUse } from '../rpc/transport-in-use.js';
import { nodeFileSystem, nodeRuntime, type VirtualFileSystem } from '../runtime/index.js';
import { tracingOf } from '../runtime/open-telemetry.js';
import { warnAboutOptions } from '../runtime/option-warnings.js';
import { Semaphore } from '../runtime/semaphore.js';
import { discoverGroups } from '../storage/index.js';
import type { StartupOption } from '../storage/types.js';
import { AccessControl, certifiedRoles } from './access/access-control.js';
import { AdminRequests } from './admin-requests.js';
import { AdminResults } from './admin-results.js';
import { accessCheckOf, dataStreamsOf } from './data-stream-setup.js';
import type { DataStreams } from './datastream/data-streams.js';
import { Division } from './division/division.js';
import { HostedGroups, type OwnOptions } from './hosted-groups.js';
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
import { RequestRouter } from './request-router.js';
import { ServerReconfiguration } from './server-reconfiguration.js';
import type { AccessRole } from './shared/access-rules.js';
import { inParallel } from './shared/in-parallel.js';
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
  readonly #startupOption: StartupOption | 'AUTO';
  readonly #groups: readonly RaftGroup[];
  readonly #hosted: HostedGroups;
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
  /** Why the server has closed itself. */
  #failure: Error | undefined;
  #onLeft: ((reason: string) => void) | undefined;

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
    this.#hosted = new HostedGroups({
      serverId: this.id,
      config: this.#config,
      fileSystem: this.#fileSystem,
      timers: this.#runtime.timers,
      logger: this.#logger,
      registry: registryOf(options),
      createDivision: (own) => this.#createDivision(own),
      checkOpen: () => this.#checkOpen(),
    });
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
    this.#admin = new AdminRequests(this, adminResults, timers, this.#observeTransport());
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
      [...this.#groups, ...[...this.#hosted.values()].map(({ group }) => group)].some(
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
    return inParallel(this.#hosted.values(), GROUPS_AT_ONCE, async (division) => {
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
    return [...this.#hosted.values()].map((division) => division.groupId);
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
    return this.#hosted.find(groupId);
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
  addGroup(group: RaftGroup, format: boolean): Promise<void> {
    return this.#hosted.add(group, format);
  }

  /**
   * Stops hosting a group, and deletes or renames its directory if requested. Rejects with
   * GroupMismatchException, or with StorageUnavailableError if the directory cannot be removed; the
   * group is then closed, and calling again resumes the removal.
   */
  removeGroup(
    groupId: RaftGroupId,
    options: { readonly deleteDirectory: boolean; readonly renameDirectory: boolean },
  ): Promise<void> {
    if (this.findDivision(groupId)?.hasLeft === false) {
      this.#onLeft?.(`${groupId} was removed from this server`);
    }
    return this.#hosted.remove(groupId, options);
  }

  /**
   * Sets the listener that is called when this server leaves a group, or a group is removed.
   *
   * @internal
   */
  onLeft(listener: (reason: string) => void): void {
    this.#onLeft = listener;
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
    const count = this.#hosted.size;
    const address = formatAddress(this.address.host, this.address.port);
    this.#logger.log('info', `serves ${count} ${count === 1 ? 'group' : 'groups'} at ${address}`);
  }

  /** Stops early if the server is closed in the meantime. */
  async #open(): Promise<void> {
    await this.#hosted.finishRemovals();
    const onDisk = await discoverGroups(this.#config.storageDirs, this.#fileSystem);
    this.#checkOpen();
    this.#hosted.register(this.#groups, onDisk, this.#startupOption);
    const [first, ...others] = this.#hosted.values();
    // Serve health checks while a long log is being loaded.
    const monitoring = settled(this.#monitoring?.listen());
    // Open one group first: a locked directory is a more useful error than a port in use.
    if (first !== undefined) await this.#hosted.startRegistered(first);
    await monitoring();
    this.#checkOpen();
    if (this.#dataStreams !== undefined) await this.#dataStreams.listen();
    // Listen now, because groups that start early need to communicate. A group that has not started
    // replies that it is not ready.
    await this.#listeners.listen();
    await inParallel(others, GROUPS_AT_ONCE, (division) => {
      this.#checkOpen();
      return this.#hosted.startRegistered(division);
    });
    this.#checkOpen();
  }

  #createDivision(own: OwnOptions): Division {
    const streams = this.#dataStreams;
    const division: Division = new Division({
      selfId: this.id,
      ...own,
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
      onLeft: (reason) => this.#onLeft?.(reason),
      leadershipLost: (groupId) => this.#clientService.leadershipLost(groupId),
    });
    return division;
  }

  #checkOpen(): void {
    if (this.#closing !== undefined) throw new AlreadyClosedException(`${this.id} is closed`);
  }

  async #close(): Promise<void> {
    this.#pauses.stop();
    // A group being added is closed like the others, and `addGroup` rejects.
    const divisions = [...this.#hosted.values()];
    for (const division of divisions) division.serverCloses(this.#failure);
    await Promise.all(divisions.map((division) => division.close()));
    // Wait for pending starts, additions and removals, unless the disk hangs. Their errors are
    // reported to their callers.
    const open = [this.#opening, ...this.#hosted.pending];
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
        membersOfAllGroups: () => [...this.#hosted.values()].flatMap(({ group }) => group.peers),
      },
      new ConnectionMetrics(this.metrics, this.id),
      this.#logger,
    );
  }

  /** Registers the gauges of threads and connections, and returns a reader of their values. */
  #observeTransport(): () => Record<string, number> {
    const ioThreads = () =>
      threadsOfBoth(this.#transport.threadCount(), this.#dataStreams?.threadCount ?? NO_THREADS);
    const appendConnections = () => this.#peers.appendConnectionCount;
    this.processMetrics.observe({ ioThreads, appendConnections }, undefined);
    return () => ({ ioThreads: ioThreads(), appendConnections: appendConnections() });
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
      isExcused: () => [...this.#hosted.values()].some(({ excusesPause }) => excusesPause),
      stepDown: () => {
        for (const division of this.#hosted.values()) division.stepDownAfterPause();
      },
      close: (failure) => {
        this.#failure = failure;
        void this.close();
      },
    });
  }
}
