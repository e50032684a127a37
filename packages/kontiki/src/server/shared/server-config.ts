import { isSet } from '../../config/is-set.js';
import type { RaftProperties } from '../../config/raft-properties.js';
import type { KeyName } from '../../config/registry.js';
import { checkServerProperties } from '../../config/server-checks.js';
import type { EngineConfig } from '../../core/config.js';
import { parseRetryPauses } from '../../protocol/retry/parse.js';
import type { ConnectionPolicy } from '../../rpc/ratis/server/append-connections.js';
import type { TransportLimits } from '../../rpc/transport.js';
import { distinctPaths } from '../../storage/paths.js';
import type { RaftLogConfig } from '../../storage/types.js';
import type { AccessRules } from './access-rules.js';
import { NamePatterns } from './name-patterns.js';

/** A server's settings in typed form. Units are milliseconds, bytes and counts. */
export interface ServerConfig {
  readonly engine: EngineConfig;
  readonly log: RaftLogConfig;
  /** What differs for a state that is durable by itself. */
  readonly logIfDurable: Partial<RaftLogConfig>;
  readonly transport: TransportLimits;
  readonly snapshot: SnapshotConfig;
  readonly listeners: ListenerConfig;
  /** Per listener. */
  readonly connectionsMax: number;
  readonly inboundBytesMax: number;
  /** The number of I/O threads; 0 serves connections on the calling thread. */
  readonly ioThreads: number;
  /** The access rules of each role, read on every call. */
  readonly access: AccessRules;
  /** The HTTP endpoint for metrics and health; port -1 disables it. */
  readonly monitoring: { readonly host: string | undefined; readonly port: number };
  readonly storageDirs: readonly string[];
  readonly freeSpaceMinBytes: number;
  /** If undefined, removed groups stay on their own volume, next to the other groups. */
  readonly removedGroupsDir: string | undefined;
  /** A process pause longer than this closes the server. */
  readonly closeThresholdMs: number;
  /** How long a closing group waits for its state machine. */
  readonly closeTimeoutMs: number;
  /** The shortest pause between two digests of the state; 0 for none. */
  readonly digestIntervalMs: number;
  readonly readOption: 'DEFAULT' | 'LINEARIZABLE';
  readonly readTimeoutMs: number;
  readonly readIndexType: 'COMMIT_INDEX' | 'APPLIED_INDEX' | 'REPLIED_INDEX';
  /** How often batched replies are sent with REPLIED_INDEX. */
  readonly repliedIndexBatchIntervalMs: number;
  readonly writeIndexExpiryMs: number;
  readonly writeElementLimit: number;
  readonly writeByteLimit: number;
  readonly watchElementLimit: number;
  readonly watchTimeoutMs: number;
  readonly watchDenominationMs: number;
  readonly retryCacheExpiryMs: number;
  readonly rpcRequestTimeoutMs: number;
  readonly appendByteLimit: number;
  /** 0 means no limit. */
  readonly appendElementLimit: number;
  readonly heartbeatChannel: boolean;
  /** The number of connections to each peer for entries, and how groups are spread over them. */
  readonly appendConnections: number | 'followsLoad';
  readonly connectionPolicy: ConnectionPolicy;
  /** True if the log is kept in memory only. */
  readonly useMemoryLog: boolean;
  /** How long a closed data stream waits for its log entry. */
  readonly streamLinkTimeoutMs: number;
}

/** Heartbeats may be sent early by the timeout divided by this, to align with other groups'. */
const HEARTBEAT_SLACK_PARTS = 16;
/** Space reserved in a snapshot chunk message for everything but the data, mainly names. */
const CHUNK_HEAD_MAX_BYTES = 64 * 1024;
/** Chunks are smaller than this only if explicitly configured. */
const CHUNK_MIN_BYTES = 64 * 1024;
/** A start reads the whole log, so it is kept short where a snapshot is only a flush. */
const DURABLE_LOG_BYTES = 8 * 1024 * 1024;

/** When snapshots are taken, and how much of the log is purged afterwards. */
export interface SnapshotConfig {
  readonly autoTrigger: boolean;
  readonly autoTriggerThreshold: number;
  /** 0 triggers by entries only. */
  readonly autoTriggerBytes: number;
  readonly triggerWhenStop: boolean;
  readonly triggerWhenRemove: boolean;
  readonly creationGap: number;
  readonly retentionFileNum: number;
  readonly purgeUptoSnapshotIndex: boolean;
  /** How much log before the snapshot may stay for a member that catches up, or for a backup. */
  readonly catchUpBytes: number;
  readonly install: SnapshotInstallConfig;
  /** What differs for a state machine with `snapshotsByDefault`. */
  readonly byDefault: Partial<SnapshotConfig>;
  /** What differs for a state that is durable by itself. */
  readonly ifDurable: Partial<SnapshotConfig>;
}

/** How snapshots reach followers. */
export interface SnapshotInstallConfig {
  /**
   * True to send files in chunks; false to notify followers, which fetch the snapshot themselves.
   */
  readonly chunksEnabled: boolean;
  readonly chunkSizeMaxBytes: number;
  /** The maximum number of requests in flight. */
  readonly requestElementLimit: number;
  /** A reply must arrive within `requestElementLimit` times this. */
  readonly requestTimeoutMs: number;
}

/** The addresses of the three services. Port -1 means the server port is shared. */
export interface ListenerConfig {
  readonly server: { readonly host: string | undefined; readonly port: number };
  readonly client: { readonly host: string | undefined; readonly port: number };
  readonly admin: { readonly host: string | undefined; readonly port: number };
}

/** Reads the settings. Throws ConfigurationError on an invalid value. */
export function readServerConfig(properties: RaftProperties): ServerConfig {
  checkServerProperties(properties);
  const get = properties.get.bind(properties) as RaftProperties['get'];
  return {
    engine: engineConfig(properties),
    log: logConfig(properties),
    logIfDurable: {
      ...unlessSet(properties, 'raft.server.log.segment.size.max', {
        segmentSizeMaxBytes: DURABLE_LOG_BYTES / 2,
      }),
      // The log that is kept during a long copy would fill the cache.
      ...unlessSet(properties, 'raft.server.log.segment.cache.num.max', { segmentCacheNumMax: 1 }),
    },
    transport: transportLimits(properties),
    snapshot: snapshotConfig(properties),
    listeners: listenerConfig(properties),
    connectionsMax: get('kontiki.grpc.server.connections.max'),
    inboundBytesMax: get('kontiki.grpc.server.inbound.byte-limit'),
    ioThreads: get('raft.grpc.server.worker-group.size'),
    access: {
      peer: patternsOf(get('kontiki.access.peers')),
      client: patternsOf(get('kontiki.access.clients')),
      administrator: patternsOf(get('kontiki.access.administrators')),
    },
    monitoring: {
      host: get('kontiki.monitoring.host'),
      port: get('kontiki.monitoring.port'),
    },
    storageDirs: distinctPaths(get('raft.server.storage.dir')),
    freeSpaceMinBytes: get('raft.server.storage.free-space.min'),
    removedGroupsDir: get('raft.server.removed.groups.dir'),
    closeThresholdMs: get('raft.server.close.threshold'),
    closeTimeoutMs: get('kontiki.server.close.timeout'),
    digestIntervalMs: get('kontiki.server.digest.interval'),
    readOption: get('raft.server.read.option'),
    readTimeoutMs: get('raft.server.read.timeout'),
    readIndexType: get('raft.server.read.read-index.type'),
    repliedIndexBatchIntervalMs: get('raft.server.read.read-index.replied-index.batch-interval'),
    writeIndexExpiryMs: get(
      'raft.server.read.read-after-write-consistent.write-index-cache.expiry-time',
    ),
    writeElementLimit: get('raft.server.write.element-limit'),
    writeByteLimit: get('raft.server.write.byte-limit'),
    watchElementLimit: get('raft.server.watch.element-limit'),
    watchTimeoutMs: get('raft.server.watch.timeout'),
    watchDenominationMs: get('raft.server.watch.timeout.denomination'),
    retryCacheExpiryMs: get('raft.server.retrycache.expirytime'),
    rpcRequestTimeoutMs: get('raft.server.rpc.request.timeout'),
    appendByteLimit: get('raft.server.log.appender.buffer.byte-limit'),
    appendElementLimit: get('raft.server.log.appender.buffer.element-limit'),
    heartbeatChannel: get('raft.grpc.server.heartbeat.channel'),
    appendConnections: appendConnectionsOf(properties),
    connectionPolicy: get('kontiki.grpc.server.log.appender.connection-policy'),
    streamLinkTimeoutMs: get('kontiki.datastream.server.link.timeout'),
    useMemoryLog: get('raft.server.log.use.memory'),
  };
}

function patternsOf(names: readonly string[] | undefined): NamePatterns | undefined {
  return names === undefined ? undefined : new NamePatterns(names);
}

function engineConfig(properties: RaftProperties): EngineConfig {
  return {
    rpcTimeoutMinMs: properties.get('raft.server.rpc.timeout.min'),
    heartbeatSlackMs: properties.get('raft.server.rpc.timeout.min') / HEARTBEAT_SLACK_PARTS,
    rpcTimeoutMaxMs: properties.get('raft.server.rpc.timeout.max'),
    firstElectionTimeoutMinMs: properties.get('raft.server.rpc.first-election.timeout.min'),
    firstElectionTimeoutMaxMs: properties.get('raft.server.rpc.first-election.timeout.max'),
    rpcRequestTimeoutMs: properties.get('raft.server.rpc.request.timeout'),
    rpcSlownessTimeoutMs: properties.get('raft.server.rpc.slowness.timeout'),
    stepDownWaitTimeMs: properties.get('raft.server.leaderelection.leader.step-down.wait-time'),
    preVote: properties.get('raft.server.leaderelection.pre-vote'),
    noLeaderTimeoutMs: properties.get('raft.server.notification.no-leader.timeout'),
    sleepDeviationThresholdMs: properties.get('raft.server.sleep.deviation.threshold'),
    logMetadataEnabled: properties.get('raft.server.log.log-metadata.enabled'),
    composeEnabled: properties.get('raft.server.log.append-entries.compose.enabled'),
    snapshotByNotification: !properties.get('raft.server.log.appender.install.snapshot.enabled'),
    outstandingAppendsMax: properties.get('raft.grpc.server.leader.outstanding.appends.max'),
    appenderWaitTimeMinMs: properties.get('raft.server.log.appender.wait-time.min'),
    appenderRetryPauses: parseRetryPauses(
      properties.get('raft.server.log.appender.retry.policy'),
      'raft.server.log.appender.retry.policy',
    ),
    followerGapRatioMax: properties.get('raft.server.write.follower.gap.ratio.max'),
    writeElementLimit: properties.get('raft.server.write.element-limit'),
    readTimeoutMs: properties.get('raft.server.read.timeout'),
    leaderLeaseEnabled: properties.get('raft.server.read.leader.lease.enabled'),
    leaderLeaseTimeoutRatio: properties.get('raft.server.read.leader.lease.timeout.ratio'),
    readHeartbeatCheckEnabled: properties.get('raft.server.read.leader.heartbeat-check.enabled'),
    stagingTimeoutMs: properties.get('raft.server.staging.timeout'),
    stagingLoadTimeoutMs: properties.get('kontiki.server.staging.load.timeout'),
    stallTimeoutMs: properties.get('kontiki.server.stall.timeout'),
    stagingCatchupGap: properties.get('raft.server.staging.catchup.gap'),
    memberMajorityAdd: properties.get('raft.server.leaderelection.member.majority-add'),
  };
}

function logConfig(properties: RaftProperties): RaftLogConfig {
  return {
    segmentSizeMaxBytes: properties.get('raft.server.log.segment.size.max'),
    preallocatedSizeBytes: properties.get('raft.server.log.preallocated.size'),
    writeBufferSizeBytes: properties.get('raft.server.log.write.buffer.size'),
    segmentCacheNumMax: properties.get('raft.server.log.segment.cache.num.max'),
    segmentCacheSizeMaxBytes: properties.get('raft.server.log.segment.cache.size.max'),
    queueElementLimit: properties.get('raft.server.log.queue.element-limit'),
    queueByteLimitBytes: properties.get('raft.server.log.queue.byte-limit'),
    entrySizeMaxBytes: properties.get('raft.server.log.appender.buffer.byte-limit'),
    corruptionPolicy: properties.get('raft.server.log.corruption.policy'),
    purgeGap: properties.get('raft.server.log.purge.gap'),
    purgePreservationLogNum: properties.get('raft.server.log.purge.preservation.log.num'),
    stateMachineDataSync: properties.get('raft.server.log.statemachine.data.sync'),
    stateMachineDataSyncTimeoutMs: properties.get('raft.server.log.statemachine.data.sync.timeout'),
    stateMachineDataSyncTimeoutRetry: properties.get(
      'raft.server.log.statemachine.data.sync.timeout.retry',
    ),
    stateMachineDataReadTimeoutMs: properties.get('raft.server.log.statemachine.data.read.timeout'),
    stateMachineDataCachingEnabled: properties.get(
      'raft.server.log.statemachine.data.caching.enabled',
    ),
    endMarkerEnabled: properties.get('kontiki.server.log.end-marker.enabled'),
    asyncFlushEnabled: properties.get('raft.server.log.async-flush.enabled'),
    unsafeFlushEnabled: properties.get('raft.server.log.unsafe-flush.enabled'),
  };
}

/** Caps the chunk size: chunks that exceed the message size limit could never be delivered. */
function chunkSizeMax(properties: RaftProperties): number {
  const available = properties.get('raft.grpc.message.size.max') - CHUNK_HEAD_MAX_BYTES;
  const wanted = properties.get('raft.server.log.appender.snapshot.chunk.size.max');
  return Math.min(wanted, Math.max(available, CHUNK_MIN_BYTES));
}

function unlessSet<T extends object>(
  properties: RaftProperties,
  key: KeyName,
  values: T,
): Partial<T> {
  return isSet(properties, key) ? {} : values;
}

/** The values that bound the disk. A setting that the user has set always holds. */
function snapshotsByDefault(properties: RaftProperties): Partial<SnapshotConfig> {
  if (isSet(properties, 'raft.server.snapshot.auto.trigger.enabled')) return {};
  return {
    autoTrigger: true,
    // A final snapshot would only slow the stop: the log is short already.
    ...(!isSet(properties, 'raft.server.snapshot.trigger-when-stop.enabled') && {
      triggerWhenStop: false,
    }),
    ...(!isSet(properties, 'raft.server.snapshot.trigger-when-remove.enabled') && {
      triggerWhenRemove: false,
    }),
    ...(!isSet(properties, 'raft.server.snapshot.retention.file.num') && { retentionFileNum: 2 }),
    ...(!isSet(properties, 'raft.server.log.purge.upto.snapshot.index') && {
      purgeUptoSnapshotIndex: true,
    }),
  };
}

function snapshotConfig(properties: RaftProperties): SnapshotConfig {
  return {
    autoTrigger: properties.get('raft.server.snapshot.auto.trigger.enabled'),
    autoTriggerThreshold: properties.get('raft.server.snapshot.auto.trigger.threshold'),
    autoTriggerBytes: properties.get('kontiki.server.snapshot.auto.trigger.byte-threshold'),
    byDefault: snapshotsByDefault(properties),
    ifDurable: unlessSet(properties, 'kontiki.server.snapshot.auto.trigger.byte-threshold', {
      autoTriggerBytes: DURABLE_LOG_BYTES,
    }),
    triggerWhenStop: properties.get('raft.server.snapshot.trigger-when-stop.enabled'),
    triggerWhenRemove: properties.get('raft.server.snapshot.trigger-when-remove.enabled'),
    creationGap: properties.get('raft.server.snapshot.creation.gap'),
    retentionFileNum: properties.get('raft.server.snapshot.retention.file.num'),
    purgeUptoSnapshotIndex: properties.get('raft.server.log.purge.upto.snapshot.index'),
    catchUpBytes: properties.get('kontiki.server.log.catch-up.byte-limit'),
    install: {
      chunksEnabled: properties.get('raft.server.log.appender.install.snapshot.enabled'),
      chunkSizeMaxBytes: chunkSizeMax(properties),
      requestElementLimit: properties.get(
        'raft.grpc.server.install_snapshot.request.element-limit',
      ),
      requestTimeoutMs: properties.get('raft.grpc.server.install_snapshot.request.timeout'),
    },
  };
}

/** On a shared stream, heartbeats would wait for the handshake of each new connection. */
function appendConnectionsOf(properties: RaftProperties): number | 'followsLoad' {
  const count = properties.get('raft.grpc.server.log.appender.connections');
  if (isSet(properties, 'raft.grpc.server.log.appender.connections')) return count;
  return properties.get('raft.grpc.server.heartbeat.channel') ? 'followsLoad' : count;
}

/** Connection limits (spec: wire-grpc 3.1). Those without a Ratis setting are fixed. */
export function transportLimits(properties: RaftProperties): TransportLimits {
  const messageBytes = properties.get('raft.grpc.message.size.max');
  return {
    maxInboundMessageBytes: messageBytes,
    maxOutboundMessageBytes: messageBytes,
    flowControlWindowBytes: properties.get('raft.grpc.flow.control.window'),
    growsWindow: !isSet(properties, 'raft.grpc.flow.control.window'),
    sendBufferBytes: 1024 * 1024,
    maxHeaderListBytes: 64 * 1024,
    keepaliveTimeMs: 0,
    keepaliveTimeoutMs: 20_000,
    reconnectBackoffMinMs: 50,
    reconnectBackoffMaxMs: 1000,
    connectTimeoutMs: properties.get('raft.server.rpc.request.timeout'),
  };
}

function listenerConfig(properties: RaftProperties): ListenerConfig {
  const isNetty = properties.get('raft.rpc.type') === 'NETTY';
  // The settings of gRPC are the fallback: they have the server's own address in its group.
  const nettyHost = isNetty ? properties.get('raft.netty.server.host') : undefined;
  const host = nettyHost ?? properties.get('raft.grpc.server.host');
  const grpcPort = properties.get('raft.grpc.server.port');
  const hasNettyPort = isNetty && properties.getRaw('raft.netty.server.port') !== undefined;
  const port = hasNettyPort ? properties.get('raft.netty.server.port') : grpcPort;
  const portOf = (own: number | undefined) => (own === grpcPort ? port : (own ?? -1));
  return {
    server: { host, port },
    client: {
      host: properties.get('raft.grpc.client.host') ?? host,
      port: portOf(properties.get('raft.grpc.client.port')),
    },
    admin: {
      host: properties.get('raft.grpc.admin.host') ?? host,
      port: portOf(properties.get('raft.grpc.admin.port')),
    },
  };
}
