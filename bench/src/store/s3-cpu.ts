/**
 * The CPU time of S3 servers, and the most that one Kontiki node could do on any number of cores:
 * its main thread has only one second in each second. That ceiling is calculated, not measured.
 */
import { figure, printTable, quotient } from './markdown.js';
import type { ProcessTime } from './meter.js';

/** What the servers of one system have used for one row. */
export interface CpuSample {
  /** The first one gets the load. */
  readonly servers: readonly ProcessTime[];
  /** 0 for a row that is counted in requests. */
  readonly bytes: number;
  readonly requests: number;
}

export interface CpuTarget {
  /** Of MinIO's CPU time. */
  readonly ratio?: number;
  readonly mainPercent: number;
}

export interface CpuLine {
  readonly title: string;
  readonly own: CpuSample | undefined;
  /** MinIO's. */
  readonly other?: CpuSample | undefined;
  readonly target?: CpuTarget | undefined;
}

const sumOf = (servers: readonly ProcessTime[], field: keyof ProcessTime): number =>
  servers.reduce((sum, one) => sum + one[field], 0);

export const percentOf = (servers: readonly ProcessTime[], field: keyof ProcessTime) =>
  quotient(100 * sumOf(servers, field), sumOf(servers, 'cpuSeconds'));

/** In s/GB, or in ms for each request. */
function costOf(sample: CpuSample | undefined): number | undefined {
  if (sample === undefined) return undefined;
  const amount = sample.bytes > 0 ? sample.bytes / 1e9 : sample.requests / 1e3;
  return quotient(sumOf(sample.servers, 'cpuSeconds'), amount);
}

function judged(value: number | undefined, most: number | undefined, unit = ''): string {
  if (most === undefined) return '';
  const bound = `${most} ${unit}`.trim();
  return value !== undefined && value > most ? `${bound}, missed` : bound;
}

const HEAD = [
  'workload',
  'CPU, Kontiki',
  'CPU, MinIO',
  'Kontiki / MinIO',
  'target',
  "main thread's share",
  'target',
  "V8's helpers",
  'calculated ceiling',
];

/** The cells under `HEAD`, after the first. */
export function cpuCells(own: CpuSample, other?: CpuSample, target?: CpuTarget): string[] {
  const { servers, bytes, requests } = own;
  const unit = bytes > 0 ? 's/GB' : 'ms';
  const ratio = quotient(costOf(own), costOf(other));
  const mainPercent = percentOf(servers.slice(0, 1), 'mainThreadSeconds');
  const busiest = Math.max(...servers.map(({ mainThreadSeconds }) => mainThreadSeconds));
  return [
    figure(costOf(own), unit),
    figure(costOf(other), unit),
    figure(ratio),
    judged(ratio, target?.ratio),
    figure(mainPercent, '%'),
    judged(mainPercent, target?.mainPercent, '%'),
    figure(percentOf(servers, 'helperSeconds'), '%'),
    bytes > 0
      ? figure(quotient(bytes / 1e6, busiest), 'MB/s')
      : figure(quotient(requests, busiest), 'requests/s'),
  ];
}

export function printCpu(lines: readonly CpuLine[]): void {
  printTable(
    'CPU time with one gateway thread. The ceiling is the rate at which the main thread would ' +
      'have no time left, however many cores there are. It is calculated, not measured.',
    HEAD,
    lines.flatMap(({ title, own, other, target }) =>
      own === undefined ? [] : [[title, ...cpuCells(own, other, target)]],
    ),
  );
}
