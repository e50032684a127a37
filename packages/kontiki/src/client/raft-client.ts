import { guarded, NULL_LOGGER } from '../common/logger.js';
import type { Runtime } from '../common/runtime.js';
import { RaftProperties } from '../config/raft-properties.js';
import { ClientId, type RaftGroupId, type RaftPeerId } from '../protocol/ids.js';
import { RETRY_FOREVER_NO_SLEEP } from '../protocol/retry/simple-policies.js';
import { meteredTransport } from '../rpc/metered-transport.js';
import { Connections } from '../rpc/ratis/client/connections.js';
import { RequestEncoder } from '../rpc/ratis/client/request-encoder.js';
import { checkNettyTls, usesNetty } from '../rpc/rpc-type.js';
import type { CheckedSlots } from '../rpc/tls/slots.js';
import { type TransportInUse, transportInUse } from '../rpc/transport-in-use.js';
import { nodeRuntime } from '../runtime/node-runtime.js';
import { tracingOf } from '../runtime/open-telemetry.js';
import { warnAboutOptions } from '../runtime/option-warnings.js';
import { PROCESS_LOOKUPS } from '../runtime/process-lookups.js';
import { AdminApi } from './admin/admin-api.js';
import { GroupManagementApi } from './admin/group-management-api.js';
import { LeaderElectionManagementApi } from './admin/leader-election-management-api.js';
import { SnapshotManagementApi } from './admin/snapshot-management-api.js';
import { AsyncApi } from './async-api.js';
import { BlockingApi } from './blocking-api.js';
import { callIdsOf } from './call-ids.js';
import { ClientCore } from './client-core.js';
import {
  CLIENT_OPTIONS,
  type ClientTls,
  checkedSlotsOf,
  dataStreamSlotOf,
  limitsOf,
  type RaftClientOptions,
  settingsOf,
} from './client-options.js';
import { DataStreamApi } from './datastream/data-stream-api.js';
import type { StreamClientOptions } from './datastream/stream-client.js';
import { LeaderTracker } from './leader-tracker.js';
import { MessageStreamApi } from './message-stream.js';
import { OrderedAsync } from './ordered-async.js';
import type { Seed } from './seeds.js';
import { UnorderedAsync } from './unordered-async.js';

/** The default runtime, shared so that clients also share call ids and known leaders. */
let processRuntime: Runtime | undefined;

/** How long idle streams get to close gracefully when the client closes. */
const CLOSE_GRACE_MS = 1_000;

/** A random (version 4) UUID. */
function randomClientId(runtime: Runtime): ClientId {
  const bytes = Uint8Array.from(runtime.random.bytes(16));
  bytes[6] = ((bytes[6] ?? 0) & 0x0f) | 0x40;
  bytes[8] = ((bytes[8] ?? 0) & 0x3f) | 0x80;
  return ClientId.of(bytes);
}

/**
 * A client of one group. It finds the leader, follows leader changes, and retries failed requests
 * according to its retry policy. Servers execute a retried write only once while it is in their
 * retry cache (`raft.server.retrycache.expirytime`, one minute).
 *
 * The default policy retries forever. Even policies without sleep are paced: the first three
 * attempts of a request follow each other immediately and later ones after 1 to 50 ms, except that
 * a newly suggested leader is tried immediately. An unreachable server is retried after 0.1 to 1 s.
 * To bound a call, pass an AbortSignal or give the client another policy.
 *
 * Close the client, or declare it with `await using`: its open connections keep the process alive.
 */
export class RaftClient {
  readonly #core: ClientCore;
  readonly #transport: TransportInUse;
  readonly #tls: CheckedSlots;
  readonly #async: AsyncApi;
  readonly #io: BlockingApi;
  readonly #admin: AdminApi;
  readonly #messageStream: MessageStreamApi;
  readonly #dataStream: DataStreamApi;
  readonly #groupManagement = new Map<RaftPeerId, GroupManagementApi>();
  readonly #snapshotManagement = new Map<RaftPeerId | undefined, SnapshotManagementApi>();
  readonly #electionManagement = new Map<RaftPeerId, LeaderElectionManagementApi>();
  #closing: Promise<void> | undefined;

  private constructor(
    core: ClientCore,
    transport: TransportInUse,
    tls: CheckedSlots,
    streams: Omit<StreamClientOptions, 'core' | 'requests'>,
  ) {
    this.#core = core;
    this.#transport = transport;
    this.#tls = tls;
    const ordered = new OrderedAsync(core);
    this.#async = new AsyncApi(ordered, new UnorderedAsync(core));
    this.#io = new BlockingApi(core);
    this.#admin = new AdminApi(core);
    this.#messageStream = new MessageStreamApi(core, ordered);
    this.#dataStream = new DataStreamApi({ ...streams, core, requests: this.#async });
  }

  /**
   * Creates a client, which connects on its first call. Throws InvalidArgumentError if the group
   * has no peers, ConfigurationError for an invalid property or option, and TlsConfigurationError
   * for unusable TLS material.
   */
  static create(options: RaftClientOptions): RaftClient {
    warnAboutOptions('RaftClient.create', options, CLIENT_OPTIONS);
    processRuntime ??= nodeRuntime();
    const runtime = options.runtime ?? processRuntime;
    const logger = options.logger === undefined ? NULL_LOGGER : guarded(options.logger);
    const properties = RaftProperties.ofBoth(options.properties, options.options, {
      lookups: PROCESS_LOOKUPS,
      logger,
    });
    for (const warning of properties.takeWarnings()) logger.log('warn', warning);
    const limits = limitsOf(properties);
    const isNetty = usesNetty(options.transport, properties);
    if (isNetty) checkNettyTls(options.tls);
    const slots = checkedSlotsOf(options, logger);
    const tls = slots.initial;
    const inUse = transportInUse(options.transport, properties, { runtime, logger });
    const clientId = options.clientId ?? randomClientId(runtime);
    const callIds = callIdsOf(runtime);
    if (options.clientId !== undefined) callIds.skipEarlierProcesses(runtime.clock);
    const { metrics } = options;
    const transport =
      metrics === undefined
        ? inUse.transport
        : meteredTransport(inUse.transport, metrics, `${clientId}`);
    const connections = new Connections(
      {
        transport,
        usesMainAddress: isNetty,
        client: { tls: tls.client ?? tls.default, limits },
        admin: { tls: tls.admin ?? tls.default, limits },
      },
      runtime,
      `${clientId}`,
    );
    const groupId = options.group.groupId;
    const core = new ClientCore({
      clientId,
      groupId,
      runtime,
      logger,
      settings: settingsOf(properties),
      retryPolicy: options.retryPolicy ?? RETRY_FOREVER_NO_SLEEP,
      connections,
      leader: new LeaderTracker(options.group, options.leaderId, connections, runtime),
      callIds,
      encoder: new RequestEncoder({ clientId, groupId }),
      tracing: tracingOf(properties, options.tracing, logger),
    });
    return new RaftClient(core, inUse, slots, {
      properties,
      peers: options.group.peers,
      transport: options.transport?.dataStreams,
      tls: tls[dataStreamSlotOf(tls)],
    });
  }

  get id(): ClientId {
    return this.#core.clientId;
  }

  get groupId(): RaftGroupId {
    return this.#core.groupId;
  }

  /** The client's current guess of the leader. */
  get leaderId(): RaftPeerId {
    return this.#core.leader.leaderId;
  }

  /** @internal See `LeaderTracker.follow`. */
  followLeader(leaderId: RaftPeerId): void {
    this.#core.leader.follow(leaderId);
  }

  /**
   * Sends the next requests to another member if `serverId` is the presumed leader, without waiting
   * for those in flight to time out.
   *
   * @internal
   */
  suspectLeader(serverId: RaftPeerId): void {
    this.#core.leader.onSuspected(serverId);
  }

  /**
   * Keeps the addresses in use from which the group was discovered.
   *
   * @internal
   */
  useSeeds(seeds: readonly Seed[]): void {
    this.#core.leader.useSeeds(seeds);
  }

  /**
   * The latest server that replied to a request for another id.
   *
   * @internal
   */
  get replierId(): RaftPeerId | undefined {
    return this.#core.leader.replierId;
  }

  /** Replaces the client's TLS material; see `RaftServer.updateTls`. */
  updateTls(tls: ClientTls): void {
    this.#tls.renew(tls, (made, next) => {
      this.#transport.updateTls(made, next);
      const renewed = next[dataStreamSlotOf(made)];
      if (renewed !== undefined) this.#dataStream.updateTls(renewed);
    });
  }

  /**
   * The API for requests over shared streams: ordered requests, and unordered reads and watches.
   */
  async(): AsyncApi {
    return this.#async;
  }

  /** The API for requests that each use their own stream. */
  io(): BlockingApi {
    return this.#io;
  }

  admin(): AdminApi {
    return this.#admin;
  }

  messageStream(): MessageStreamApi {
    return this.#messageStream;
  }

  /** Bulk data as Node streams, bypassing the log. */
  dataStream(): DataStreamApi {
    return this.#dataStream;
  }

  groupManagement(serverId: RaftPeerId): GroupManagementApi {
    return cached(
      this.#groupManagement,
      serverId,
      () => new GroupManagementApi(this.#core, serverId),
    );
  }

  /** The snapshot API of one server, or of the current leader if `serverId` is omitted. */
  snapshotManagement(serverId?: RaftPeerId): SnapshotManagementApi {
    return cached(
      this.#snapshotManagement,
      serverId,
      () => new SnapshotManagementApi(this.#core, serverId),
    );
  }

  leaderElectionManagement(serverId: RaftPeerId): LeaderElectionManagementApi {
    return cached(
      this.#electionManagement,
      serverId,
      () => new LeaderElectionManagementApi(this.#core, serverId),
    );
  }

  /**
   * Rejects all outstanding calls with AlreadyClosedException and closes all connections. Resolves
   * when the sockets are closed. Further calls return the same promise.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #close(): Promise<void> {
    this.#core.close();
    const streamsClosed = this.#dataStream.close();
    await new Promise<void>((resolve) => {
      this.#core.connections.close(CLOSE_GRACE_MS, resolve);
    });
    await Promise.all([this.#transport.close(), streamsClosed]);
  }
}

function cached<K, V>(map: Map<K, V>, key: K, create: () => V): V {
  let value = map.get(key);
  if (value === undefined) {
    value = create();
    map.set(key, value);
  }
  return value;
}
