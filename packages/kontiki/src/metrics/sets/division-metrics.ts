import { counter, defineMetrics, gauge, type Instruments, timer } from '../definition.js';

/** The state machine of a group (spec: metrics 2). */
export const STATE_MACHINE_METRICS = defineMetrics({
  application: 'ratis',
  component: 'state_machine',
  description: 'State machine',
  metrics: {
    appliedIndex: gauge('Index of the last entry passed to the state machine'),
    applyCompletedIndex: gauge('Last index up to which all applies have finished, -1 for none'),
    takeSnapshot: timer('Taking a snapshot'),
  },
});

/** Elections of a member (spec: metrics 3). */
export const ELECTION_METRICS = defineMetrics({
  application: 'ratis',
  component: 'leader_election',
  description: 'Leader election',
  metrics: {
    electionCount: counter('Elections that this member completed, won or lost'),
    timeoutCount: counter('Election timeouts that made this member a candidate'),
    electionTime: timer('Duration of an election'),
    lastLeaderElapsedTime: gauge('Time since the last message from a leader', {
      unit: 'milliseconds',
    }),
    lastLeaderElectionElapsedTime: gauge('Time since the last election of this member, if any', {
      unit: 'milliseconds',
    }),
    transferLeadershipCount: counter('TimeoutNow requests sent for leadership transfers'),
  },
});

/** Metrics that Ratis does not have. */
export const GROUP_METRICS = defineMetrics({
  application: 'kontiki',
  component: 'group',
  description: 'Member state and write latency',
  metrics: {
    isLeader: gauge('1 while this member is the leader'),
    hasLeader: gauge('1 while this member knows a leader'),
    term: gauge('Current term'),
    commitIndex: gauge('Commit index of this member'),
    lastLogIndex: gauge('Index of the last entry in the log'),
    snapshotIndex: gauge('Index of the latest snapshot, -1 for none'),
    isStalled: gauge('1 while this member does not store, commit or apply its next entry'),
    stateDiffers: gauge('1 while the state of this member differs from that of others'),
    writeFlushTime: timer('Leader: time from append until the write is on the local disk'),
    writeCommitTime: timer('Leader: time from append until the write is committed'),
    writeApplyTime: timer('Leader: time from append until the write is applied'),
  },
});

/** Follower progress, as the leader tracks it (spec: metrics 4). */
export const APPENDER_METRICS = defineMetrics({
  application: 'ratis',
  component: 'log_appender',
  description: 'Follower progress',
  metrics: {
    'follower_<peer>_next_index': gauge('Index of the next entry to send to the follower'),
    'follower_<peer>_match_index': gauge('Highest index known to be replicated on the follower'),
    'follower_<peer>_rpc_response_time': gauge("Time since the follower's last reply", {
      unit: 'milliseconds',
    }),
  },
});

/** Replication to followers (spec: metrics 7). */
export const GRPC_APPENDER_METRICS = defineMetrics({
  application: 'ratis_grpc',
  component: 'log_appender',
  description: 'Log replication',
  metrics: {
    '<peer>_latency': timer('From sending entries to the reply'),
    '<peer>_latency_heartbeat': timer('From sending a heartbeat to the reply'),
    '<peer>_success_reply_count': counter('Successful replies to requests with entries'),
    '<peer>_success_reply_count_heartbeat': counter('Successful replies to heartbeats', {
      exportAs: '<peer>_success_reply_heartbeat',
    }),
    '<peer>_not_leader_reply_count': counter('Rejections because the follower has a newer term'),
    '<peer>_inconsistency_reply_count': counter(
      'Rejections because the follower lacks earlier entries',
    ),
    '<peer>_append_entry_timeout_count': counter('Requests with entries that timed out'),
    '<peer>_append_entry_timeout_count_heartbeat': counter('Heartbeats that timed out', {
      exportAs: '<peer>_append_entry_timeout_heartbeat',
    }),
    '<peer>_pending_log_requests_count': gauge('In-flight requests with entries'),
    num_retries: counter('Broken streams to followers'),
    num_requests: counter('Requests with entries'),
    num_requests_heartbeat: counter('Heartbeats'),
    num_install_snapshot: counter('Snapshot transfers started'),
  },
});

export type ElectionMetrics = Instruments<typeof ELECTION_METRICS.metrics>;
export type GroupMetrics = Instruments<typeof GROUP_METRICS.metrics>;
export type GrpcAppenderMetrics = Instruments<typeof GRPC_APPENDER_METRICS.metrics>;
export type StateMachineMetrics = Instruments<typeof STATE_MACHINE_METRICS.metrics>;
