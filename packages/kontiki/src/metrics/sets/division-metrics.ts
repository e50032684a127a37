import { counter, defineMetrics, gauge, type Instruments, timer } from '../definition.js';

/** The state machine of a group (spec: metrics 2). */
export const STATE_MACHINE_METRICS = defineMetrics({
  application: 'ratis',
  component: 'state_machine',
  description: 'The state machine of a group',
  metrics: {
    appliedIndex: gauge('Index up to which entries were given to the state machine'),
    applyCompletedIndex: gauge('Last index up to which all applies have finished, -1 for none'),
    takeSnapshot: timer('Taking a snapshot'),
  },
});

/** Elections of a member (spec: metrics 3). */
export const ELECTION_METRICS = defineMetrics({
  application: 'ratis',
  component: 'leader_election',
  description: 'The elections of a member',
  metrics: {
    electionCount: counter('Elections of this member that came to an end, won or lost'),
    timeoutCount: counter('Times that this member campaigned because it heard no leader'),
    electionTime: timer('Length of an election'),
    lastLeaderElapsedTime: gauge('Time since a leader was last heard', { unit: 'milliseconds' }),
    lastLeaderElectionElapsedTime: gauge('Time since the last election of this member, if any', {
      unit: 'milliseconds',
    }),
    transferLeadershipCount: counter('Members that were asked to take over the leadership'),
  },
});

/** What Ratis has no metrics for. */
export const GROUP_METRICS = defineMetrics({
  application: 'kontiki',
  component: 'group',
  description: 'State of a member, and where the time of its writes goes',
  metrics: {
    isLeader: gauge('1 while this member is the leader'),
    hasLeader: gauge('1 while this member knows a leader'),
    term: gauge('Current term'),
    commitIndex: gauge('Commit index that this member knows'),
    lastLogIndex: gauge('Index of the last entry in the log'),
    snapshotIndex: gauge('Index of the latest snapshot, -1 for none'),
    writeFlushTime: timer(
      'Leader: from the place of a write in the log until it is on the own disk',
    ),
    writeCommitTime: timer('Leader: from the place of a write in the log until a majority has it'),
    writeApplyTime: timer('Leader: from the place of a write in the log until it was applied'),
  },
});

/** What a leader knows of its followers (spec: metrics 4). */
export const APPENDER_METRICS = defineMetrics({
  application: 'ratis',
  component: 'log_appender',
  description: 'The followers, as their leader sees them',
  metrics: {
    'follower_<peer>_next_index': gauge('Index of the next entry that the follower is sent'),
    'follower_<peer>_match_index': gauge('Index up to which the follower has the entries'),
    'follower_<peer>_rpc_response_time': gauge('Time since the last answer of the follower', {
      unit: 'milliseconds',
    }),
  },
});

/** Replication to followers (spec: metrics 7). */
export const GRPC_APPENDER_METRICS = defineMetrics({
  application: 'ratis_grpc',
  component: 'log_appender',
  description: 'Append requests of a leader',
  metrics: {
    '<peer>_latency': timer('From sending entries to the reply'),
    '<peer>_latency_heartbeat': timer('From sending a heartbeat to the reply'),
    '<peer>_success_reply_count': counter('Entries were taken'),
    '<peer>_success_reply_count_heartbeat': counter('Heartbeats were taken', {
      exportAs: '<peer>_success_reply_heartbeat',
    }),
    '<peer>_not_leader_reply_count': counter('The follower knows a newer term'),
    '<peer>_inconsistency_reply_count': counter('The follower lacks earlier entries'),
    '<peer>_append_entry_timeout_count': counter('Entries that were not answered in time'),
    '<peer>_append_entry_timeout_count_heartbeat': counter(
      'Heartbeats that were not answered in time',
      { exportAs: '<peer>_append_entry_timeout_heartbeat' },
    ),
    '<peer>_pending_log_requests_count': gauge('Requests with entries that are not answered'),
    num_retries: counter('Broken streams to followers'),
    num_requests: counter('Requests with entries'),
    num_requests_heartbeat: counter('Heartbeats'),
    num_install_snapshot: counter('Snapshots that were begun to be sent'),
  },
});

export type ElectionMetrics = Instruments<typeof ELECTION_METRICS.metrics>;
export type GroupMetrics = Instruments<typeof GROUP_METRICS.metrics>;
export type GrpcAppenderMetrics = Instruments<typeof GRPC_APPENDER_METRICS.metrics>;
export type StateMachineMetrics = Instruments<typeof STATE_MACHINE_METRICS.metrics>;
