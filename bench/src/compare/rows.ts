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
  /** The other system's workload, if it has no counterpart of what `workload` changes. */
  readonly otherWorkload?: WorkloadName;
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

const large = (how: string) => [
  higher('large', 'write.megabytesPerSecond', 'MB/s', `1 MB entries, ${how}`),
  lower('large', 'write.cpuSecondsPerGigabyte', 's/GB', `1 MB entries, ${how}: server CPU`),
];
const SMALL = [
  higher('writes', 'first.perSecond', '/s', 'small writes in the first 10 s'),
  higher('writes', 'write256.perSecond', '/s', 'small writes, warm'),
  lower('writes', 'write256.cpuMicrosPerRequest', 'µs', 'small writes, warm: server CPU per write'),
  lower('latency', 'write1.p50Ms', 'ms', 'single write: median latency'),
  higher('reads', 'read256.perSecond', '/s', 'linearizable reads, 256 in flight'),
];
const VALUES = [higher('values', 'write.megabytesPerSecond', 'MB/s', '1 MiB values in one group')];

export const ROWS: readonly Row[] = [
  ...rows('large', large('borrowed'), 'ratis'),
  ...rows('large-kept', large('not borrowed'), 'ratis').map(
    (row): Row => ({ ...row, otherWorkload: 'large' }),
  ),
  ...rows('small', SMALL, 'hashicorp'),
  ...rows('large-disk', VALUES, 'hashicorp'),
  ...rows('small', SMALL, 'etcd'),
  ...rows('large-disk', VALUES, 'etcd'),
  ...rows('mixed', [
    lower('mixed', 'beside.p50Ms', 'ms', 'small writes beside large ones: median'),
    lower('mixed', 'slowdown', 'times', 'the same, relative to small writes alone'),
  ]),
  ...rows('small', [
    lower('memory', 'write256.leaderMegabytes', 'MB', 'leader memory after 70 s of writes'),
  ]),
  ...rows('failover', [
    lower('failover', 'medianMs', 'ms', 'outage after `kill -9`: median'),
    lower('failover', 'worstMs', 'ms', 'outage after `kill -9`: worst'),
  ]),
];
