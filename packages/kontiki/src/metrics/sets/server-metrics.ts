import { counter, defineMetrics, gauge, type Instruments, timer } from '../definition.js';

/** Requests to a group (spec: metrics 6). */
export const SERVER_METRICS = defineMetrics({
  application: 'ratis',
  component: 'server',
  description: 'Requests and retry cache',
  metrics: {
    '<peer>_lastHeartbeatElapsedTime': gauge('Leader: time since the last reply of a follower', {
      unit: 'nanoseconds',
    }),
    '<peer>_peerCommitIndex': gauge('Last known commit index of a member'),
    follower_append_entry_latency: timer('Follower: from the arrival of entries to the reply'),
    follower_append_entry_latency_heartbeat: timer(
      'Follower: from the arrival of a heartbeat to the reply',
    ),
    clientReadRequest: timer('Reads'),
    clientStaleReadRequest: timer('Stale reads'),
    clientWriteRequest: timer('Writes'),
    'clientWatch<level>Request': timer('Watches'),
    numRequestQueueLimitHits: counter('Writes rejected by raft.server.write.element-limit'),
    numRequestsByteSizeLimitHits: counter('Writes rejected by raft.server.write.byte-limit'),
    numResourceLimitHits: counter('Writes rejected by either limit'),
    numPendingRequestInQueue: gauge('Leader: pending writes'),
    numPendingRequestMegaByteSize: gauge('Leader: size of the pending writes', {
      unit: 'megabytes',
      exportAs: 'numPendingRequestSize',
    }),
    'numWatch<level>RequestInQueue': gauge('Leader: pending watches'),
    'numWatch<level>RequestQueueLimitHits': counter('Watches rejected: too many pending'),
    'numWatch<level>RequestTimeout': counter('Watches that timed out'),
    retryCacheEntryCount: gauge('Calls in the retry cache', { exportAs: 'retryCacheEntries' }),
    retryCacheHitCount: gauge('Retry cache hits', { exportAs: 'retryCacheHits' }),
    retryCacheMissCount: gauge('Retry cache misses', { exportAs: 'retryCacheMisses' }),
    retryCacheHitRate: gauge('Fraction of retry cache lookups that hit'),
    retryCacheMissRate: gauge('Fraction of retry cache lookups that missed'),
    numFailedClientReadOnServer: counter('Failed reads'),
    numFailedClientStaleReadOnServer: counter('Failed stale reads'),
    numFailedClientWriteOnServer: counter('Failed writes'),
    numFailedClientWatchOnServer: counter('Failed watches'),
    numFailedClientStreamOnServer: counter('Failed message stream requests'),
    numInstallSnapshot: counter('Snapshots sent to followers in chunks'),
  },
});

/** Calls that a server received (spec: metrics 8). */
export const SERVER_CALL_METRICS = defineMetrics({
  application: 'ratis',
  component: 'server_message_metrics',
  description: 'gRPC server calls',
  metrics: {
    '<server>_<service>_<method>_started_total': counter('Calls and streams started', {
      exportAs: 'started',
    }),
    '<server>_<service>_<method>_<status>_completed_total': counter(
      'Calls and streams completed, by status',
      { exportAs: 'completed' },
    ),
  },
});

/** Calls that a client made (spec: metrics 8). */
export const CLIENT_CALL_METRICS = defineMetrics({
  application: 'ratis',
  component: 'client_message_metrics',
  description: 'gRPC client calls',
  metrics: {
    '<client>_<service>_<method>_started_total': counter('Calls and streams started', {
      exportAs: 'started',
    }),
    '<client>_<service>_<method>_<status>_received_executed': counter(
      'Calls and streams completed, by status',
      { exportAs: 'completed' },
    ),
  },
});

/** Process metrics, the counterpart of Ratis' JVM metrics. */
export const PROCESS_METRICS = defineMetrics({
  application: 'kontiki',
  component: 'process',
  description: 'Node.js process',
  metrics: {
    stall: timer('Main thread pauses of 20 ms or more, from any cause'),
    eventLoopDelay: timer('Event loop delay, sampled'),
    gcPause: timer('Pauses of the garbage collector'),
    cpuTime: counter('CPU time of the process', { unit: 'milliseconds' }),
    residentMemory: gauge('Resident memory of the process', { unit: 'bytes' }),
    heapUsed: gauge('Heap in use', { unit: 'bytes' }),
    heapLimit: gauge('Heap size limit', { unit: 'bytes' }),
    activeHandles: gauge('Sockets, timers and other handles that keep the process alive'),
    ioThreads: gauge('Threads that serve the connections for gRPC and for data streams'),
    appendConnections: gauge('Connections on which the server sends entries, to all followers'),
    uptime: gauge('Time since the process started', { unit: 'milliseconds' }),
  },
});

export type ProcessMetrics = Instruments<typeof PROCESS_METRICS.metrics>;
export type ServerMetrics = Instruments<typeof SERVER_METRICS.metrics>;

/** Traffic on the connections that replicate entries to other servers. */
export const CONNECTION_METRICS = defineMetrics({
  application: 'kontiki',
  component: 'append_connections',
  description: 'Replication connections',
  metrics: {
    '<peer>_<connection>_groups': gauge('Groups assigned to the connection'),
    '<peer>_<connection>_messages': counter('Append requests that were sent'),
    '<peer>_<connection>_bytes': counter('Size of the append requests sent', { unit: 'bytes' }),
    '<peer>_<connection>_queued': gauge('Size of the requests waiting to be sent', {
      unit: 'bytes',
    }),
    '<peer>_<connection>_stalls': counter('Times that back-pressure made a group wait'),
    '<peer>_<connection>_reconnects': counter('Reconnections'),
  },
});
