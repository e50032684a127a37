import type { MetricSet } from '../definition.js';
import { DATA_STREAM_METRICS } from './data-stream-metrics.js';
import {
  APPENDER_METRICS,
  ELECTION_METRICS,
  GROUP_METRICS,
  GRPC_APPENDER_METRICS,
  STATE_MACHINE_METRICS,
} from './division-metrics.js';
import { LOG_METRICS } from './log-metrics.js';
import {
  CLIENT_CALL_METRICS,
  CONNECTION_METRICS,
  PROCESS_METRICS,
  SERVER_CALL_METRICS,
  SERVER_METRICS,
} from './server-metrics.js';

/** All metric sets. */
export const METRIC_SETS: readonly MetricSet[] = [
  GROUP_METRICS,
  SERVER_METRICS,
  LOG_METRICS,
  STATE_MACHINE_METRICS,
  ELECTION_METRICS,
  APPENDER_METRICS,
  GRPC_APPENDER_METRICS,
  SERVER_CALL_METRICS,
  CLIENT_CALL_METRICS,
  CONNECTION_METRICS,
  DATA_STREAM_METRICS,
  PROCESS_METRICS,
];
