import type { ComparedName } from './system.js';
import type { WorkloadName } from './workloads.js';

/** A row of the table: a figure of Kontiki, usually beside that of another system. */
export interface Row {
  /** What `--only` calls it. Rows that show the same thing share a name. */
  readonly name: string;
  readonly title: string;
  readonly unit: string;
  readonly better: 'higher' | 'lower';
  readonly figure: string;
  readonly workload: WorkloadName;
  readonly against?: ComparedName;
}

type Metric = Omit<Row, 'workload' | 'against'>;

function higher(name: string, figure: string, unit: string, title: string): Metric {
  return { name, figure, unit, title, better: 'higher' };
}

function lower(name: string, figure: string, unit: string, title: string): Metric {
  return { name, figure, unit, title, better: 'lower' };
}

function rows(workload: WorkloadName, metrics: readonly Metric[], against?: ComparedName): Row[] {
  return metrics.map((metric) => ({ ...metric, workload, ...(against && { against }) }));
}

const LARGE = [
  higher('large', 'write.megabytesPerSecond', 'MB/s', '1 MB entries in 12 groups'),
  lower('large', 'write.cpuSecondsPerGigabyte', 's/GB', '1 MB entries: server CPU'),
];
const SMALL = [
  higher('writes', 'write256.perSecond', '/s', 'small writes, 256 in flight'),
  lower('writes', 'write256.cpuMicrosPerRequest', 'µs', 'small writes: server CPU per write'),
  lower('latency', 'write1.p50Ms', 'ms', 'single write: median latency'),
  higher('reads', 'read256.perSecond', '/s', 'linearizable reads, 256 in flight'),
];
const VALUES = [higher('values', 'write.megabytesPerSecond', 'MB/s', '1 MiB values in one group')];

export const ROWS: readonly Row[] = [
  ...rows('large', LARGE, 'ratis'),
  ...rows('small-tmpfs', SMALL, 'ratis'),
  ...rows('small-disk', SMALL, 'hashicorp'),
  ...rows('large-disk', VALUES, 'hashicorp'),
  ...rows('small-disk', SMALL, 'etcd'),
  ...rows('large-disk', VALUES, 'etcd'),
  ...rows('workers', [
    lower('main-thread', 'write.leaderMainThreadPercent', '%', "main thread's share of leader CPU"),
  ]),
  ...rows('mixed', [
    lower('mixed', 'beside.p50Ms', 'ms', 'small writes beside large ones: median'),
    lower('mixed', 'slowdown', 'times', 'the same, relative to small writes alone'),
  ]),
  ...rows('small-tmpfs', [
    lower('memory', 'write256.leaderMegabytes', 'MB', 'leader memory after 70 s of writes'),
  ]),
  ...rows('failover', [
    lower('failover', 'medianMs', 'ms', 'outage after `kill -9`: median'),
    lower('failover', 'worstMs', 'ms', 'outage after `kill -9`: worst'),
  ]),
];
