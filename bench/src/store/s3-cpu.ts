/**
 * The CPU time of S3 servers, and the most that one Kontiki node could do on any number of cores:
 * its main thread has only one second in each second. That ceiling is calculated, not measured.
 */
import { figure, quotient } from './markdown.js';
import type { ProcessTime } from './meter.js';

/** What the servers of one system have used for one row. */
export interface CpuSample {
  /** The first one gets the load. */
  readonly servers: readonly ProcessTime[];
  /** 0 for a row that is counted in requests. */
  readonly bytes: number;
  readonly requests: number;
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

/** In s/GB, or in ms for each request. */
function costOf(sample: CpuSample | undefined): number | undefined {
  if (sample === undefined) return undefined;
  const seconds = sum(sample.servers.map(({ cpuSeconds }) => cpuSeconds));
  return quotient(seconds, sample.bytes > 0 ? sample.bytes / 1e9 : sample.requests / 1e3);
}

function shareOf(servers: readonly ProcessTime[]): string {
  const main = sum(servers.map(({ mainThreadSeconds }) => mainThreadSeconds));
  return figure(quotient(100 * main, sum(servers.map(({ cpuSeconds }) => cpuSeconds))), '%');
}

export function cpuHead(otherNames: readonly string[], hasFollowers: boolean): string[] {
  return [
    'CPU, Kontiki',
    ...otherNames.flatMap((name) => [`CPU, ${name}`, `Kontiki / ${name}`]),
    "main thread's share",
    ...(hasFollowers ? ['the same on the other nodes'] : []),
    'ceiling',
  ];
}

/** The cells under `cpuHead`. */
export function cpuCells(own: CpuSample, others: readonly (CpuSample | undefined)[]): string[] {
  const { servers, bytes, requests } = own;
  const unit = bytes > 0 ? 's/GB' : 'ms';
  const busiest = Math.max(...servers.map(({ mainThreadSeconds }) => mainThreadSeconds));
  return [
    figure(costOf(own), unit),
    ...others.flatMap((other) => [
      figure(costOf(other), unit),
      figure(quotient(costOf(own), costOf(other))),
    ]),
    shareOf(servers.slice(0, 1)),
    ...(servers.length > 1 ? [shareOf(servers.slice(1))] : []),
    bytes > 0
      ? figure(quotient(bytes / 1e6, busiest), 'MB/s')
      : figure(quotient(requests, busiest), 'requests/s'),
  ];
}
